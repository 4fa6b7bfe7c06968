import FaultlineHistories

/// Finds the anomalies that can be detected without a dependency graph, with one example of each.
struct DirectAnomalies {
  private let history: Transactions
  private(set) var proofs: [IsolationAnomaly: Proof] = [:]
  /// The list nodes whose element already occurs earlier in the same list.
  private(set) var duplicates: Set<Int32> = []
  private var kinds: UInt32 = 0

  init(_ history: Transactions) {
    self.history = history
    if history.hasLists { checkLists() }
    checkTransactions()
  }

  /// Records an anomaly, unless one of the same kind was already recorded.
  @inline(__always)
  private mutating func note(
    _ kind: IsolationAnomaly.Kind, _ make: (Transactions) -> (sentence: String, transactions: [Int32])
  ) {
    guard kinds >> kind.rawValue & 1 == 0 else { return }
    kinds |= 1 << kind.rawValue
    let (sentence, transactions) = make(history)
    proofs[IsolationAnomaly(kind)] = history.proof(of: IsolationAnomaly(kind), sentence, transactions)
  }

  private func hasFailed(_ version: Int32) -> Bool {
    let writer = version < 0 ? -1 : history.versions[Int(version)].writer
    return writer >= 0 && history.transactions[Int(writer)].outcome == .fail
  }

  private mutating func checkOrigin(of version: Int32, readBy reader: Int32) {
    let writer = history.versions[Int(version)].writer
    if writer < 0 {
      note(.garbageRead) { ("\($0.label(reader)) read \($0.describe(version)), which was never written", [reader]) }
    } else if hasFailed(version) {
      note(.g1a) {
        (
          "\($0.label(reader)) read \($0.describe(version)), although \($0.label(writer)), which wrote it, failed",
          [writer, reader]
        )
      }
    }
  }

  // MARK: Lists

  /// Checks every list that a transaction read. The lists share a prefix tree whose nodes are each visited once, so
  /// a common prefix is not rechecked for every read.
  private mutating func checkLists() {
    // The number of occurrences of each version in the current node's list.
    var counts = [Int32](repeating: 0, count: history.versions.count)
    for root in history.roots {
      var node = root
      while node >= 0 {
        check(node, counts)
        counts[Int(history.nodes[Int(node)].version)] += 1
        var next = history.nodes[Int(node)].child
        while next < 0, node >= 0 {
          counts[Int(history.nodes[Int(node)].version)] -= 1
          next = history.nodes[Int(node)].sibling
          node = history.nodes[Int(node)].parent
        }
        node = next
      }
    }
  }

  private mutating func check(_ index: Int32, _ counts: [Int32]) {
    let node = history.nodes[Int(index)]
    let version = history.versions[Int(node.version)]
    let reader = node.reader
    checkOrigin(of: node.version, readBy: reader)
    if counts[Int(node.version)] > 0 {
      duplicates.insert(index)
      note(.duplicateElements) {
        (
          "\($0.label(reader)) read a duplicate: \($0.describe(node.version)) occurs twice, but was appended once",
          [version.writer, reader]
        )
      }
    }
    if node.sibling >= 0 {
      let other = history.nodes[Int(node.sibling)]
      note(.incompatibleOrder) {
        let lists =
          "\($0.label(other.reader)) read \($0.describe(other.version)) where \($0.label(reader)) read \($0.value(node.version))"
        return ("\(lists), although a list only grows at its end", [other.reader, reader])
      }
    }
    guard history.committedWriter(of: node.version) >= 0 else { return }
    if version.earlier >= 0, counts[Int(version.earlier)] == 0 {
      note(.incompatibleOrder) {
        let both =
          "\($0.label(reader)) read \($0.describe(node.version)) without \($0.value(version.earlier)) before it"
        return (
          "\(both), although \($0.label(version.writer)) appended the two in that order", [version.writer, reader]
        )
      }
    }
    let before = history.version(read: node.parent)
    guard hasFailed(before) else { return }
    note(.dirtyUpdate) {
      let failed = $0.versions[Int(before)].writer
      let append = "\($0.label(version.writer)) appended to a list that ended with \($0.describe(before))"
      return (
        "\(append), although \($0.label(failed)), which wrote it, failed", [failed, version.writer, reader]
      )
    }
  }

