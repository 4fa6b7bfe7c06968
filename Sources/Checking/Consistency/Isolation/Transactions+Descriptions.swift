import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

/// Builds human-readable explanations of anomalies.
extension Transactions {
  /// Returns a transaction's label, such as `T12`, or `F1` for the first final read.
  func label(_ transaction: Int32) -> String {
    let number = transactions[Int(transaction)].number
    return number >= RequestID.firstFinal ? "F\(number - RequestID.firstFinal + 1)" : "T\(number)"
  }

  func value(_ version: Int32) -> String { codes.value(of: values.entries[Int(version)].value).brief }

  /// Describes a version, such as `3 in key x`.
  func describe(_ version: Int32) -> String { "\(value(version)) in \(name(ofKey: key(of: version)))" }

  /// Describes the result of a read, such as `key x = […, 2, 3]`.
  func describe(read microOp: MicroOp) -> String {
    let key = name(ofKey: microOp.key)
    guard microOp.kind == .read else { return key }
    guard hasLists else { return "\(key) = \(microOp.target < 0 ? "nothing" : value(microOp.target))" }
    var elements = [String]()
    var node = microOp.target
    while node >= 0, elements.count < 6 {
      elements.append(value(nodes[Int(node)].version))
      node = nodes[Int(node)].parent
    }
    return "\(key) = [" + ((node < 0 ? [] : ["…"]) + elements.reversed()).joined(separator: ", ") + "]"
  }

  /// Formats a transaction for a proof. A long transaction shows only the micro-ops that access `keys`.
  private func line(_ index: Int32, keys: Set<Int32>) -> Proof.Line {
    let transaction = transactions[Int(index)]
    let all = microOps[microOps(of: Int(index))]
    let shown = all.count <= 6 ? Array(all) : Array(all.filter { keys.isEmpty || keys.contains($0.key) }.prefix(12))
    var phrases = shown.map { microOp in
      if microOp.kind != .write { return "read \(self.describe(read: microOp))" }
      return "\(hasLists ? "append" : "write") \(value(microOp.target)) to \(name(ofKey: microOp.key))"
    }
    if shown.count < all.count { phrases.append("and \(all.count - shown.count) other micro-operations") }
    let end = transaction.outcome == .ok ? transaction.end : nil
    var position =
      hasTimes
      ? "from \(HumanFormat.moment(transaction.call))" + (end.map { " to \(HumanFormat.moment($0))" } ?? " on")
      : "line \(transaction.line)"
    if transaction.outcome != .ok { position += transaction.outcome == .fail ? ", failed" : ", outcome unknown" }
    let client =
      transaction.process == 0 ? "a client" : History.client(named: processes[Int(transaction.process)].description)
    return Proof.Line(
      label: label(index), text: "\(client): \(phrases.joined(separator: ", ")) (\(position))",
      number: transaction.number,
      call: transaction.call, end: end)
  }

  func proof(of anomaly: IsolationAnomaly, _ sentence: String, _ involved: [Int32], keys: Set<Int32> = []) -> Proof
  {
    var seen: Set<Int32> = [-1]
    let distinct = involved.filter { seen.insert($0).inserted }
    // Only the keys that the transactions share are relevant.
    let used = distinct.map { Set(microOps[microOps(of: Int($0))].map(\.key)) }
    let keys = keys.isEmpty && used.count > 1 ? used.dropFirst().reduce(used[0]) { $0.intersection($1) } : keys
    return Proof(name: anomaly.name, sentence: sentence, operations: distinct.map { line($0, keys: keys) })
  }

  /// Builds the proof that a transaction read a key as absent although a write to it was visible. `missed.from` is
  /// the writer, and `missed.witnesses.0` is the reader.
  func proof(of anomaly: IsolationAnomaly, missed: Dependency) -> Proof {
    let writer = missed.from
    let reader = missed.witnesses.0
    let version = missed.versions.earlier
    let sentence =
      "\(label(reader)) missed \(describe(version)), which \(label(writer)) wrote, although \(Self.seen(label(writer), anomaly))"
    return proof(of: anomaly, sentence, [writer, reader])
  }

  private static func seen(_ writer: String, _ anomaly: IsolationAnomaly) -> String {
    switch anomaly.kind {
    case .nonMonotonicRead: "it had already read from \(writer)"
    case .causalityViolation: "it depends on \(writer), through reads and process order"
    default: "it read from \(writer)" + (anomaly.order == .none ? "" : " or followed it in its process")
    }
  }

  // MARK: Cycles

