import FaultlineNode
import FaultlinePrimitives

/// Reads the history of a run while it grows.
package struct HistoryCursor {
  package struct Entry {
    package enum Change {
      /// A second invocation with the same number replaces the request of the first.
      case invoked(Operation)
      case ended(Outcome)
    }

    package let request: RequestID
    package let client: Int
    package let at: Instant
    package let change: Change
  }

  private var entries: Int = 0
  private var responses: Int = 0
  private var reasons: Int = 0

  package init() {}

  /// Returns the first entry that has not been read yet; nil if there is none.
  package mutating func next<P, C>(in simulation: borrowing Simulation<P, C>) -> Entry?
  where P.Request == Operation, P.Response == Outcome {
    guard entries < simulation.operations.entries.count else { return nil }
    let (number, at, client, kind) = simulation.operations.entries[entries]
    entries += 1

    let change: Entry.Change
    switch kind {
    case .invoked, .replaced:
      let (source, choices) = (simulation.plan.workload?.value.source, simulation.choices)
      let chosen = simulation.operations.chosen[number]
      guard let operation = chosen ?? source?.request(number: number, choices: choices) else {
        preconditionFailure("an operation comes from a client or from the workload")
      }
      change = .invoked(operation)
    case .completed:
      change = .ended(simulation.operations.responses[responses])
      responses += 1
    case .lost:
      let reason = FailureReason(simulation.operations.reasons[reasons].description, code: "client-lost")
      change = .ended(Outcome(.info, because: reason))
      reasons += 1
    }
    return Entry(request: RequestID(number), client: Int(client), at: at, change: change)
  }
}
