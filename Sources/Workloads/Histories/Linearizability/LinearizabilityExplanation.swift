import FaultlinePrimitives

/// Explains why a history is not linearizable: by the answer that is wrong, and by the few operations that prove it.
package struct LinearizabilityExplanation: Hashable, Sendable {
  /// An operation in readable form.
  package struct Line: Hashable, Sendable {
    /// Its index in the history.
    let place: Int
    package let number: UInt64
    package let process: String
    /// For example `c2: read k3 and got 5`, followed by its position in the history and its times.
    package let text: String
    /// The time of the call; nil if the history has no times.
    package let call: Int64?
    /// The time of the end; nil if the history has no times or the outcome is unknown.
    package let end: Int64?
    /// The line of the call in the history's file; nil for a simulation run.
    package let line: Int?
    /// The kind of operation and answer without names, values and times, such as `read and got nothing` or `wrote`.
    package let shape: String
  }

  /// The object's key; empty if the history has only one object.
  package let key: String
  /// The explanation in one sentence, for readers who do not know linearizability.
  package let sentence: String
  /// The operation whose answer is wrong, if all answers before it are right.
  package let culprit: Line
  /// The values with which the culprit could have been answered correctly; empty if they are not known.
  package let states: [String]
  /// Operations that have no linearization, whatever the other operations did. They are in order of their calls and
  /// include the culprit.
  package let proof: [Line]
  /// A linearization of operations of the proof, before the culprit was answered.
  package let order: [Line]
  /// The operations of the proof that are not in `order`, except for the culprit.
  package let around: [Line]
  /// The number of operations on the object that were checked.
  package let checked: Int

  /// The maximum number of operations that `text` lists.
  private static let most = 24

  /// - Parameter suspect: the index in the history of the operation at which a search failed.
  init(
    _ history: History, _ object: Linearizability.Object, _ model: Linearizability.Model, suspect: Int?
  ) {
    var core = LinearizabilityCore(history, object, model)
    let culprit = core.reduce(suspect: suspect)
    let place = core.parts[culprit].place
    let order = core.order(without: culprit)
    key = object.key == 0 ? "" : history.text(object.key)
    states = core.possibleValues(for: place, in: history)
    checked = object.places.count
    self.culprit = Line(history, place)
    proof = core.parts.map { Line(history, $0.place) }
    self.order = order.map { Line(history, $0) }
    // Never iterated: the order would not be deterministic.
    let ordered = Set(order + [place])
    around = core.parts.filter { !ordered.contains($0.place) }.map { Line(history, $0.place) }
    sentence =
      LinearizabilitySentence(
        history: history, places: object.places, proof: core.parts.map(\.place), culprit: place, possible: states
      ).text
  }

  /// The sentence, followed by the operations that prove it.
  package var text: String {
    let object = key.isEmpty ? "" : " on \(key)"
    var lines = [sentence + "."]
    if checked == proof.count {
      lines.append(checked == 1 ? "The operation\(object):" : "The operations\(object), in order of their calls:")
    } else {
      let all = HumanFormat.count(UInt64(checked), "operation")
      lines.append("\(proof.count) of the \(all)\(object) \(proof.count == 1 ? "proves" : "prove") it:")
    }
    let hidden = max(0, proof.count - Self.most)
    if hidden > 0 { lines.append("  … \(hidden) before these") }
    for line in proof.dropFirst(hidden) { lines.append("  \(line.text)") }
    return lines.joined(separator: "\n")
  }
}

extension LinearizabilityExplanation.Line {
  init(_ history: History, _ place: Int) {
    let operation = history.operations[place]
    let origin = history.origins.isEmpty ? nil : history.origins[place]
    func told(_ time: Int64) -> Int64? { time == History.Origin.unknown ? nil : time }
    self.place = place
    number = operation.number
    process = history.processes[Int(operation.process)]
    call = origin.map { told($0.call) } ?? operation.call
    end = operation.outcome == .unknown ? nil : origin.map { told($0.end) } ?? operation.end
    line = origin.map { Int($0.line) }
    shape = Self.shape(operation)
    text =
      "\(history.client(operation)): \(Self.words(operation, history)) "
      + "(\(Self.location(operation, origin, history.isNumbered, call, end)))"
  }

  /// For example `line 5, answered on line 6, :index 4 and 5, from 1.00 ms to 2.00 ms`.
  static func location(
    _ operation: History.Entry, _ origin: History.Origin?, _ isNumbered: Bool, _ call: Int64?,
    _ end: Int64?
  ) -> String {
    let isOpen = operation.outcome == .unknown
    var parts = isNumbered ? ["operation \(operation.number)"] : []
    if let origin {
      parts.append("line \(origin.line)")
      if !isOpen { parts.append("answered on line \(origin.endLine)") }
      if origin.index != History.Origin.unknown {
        let second = isOpen || origin.endIndex == History.Origin.unknown ? "" : " and \(origin.endIndex)"
        parts.append(":index \(origin.index)\(second)")
      }
    }
    if let call {
      parts.append(
        "from \(HumanFormat.duration(call)) " + (end.map { "to \(HumanFormat.duration($0))" } ?? "on"))
    }
    if isOpen { parts.append("outcome unknown") }
    return parts.joined(separator: ", ")
  }

  private static func shape(_ operation: History.Entry) -> String {
    switch operation.function {
    case .read: operation.value == 0 ? "read and got nothing" : "read and got a value"
    case .write: "wrote"
    case .delete: "deleted"
    case .append: "appended"
    case .add: "added"
    case .cas: operation.outcome == .mismatch ? "tried to replace" : "replaced"
    }
  }

  private static func words(_ operation: History.Entry, _ history: History) -> String {
    let key = operation.key == 0 ? "" : " \(history.text(operation.key))"
    let value = history.brief(operation.value)
    let target = key.isEmpty ? "" : "\(key) ="
    switch operation.function {
    case .read: return "read\(key) and got \(value)"
    case .write: return "wrote\(target) \(value)"
    case .delete: return "deleted\(key)"
    case .append: return "appended \(value)\(key.isEmpty ? "" : " to\(key)")"
    case .add: return "added \(value)"
    case .cas:
      let change = "\(history.brief(operation.expected)) by \(value)"
      switch operation.outcome {
      case .mismatch: return "tried to replace\(target) \(change), but found another value"
      case .ok: return "replaced\(target) \(change)"
      default: return "tried to replace\(target) \(change)"
      }
    }
  }
}

extension History {
  /// For example `c3` or `process 3`.
  func client(_ operation: Entry) -> String {
    Self.client(named: processes[Int(operation.process)])
  }

  static func client(named name: String) -> String {
    name.utf8.allSatisfy { (48...57).contains($0) } ? "process \(name)" : name
  }

  func brief(_ value: Int32) -> String { data[Int(value)].brief }
}
