import FaultlineConfiguration
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

/// A workload that adds elements to one set and tracks each element across all reads, like Jepsen's `set-full`
/// checker.
///
/// An element is confirmed once it has been added successfully or returned by a read. Every read that begins after
/// that should contain it. An element missing from such a read counts as stale if it reappears in a later read, and
/// as lost otherwise.
package struct FullSet: Workload {
  package var allowsStaleReads = true
  private let set = GrowingSet()

  package var name: String { "set-full" }
  package var keys: [Key<Self>] {
    [
      Key(
        "stale_reads", \.allowsStaleReads, .word(["allowed": true, "forbidden": false]),
        "Whether reads in the `set-full` workload may temporarily miss an acknowledged element.")
    ]
  }
  package var functions: [Function] { self.set.functions }
  package var needsFinalReads: Bool { true }

  package func finalReads(after operations: UInt64) -> [Operation] { set.finalReads }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    choices.draw(for: number, 0, below: 4) == 0
      ? Operation(.readSet) : Operation(.addElement, value: .integer(Int64(number)))
  }

  package func missingData(in history: History) -> Anomaly? {
    allowsStaleReads ? self.set.missingData(in: history) : nil
  }

  private struct Element {
    let addition: Call
    /// The earliest completed operation that proves that the element is in the set, or nil if there is none.
    var proof: Call?
    /// The index, in invocation order, of the last read that contains the element.
    var lastPresent = -1
    /// The index, in invocation order, of the last read that did not return the element, or -1 if there is no such
    /// read.
    var lastAbsent = -1
  }

  package func check(_ history: History) -> WorkloadVerdict {
    if case .violated(let anomaly) = set.check(history) { return .violated(anomaly) }
    let reads = history.calls.filter { $0.operation.function == .readSet && $0.isOK }.sorted { $0.call < $1.call }
    var elements = [Element]()
    var positions = [Value: Int]()
    for call in history.calls where call.operation.function == .addElement && call.outcome?.kind != .fail {
      if let position = positions[call.operation.value ?? .null] {
        if call.end < elements[position].proof?.end ?? .max { elements[position].proof = call }
        continue
      }
      positions[call.operation.value ?? .null] = elements.count
      elements.append(Element(addition: call, proof: call.isOK ? call : nil))
    }
    var isRead = [Int](repeating: -1, count: elements.count)
    var neverAbsent = Array(elements.indices)
    for (index, read) in reads.enumerated().reversed() {
      for value in read.outcome?.value?.elements ?? [] {
        guard let position = positions[value] else {
          return .violated(
            Anomaly("nothing-invented", read, "returned the element \(value), whose addition failed"))
        }
        guard exchange(&isRead[position], with: index) != index else {
          return .violated(
            Anomaly("no-element-is-duplicated", read, "returned a duplicate: the element \(value) occurs twice"))
        }
        elements[position].lastPresent = max(elements[position].lastPresent, index)
        if read.end < elements[position].proof?.end ?? .max { elements[position].proof = read }
      }
      for position in neverAbsent where isRead[position] != index { elements[position].lastAbsent = index }
      neverAbsent.removeAll { isRead[$0] != index }
    }
    return verdict(on: elements, reads)
  }

  private func verdict(on elements: [Element], _ reads: [Call]) -> WorkloadVerdict {
    let missed = elements.filter { $0.lastAbsent >= 0 && $0.proof?.end ?? .max < reads[$0.lastAbsent].call }
    let lost = missed.filter { $0.lastPresent < $0.lastAbsent }
    let stale = missed.filter { $0.lastPresent > $0.lastAbsent && reads[$0.lastAbsent].isCurrent }
    if let element = lost.first ?? (allowsStaleReads ? nil : stale.first), let proof = element.proof {
      let known = proof.operation.function == .readSet ? "had been read" : "had been acknowledged"
      let more = lost.count > 1 ? "; \(lost.count) elements were lost in total" : ""
      let phrase =
        "\(lost.isEmpty ? "returned a stale set without" : "lost") the element \(element.addition.operation.value ?? .null)"
      return .violated(
        Anomaly(
          lost.isEmpty ? "no-read-is-stale" : "no-element-is-lost", reads[element.lastAbsent],
          "\(phrase), which \(known)\(more)",
          related: [element.addition, proof]))
    }
    let stable = elements.count { $0.lastPresent > $0.lastAbsent }
    guard stable > 0 else { return .inconclusive("not checked: no element was read after its addition") }
    let counts = "\(HumanFormat.count(UInt64(stable), "element")) stable, \(stale.count) of them temporarily stale"
    return .passed("\(counts), \(elements.count - stable) never read")
  }
}
