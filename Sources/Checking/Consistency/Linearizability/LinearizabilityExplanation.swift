import FaultlineHistories
import FaultlinePrimitives

/// Explains why a history is not linearizable, by identifying the incorrect response and a few operations that
/// prove it.
package struct LinearizabilityExplanation: Hashable, Sendable {
  /// An operation in readable form.
  package struct Line: Hashable, Sendable {
    /// The operation's index in the history.
    let position: Int
    package let number: UInt64
    package let process: String
    /// A description such as `c2: read k3 and got 5`, followed by the operation's location and times.
    package let text: String
    /// The invocation time, or nil if the history has no timestamps.
    package let call: Int64?
    /// The completion time, or nil if the history has no timestamps or the outcome is unknown.
    package let end: Int64?
    /// The line number of the invocation in the history file, or nil for a simulation run.
    package let line: Int?
    /// A generic description of the operation and its response that omits names, values and times, such as `read
    /// and got nothing` or `wrote`.
    package let shape: String
  }

  /// The object's key; empty if the history has only one object.
  package let key: String
  /// A one-sentence summary of the violation that assumes no knowledge of linearizability.
  package let sentence: String
  /// The operation whose response is incorrect, assuming that all earlier responses are correct.
  package let culprit: Line
  /// The values that would have been a correct response to `culprit`, or empty if they are unknown.
  package let states: [String]
  /// A subset of the operations that is sufficient to prove the violation, in invocation order. Includes `culprit`.
  package let proof: [Line]
  /// A linearization of the operations in `proof` up to the incorrect response.
  package let order: [Line]
  /// The operations in `proof` that are not in `order`, excluding `culprit`.
  package let around: [Line]
  /// The number of checked operations on the object.
  package let checked: Int

  /// The maximum number of operations that `text` lists.
  private static let maxListedOperations = 24

  /// Builds the explanation for a non-linearizable object. `suspect` is the history index of the operation at which
  /// a search failed.
  init(
    _ history: History, _ object: History.Object, _ model: StoreModel, suspect: Int?
  ) {
    var core = LinearizabilityCore(history, object, model)
    let culprit = core.reduce(suspect: suspect)
    let position = core.parts[culprit].position
    let order = core.order(without: culprit)
    key = object.key == 0 ? "" : history.text(object.key)
    states = core.possibleValues(for: position, in: history)
    checked = object.positions.count
    self.culprit = Line(history, position)
    proof = core.parts.map { Line(history, $0.position) }
    self.order = order.map { Line(history, $0) }
    // Never iterated: the order would not be deterministic.
    let ordered = Set(order + [position])
    around = core.parts.filter { !ordered.contains($0.position) }.map { Line(history, $0.position) }
    sentence =
      LinearizabilitySentence(
        history: history, positions: object.positions, proof: core.parts.map(\.position), culprit: position,
        possible: states
      ).text
  }

  /// The full explanation: the summary sentence, followed by the operations that prove it.
  package var text: String {
    let object = key.isEmpty ? "" : " on \(key)"
    var lines = [sentence + "."]
    if checked == proof.count {
      lines.append(checked == 1 ? "The operation\(object):" : "The operations\(object), in invocation order:")
    } else {
      let all = HumanFormat.count(UInt64(checked), "operation")
      lines.append("\(proof.count) of the \(all)\(object) \(proof.count == 1 ? "proves" : "prove") it:")
    }
    let hidden = max(0, proof.count - Self.maxListedOperations)
    if hidden > 0 { lines.append("  … \(hidden) before these") }
    for line in proof.dropFirst(hidden) { lines.append("  \(line.text)") }
    return lines.joined(separator: "\n")
  }
}

extension LinearizabilityExplanation.Line {
  init(_ history: History, _ position: Int) {
    let operation = history.operations[position]
    self.position = position
    number = operation.number
    process = history.processes[Int(operation.process)]
    (call, end) = history.times(of: position)
    line = history.origins.isEmpty ? nil : Int(history.origins[position].line)
    shape = Self.shape(operation)
    text = "\(history.client(operation)): \(Self.describe(operation, history)) (\(history.location(of: position)))"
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

  private static func describe(_ operation: History.Entry, _ history: History) -> String {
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

extension Proof {
  package init(_ explanation: LinearizabilityExplanation, in history: History) {
    let lines = explanation.proof.map { Line(history.operations[$0.position], $0.text) }
    self.init(name: "not linearizable", sentence: explanation.sentence, operations: lines)
  }
}
