import FaultlineHistories

/// Serializes the explanation of a linearizability violation as JSON. The members are `key` (empty if there is only
/// one object), `sentence`, `operation` (the one with the wrong response), `states` (its legal responses), `proof`
/// (a small set of operations with no linearization, regardless of the others), `order` (their linearization up to
/// the wrong response), `around` (the rest of the proof) and `judged` (the number of operations on the key). An
/// operation has `number`, `process`, `text`, `line` (null for a run), `call_ns` and `end_ns`; unknown times are
/// null.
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