  /// Builds a proof for each dependency cycle. `forEach` must enumerate the whole dependency graph by calling its
  /// argument once per edge.
  func proofs(
    of cycles: [(anomaly: IsolationAnomaly, hops: [CycleSearch.Hop], isShortest: Bool)],
    _ forEach: ((Dependency) -> Void) -> Void
  ) -> [Proof] {
    guard !cycles.isEmpty else { return [] }
    var isInvolved = [Bool](repeating: false, count: count)
    for cycle in cycles { for hop in cycle.hops { isInvolved[Int(hop.from)] = true } }
    var known: [SIMD2<Int32>: [Dependency]] = [:]
    forEach {
      if isInvolved[Int($0.from)], isInvolved[Int($0.to)] { known[[$0.from, $0.to], default: []].append($0) }
    }
    return cycles.map { anomaly, hops, isShortest in
      // The cycle begins with the transaction that began first.
      let first =
        hops.indices.min { transactions[Int(hops[$0].from)].call < transactions[Int(hops[$1].from)].call } ?? 0
      let hops = Array(hops[first...] + hops[..<first])
      let edges = hops.indices.map { position in
        let hop = hops[position]
        let to = hops[(position + 1) % hops.count].from
        return known[[hop.from, to]]?.first { $0.kind == hop.kind && $0.order == hop.order }
          ?? Dependency(from: hop.from, to: to, kind: hop.kind)
      }
      let versions = edges.flatMap { [$0.versions.earlier, $0.versions.later] }.filter { $0 >= 0 }
      var proof = proof(
        of: anomaly, Self.sentence(anomaly, hops.count),
        hops.map(\.from) + edges.flatMap { [$0.witnesses.0, $0.witnesses.1] },
        keys: Set(versions.map(key(of:))))
      proof.edges = edges.enumerated().map {
        Proof.Edge(from: $0, to: ($0 + 1) % hops.count, kind: "\($1.kind)", reason: reason($1, anomaly))
      }
      proof.isShortest = isShortest
      return proof
    }
  }

  private func reason(_ edge: Dependency, _ anomaly: IsolationAnomaly) -> String {
    let from = label(edge.from)
    let to = label(edge.to)
    let (earlier, later) = edge.versions
    let verb = hasLists ? "appended" : "wrote"
    switch edge.kind {
    case .process: return "the same client ran \(from), and later \(to)"
    case .realtime: return "\(from) had ended before \(to) began"
    case .wr: return "\(to) read \(describe(later)), which \(from) \(verb)"
    case .ww where edge.witnesses.0 >= 0:
      return
        "\(label(edge.witnesses.0)) read \(describe(later)) from \(to), and not \(value(earlier)) from \(from), "
        + "although \(Self.seen(from, anomaly))"
    case .ww: return "\(to) appended \(describe(later)) after \(value(earlier)) of \(from)"
    case .rw where hasLists || earlier < 0: return "\(from) missed \(describe(later)), which \(to) \(verb)"
    case .rw:
      let read = "\(from) read \(describe(earlier)), and missed \(value(later)), which \(to) wrote"
      guard edge.order != .none else { return "\(read) after it had read from the writer of \(value(earlier))" }
      let first = label(edge.witnesses.0)
      let second = label(edge.witnesses.1)
      return "\(read) (\(first) had \(value(earlier)) before \(second) had \(value(later))"
        + (edge.order == .process ? ", in one process)" : ")")
    }
  }

  private static func sentence(_ anomaly: IsolationAnomaly, _ count: Int) -> String {
    let order = anomaly.order == .process ? "earlier in the same client" : "that had ended before"
    let isPlain = anomaly.order == .none
    switch anomaly.kind {
    case .g0 where isPlain: return "\(count) transactions had their writes applied in conflicting orders"
    case .g0: return "a write took effect before one \(order)"
    case .g1c where isPlain:
      return "\(count) transactions depend on each other's writes, so one saw another before it had committed"
    case .g1c: return "a transaction observed the effect of a transaction that began after it"
    case .gSingle where isPlain:
      return "a transaction missed a write from a transaction that it depends on"
    case .gSingle: return "a transaction read stale data, and missed the effect of one \(order)"
    case .gNonadjacent:
      return "\(count) transactions saw writes in different orders, which no single sequence of snapshots explains"
    case .g2 where count == 2:
      return "two transactions each missed a write of the other, so neither can have been first (write skew)"
    case .g2:
      return "\(count) transactions missed each other's writes, so no serial order exists"
    case .causalityViolation: return "a transaction saw an effect without its cause"
    default: return "a transaction saw only some of the writes that it was required to see"
    }
  }
}
