import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Adds the operation's integer value to the set.
  public static let addElement = Function("add", of: "set")
  /// Returns the elements of the set as a list.
  public static let readSet = Function("read", of: "set")
}

/// A workload that adds to and reads a grow-only set. A read may miss elements, but must not return one that was
/// never added.
package struct GrowingSet: Workload {
  var add = Function.addElement
  var read = Function.readSet

  package var name: String { "g-set" }
  package var functions: [Function] { [add, read] }
  package var otherFunctions: [Function] { [Function("broadcast", of: "set")] }
  package func finalReads(after operations: UInt64) -> [Operation] { [Operation(read)] }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    choices.draw(for: number, 0, below: 2) == 0 ? Operation(add, value: .integer(Int64(number))) : Operation(read)
  }

  package func check(_ history: History) -> WorkloadVerdict {
    anomaly(in: history).map { .violated($0) } ?? .results(of: history)
  }

  package func missingData(in history: History) -> Anomaly? {
    let additions = history.calls.filter { $0.operation.function == add && $0.isOK }
    for read in history.latestFinalReads {
      let elements = Set(read.outcome?.value?.elements ?? [])
      let lost = additions.first { $0.end < read.call && !elements.contains($0.operation.value ?? .null) }
      guard let lost else { continue }
      let phrase = "still lacks the acknowledged element \(lost.operation.value ?? .null) after settling"
      return Anomaly("no-element-is-lost", read, phrase, related: [lost])
    }
    return nil
  }

  private func anomaly(in history: History) -> Anomaly? {
    let adds = [add] + otherFunctions
    // The number of additions of each element that did not definitely fail.
    var additions: [Value: Int] = [:]
    for (call, outcome) in history.events {
      let response = outcome?.value ?? .null
      switch (adds.contains(call.operation.function) ? add : call.operation.function, outcome?.kind) {
      case (add, nil): additions[call.operation.value ?? .null, default: 0] += 1
      case (add, .fail): additions[call.operation.value ?? .null, default: 0] -= 1
      case (read, .ok):
        guard response.integer == nil, response.text == nil, response.map == nil else {
          return Anomaly("replies-are-valid", call, "returned \(response); expected a list of elements")
        }
        guard let element = response.elements.first(where: { additions[$0, default: 0] == 0 }) else { continue }
        return Anomaly("nothing-invented", call, "returned the element \(element), which was never added")
      default: break
      }
    }
    return nil
  }
}