  // MARK: Transactions

  private mutating func checkTransactions() {
    // For each key, its first micro-op in the current transaction.
    var firstMicroOps = [Int](repeating: -1, count: history.keys.count)
    var isWritten = [Bool](repeating: false, count: history.versions.count)
    // A transaction that read a state and then wrote its key: first for each key's absent state, then for every
    // other state.
    var updaters = [Int32](
      repeating: -1, count: firstMicroOps.count + max(history.nodes.count, history.versions.count))
    for position in history.transactions.indices where history.transactions[position].isCommitted {
      let transaction = Int32(position)
      for index in history.microOps(of: position) {
        let microOp = history.microOps[index]
        let key = Int(microOp.key)
        if microOp.previous < 0 { firstMicroOps[key] = index }
        if microOp.kind == .read { check(read: microOp, by: transaction, isWritten) }
        guard microOp.kind == .write else { continue }
        isWritten[Int(microOp.target)] = true
        let first = history.microOps[firstMicroOps[key]]
        guard first.kind == .read else { continue }
        let state = first.target < 0 ? key : firstMicroOps.count + Int(first.target)
        let other = updaters[state]
        updaters[state] = transaction
        guard other >= 0, other != transaction else { continue }
        note(.lostUpdate) {
          let both = "\($0.label(other)) and \($0.label(transaction)) both read \($0.describe(read: first))"
          return (
            "\(both), and then both changed it, so one of them worked on an outdated value", [other, transaction]
          )
        }
      }
    }
  }

  /// Checks one read micro-op for anomalies. `isWritten` marks the versions that the reading transaction wrote before
  /// this micro-op.
  private mutating func check(read: Transactions.MicroOp, by reader: Int32, _ isWritten: [Bool]) {
    let version = history.version(read: read.target)
    let writer = history.committedWriter(of: version)
    if version >= 0, !history.hasLists { checkOrigin(of: version, readBy: reader) }
    if writer == reader, !isWritten[Int(version)] {
      note(.futureRead) { ("\($0.label(reader)) read \($0.describe(version)) before writing it itself", [reader]) }
    }
    if writer >= 0, writer != reader, !history.versions[Int(version)].isLast {
      note(.g1b) {
        let state = "\($0.label(reader)) read \($0.describe(read: read))"
        return (
          "\(state), an intermediate state: \($0.label(writer)) changed it again before it committed, "
            + "or that change was lost",
          [writer, reader]
        )
      }
    }
    guard let earlier = contradicted(by: read) else { return }
    note(.internal) {
      var node = read.target
      while $0.hasLists, $0.committedWriter(of: $0.version(read: node)) == reader {
        node = $0.nodes[Int(node)].parent
      }
      let other = $0.committedWriter(of: $0.version(read: node))
      let own =
        earlier.kind == .read ? "read \($0.describe(read: earlier))" : "written \($0.describe(earlier.target))"
      return (
        "\($0.label(reader)) read \($0.describe(read: read)), although it had \(own) before", [reader, other]
      )
    }
  }

  /// Returns the earlier micro-op of the same transaction that a read contradicts, if any.
  private func contradicted(by read: Transactions.MicroOp) -> Transactions.MicroOp? {
    var target = read.target
    var previous = read.previous
    while previous >= 0 {
      let microOp = history.microOps[Int(previous)]
      previous = microOp.previous
      if microOp.kind == .read { return microOp.target == target ? nil : microOp }
      guard microOp.kind == .write else { continue }
      guard history.version(read: target) == microOp.target else { return microOp }
      guard history.hasLists else { return nil }
      target = history.nodes[Int(target)].parent
    }
    return nil
  }
}
