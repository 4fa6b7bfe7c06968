import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

/// A workload that writes each key once and reads groups of keys in transactions. No two reads may observe writes
/// in opposite orders. Parallel snapshot isolation allows such a long fork, but snapshot isolation does not (Sovran
/// et al., "Transactional storage for geo-replicated systems", 2011, section 3.3).
package struct LongFork: Workload {
  /// The number of consecutive operations that share a key group. A write uses its operation number as its key.
  private static let groupSize: UInt64 = 8

  package var name: String { "long-fork" }
  package var functions: [Function] { [.registerTransaction] }
  package var otherFunctions: [Function] {
    [Function("read", of: "registers"), Function("write", of: "registers")]
  }
  package var needsFinalReads: Bool { true }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    guard choices.draw(for: number, 0, below: 2) == 0 else {
      return Operation(.registerTransaction, value: .list([.list(["w", .integer(Int64(number)), 1])]))
    }
    let first = number - number % Self.groupSize
    let offset = choices.draw(for: number, 1, below: Self.groupSize)
    let keys = (0..<Self.groupSize).map { Int64(first + ($0 + offset) % Self.groupSize) }
    return Operation.reads(of: keys, by: .registerTransaction)[0]
  }

  package func finalReads(after operations: UInt64) -> [Operation] {
    Operation.reads(of: Array(0..<Int64(operations)), by: .registerTransaction, each: 6 * Int(Self.groupSize))
  }

  private static func unwrittenValue(in history: History) -> Anomaly? {
    let parts = history.calls.filter { $0.outcome?.kind != .fail }.flatMap { $0.operation.value?.elements ?? [] }
      .map(\.elements)
    let written = Set(parts.filter { $0.first == "w" }.map { $0.dropFirst() })
    // A history without writes recorded only its reads, so their values cannot be checked.
    guard history.calls.contains(where: { $0.operation.value?.elements.first?.elements.first == "w" }) else {
      return nil
    }
    for call in history.calls where call.isOK {
      let reads = (call.outcome?.value?.elements ?? []).map(\.elements).filter { $0[0] == "r" && $0[2] != .null }
      guard let read = reads.first(where: { !written.contains($0.dropFirst()) }) else { continue }
      return Anomaly(
        "nothing-invented", call,
        "returned \(read[2]) for key \(read[1]), which was never written or whose write failed")
    }
    return nil
  }

  package func check(_ history: History) -> WorkloadVerdict {
    // The reads of each group, with the keys that they found.
    var groups: [[(call: Call, found: Set<Value>)]] = []
    var positions: [Set<Value>: Int] = [:]
    var acknowledged: [Value: Call] = [:]
    for call in history.calls where call.isOK {
      let parts = (call.outcome?.value?.elements ?? []).map(\.elements)
      guard parts.allSatisfy({ $0.count == 3 }) else {
        return .violated(
          Anomaly(
            "replies-are-valid", call,
            "returned \(call.outcome?.value?.brief ?? ""); expected a list of micro-operations"))
      }
      for part in parts where part[0] == "w" { acknowledged[part[1]] = call }
      guard parts.allSatisfy({ $0[0] == "r" }) else { continue }
      if call.isFinal,
        let lost = parts.first(where: { $0[2] == .null && acknowledged[$0[1]]?.end ?? .max < call.call })
      {
        let phrase = "lacks key \(lost[1]) at the end, although its write was acknowledged"
        return .violated(
          Anomaly("no-write-is-lost", call, phrase, related: [acknowledged[lost[1]]].compactMap(\.self)))
      }
      let keys = Set(parts.map { $0[1] })
      if positions[keys] == nil {
        positions[keys] = groups.count
        groups.append([])
      }
      groups[positions[keys] ?? 0].append((call, Set(parts.filter { $0[2] != .null }.map { $0[1] })))
    }
    var partial = 0
    for reads in groups.map({ $0.sorted { $0.found.count < $1.found.count } }) {
      for (first, second) in zip(reads, reads.dropFirst()) where !first.found.isEmpty {
        partial += 1
        guard let own = first.found.subtracting(second.found).map(\.description).min(),
          let other = second.found.subtracting(first.found).map(\.description).min()
        else { continue }
        let phrase =
          "showed \(second.call.client) the write of key \(other) but not of key \(own), "
          + "and \(first.call.client) the opposite"
        return .violated(Anomaly("no-long-fork", second.call, phrase, related: [first.call]))
      }
    }
    if let anomaly = Self.unwrittenValue(in: history) { return .violated(anomaly) }
    guard partial > 0 else { return .inconclusive("not checked: no two reads of a group both observed a write") }
    return .passed("\(HumanFormat.count(UInt64(partial), "pair")) of reads checked")
  }
}
