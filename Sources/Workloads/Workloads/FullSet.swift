import FaultlineHistories
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

/// Clients add elements to one set, and read it. Each element is followed through all reads, as by Jepsen's checker `set-full`.
///
/// An element is known once its addition, or a read that has it, has ended. It is lost if the last read lacks it, and began after it was
/// known. It is stale if such a read lacks it, and a later one has it.
package struct FullSet: Workload {
  package var allowsStaleReads = true
  private let set = GrowingSet()

  package var name: String { "set-full" }
  package var keys: [Key<Self>] {
    [
      Key(
        "stale_reads", \.allowsStaleReads, .word(["allowed": true, "forbidden": false]),
        "For the workload `set-full`: whether a read may lack an element for a while after it was acknowledged.")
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
    /// The operation that ended first of those that prove its presence.
    var proof: Call?
    /// Indices of reads, in the order of their calls.
    var lastPresent = -1
    var lastAbsent = -1
  }

  package func check(_ history: History) -> WorkloadVerdict {
    if case .violated(let anomaly) = set.check(history) { return .violated(anomaly) }
    let reads = history.calls.filter { $0.operation.function == .readSet && $0.isOK }.sorted { $0.call < $1.call }
    var elements = [Element]()
    var places = [Value: Int]()
    for call in history.calls where call.operation.function == .addElement && call.outcome?.kind != .fail {
      if let place = places[call.operation.value ?? .null] {
        if call.end < elements[place].proof?.end ?? .max { elements[place].proof = call }
        continue
      }
      places[call.operation.value ?? .null] = elements.count
      elements.append(Element(addition: call, proof: call.isOK ? call : nil))
    }
    var isRead = [Int](repeating: -1, count: elements.count)
    var neverAbsent = Array(elements.indices)
    for (index, read) in reads.enumerated().reversed() {
      for value in read.outcome?.value?.elements ?? [] {
        guard let place = places[value] else {
          return .violated(
            Anomaly("nothing-invented", read, "returned the element \(value), whose addition has failed"))
        }
        guard exchange(&isRead[place], with: index) != index else {
          return .violated(
            Anomaly("no-element-is-duplicated", read, "returned a duplicate: the element \(value) occurs twice"))
        }
        elements[place].lastPresent = max(elements[place].lastPresent, index)
        if read.end < elements[place].proof?.end ?? .max { elements[place].proof = read }
      }
      for place in neverAbsent where isRead[place] != index { elements[place].lastAbsent = index }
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
      let more = lost.count > 1 ? "; \(lost.count) elements are lost in all" : ""
      let words =
        "\(lost.isEmpty ? "returned a stale set without" : "has lost") the element \(element.addition.operation.value ?? .null)"
      return .violated(
        Anomaly(
          lost.isEmpty ? "no-read-is-stale" : "no-element-is-lost", reads[element.lastAbsent],
          "\(words), which \(known)\(more)",
          besides: [element.addition, proof]))
    }
    let stable = elements.count { $0.lastPresent > $0.lastAbsent }
    guard stable > 0 else { return .inconclusive("not checked: no element was read after its addition") }
    let counts = "\(HumanFormat.count(UInt64(stable), "element")) stable, \(stale.count) of them stale for a while"
    return .held("\(counts), \(elements.count - stable) never read")
  }
}
