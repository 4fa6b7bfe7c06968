import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Returns a unique identifier.
  public static let generate = Function("generate", of: "ids")
}

/// A workload in which clients request identifiers, all of which must be unique.
package struct UniqueIDs: Workload {
  package var name: String { "unique-ids" }
  package var functions: [Function] { [.generate] }

  package func operation(number: UInt64, choices: Choices) -> Operation { Operation(.generate) }

  package func check(_ history: History) -> WorkloadVerdict {
    anomaly(in: history).map { .violated($0) } ?? .results(of: history, atLeast: 2)
  }

  private func anomaly(in history: History) -> Anomaly? {
    var owners: [Value: Call] = [:]
    for case (let call, let outcome?) in history.events where outcome.kind == .ok {
      let identifier = outcome.value ?? .null
      guard let other = owners.updateValue(call, forKey: identifier) else { continue }
      return Anomaly(
        "identifiers-are-unique", call,
        "gave \(call.client) the identifier \(identifier), which \(other.client) had already received",
        related: [other])
    }
    return nil
  }
}
