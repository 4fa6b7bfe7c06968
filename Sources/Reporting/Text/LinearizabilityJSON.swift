import FaultlineConsistency

/// Serializes the explanation of a linearizability violation as a JSON object with these members:
///
/// - `key`: the affected key, or empty if the history has only one object.
/// - `sentence`: a description of the violation.
/// - `operation`: the operation with the wrong response.
/// - `states`: the responses that would have been legal.
/// - `proof`: a small set of operations that cannot be linearized, regardless of the rest of the history.
/// - `order`: a linearization of the proof up to the wrong response.
/// - `around`: the remaining operations of the proof.
/// - `judged`: the number of operations on the key.
///
/// Each operation has `number`, `process`, `text`, `line` (null unless the history was read from a file), `call_ns`
/// and `end_ns`. Unknown times are null.
package enum LinearizabilityJSON {
  package static func file(_ explanation: LinearizabilityExplanation) -> [UInt8] {
    JSONText.document(.indented) { members(of: explanation, &$0) }
  }

  package static func write(_ explanation: LinearizabilityExplanation, into json: inout JSONText) {
    json.object { members(of: explanation, &$0) }
  }

  private static func members(of explanation: LinearizabilityExplanation, _ json: inout JSONText) {
    json.member("key", explanation.key)
    json.member("sentence", explanation.sentence)
    json.object("operation") { write(&$0, explanation.culprit) }
    json.member("states", encoding: explanation.states)
    json.array("proof", of: explanation.proof, write)
    json.array("order", of: explanation.order, write)
    json.array("around", of: explanation.around, write)
    json.member("judged", explanation.checked)
  }

  private static func write(_ json: inout JSONText, _ line: LinearizabilityExplanation.Line) {
    json.member("number", line.number)
    json.member("process", line.process)
    json.member("text", line.text)
    json.member("line", encoding: line.line)
    json.member("call_ns", encoding: line.call)
    json.member("end_ns", encoding: line.end)
  }
}
