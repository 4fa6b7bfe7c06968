import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Adds its value, an integer, to the set.
  public static let addElement = Function("add", of: "set")
  /// Returns the elements of the set as a list.
  public static let readSet = Function("read", of: "set")
}

/// Clients add elements to one set, and read it. A read may lack elements, but has none that nobody has added.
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
      let words = "still lacks the acknowledged element \(lost.operation.value ?? .null) after settling"
      return Anomaly("no-element-is-lost", read, words, besides: [lost])
    }
    return nil
  }

  private func anomaly(in history: History) -> Anomaly? {
    let adds = [add] + otherFunctions
    // For each element, its additions that have not certainly failed.
    var additions: [Value: Int] = [:]
    for (call, outcome) in history.events {
      let answer = outcome?.value ?? .null
      switch (adds.contains(call.operation.function) ? add : call.operation.function, outcome?.kind) {
      case (add, nil): additions[call.operation.value ?? .null, default: 0] += 1
      case (add, .fail): additions[call.operation.value ?? .null, default: 0] -= 1
      case (read, .ok):
        guard answer.integer == nil, answer.text == nil, answer.map == nil else {
          return Anomaly("replies-are-valid", call, "returned \(answer); expected a list of elements")
        }
        guard let element = answer.elements.first(where: { additions[$0, default: 0] == 0 }) else { continue }
        return Anomaly("nothing-invented", call, "returned the element \(element), which nobody has added")
      default: break
      }
    }
    return nil
  }
}
