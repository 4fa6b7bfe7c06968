import FaultlineHistories
import FaultlinePrimitives

/// Complete checks for the monotonic atomic view, read atomic and causal levels (Biswas and Enea, "On the
/// Complexity of Checking Transactional Consistency", 2019, section 3).
///
/// If a transaction reads a key from W, and another writer V of that key is visible to it, then V precedes W. The
/// level is satisfied if these edges form no cycle with version order, read dependencies and, where applicable,
/// process order. The levels differ in which writers are visible.
struct Visibility {
  typealias Read = (key: Int32, version: Int32, writer: Int32)

  private let dependencies: Dependencies
  private let anomaly: IsolationAnomaly
  private var history: Transactions { dependencies.history }
  /// The write-write dependencies inferred from reads. If transaction A was visible to a reader that nevertheless
  /// read the write of transaction B, then A must precede B. `witnesses.0` is the reader.
  private var inferred: [Dependency] = []
  /// A read that found a key absent although a write to that key was visible. No commit order can explain it.
  private var missed: Dependency?
  private var remainingBudget: Int

  enum Verdict {
    case holds, undecided
    case violated(Proof)
  }

  /// Checks the history for a non-monotonic read, fractured read or causality violation, as selected by `anomaly`.
  ///
  /// - Precondition: the history has no `G0` or `G1c` cycle under the ordering `anomaly.order`.
  static func check(_ anomaly: IsolationAnomaly, _ dependencies: Dependencies, budget: Int) -> Verdict {
    var check = Visibility(dependencies: dependencies, anomaly: anomaly, remainingBudget: budget)
    if anomaly.kind == .causalityViolation { check.inferFromCauses() } else { check.inferFromReads() }
    if anomaly == IsolationAnomaly(.fracturedRead, .process) { check.inferFromProcesses() }
    if let missed = check.missed { return .violated(dependencies.history.proof(of: anomaly, missed: missed)) }
    var search = CycleSearch(DependencyGraph(dependencies.history, check.forEach).cyclicPart(), budget: budget / 10)
    search.find(.g1c, anomaly.order)
    guard let (_, hops) = search.cycles.min(by: { ($0.value.count, $0.key) < ($1.value.count, $1.key) }) else {
      return check.remainingBudget > 0 ? .holds : .undecided
    }
    return .violated(
      dependencies.history.proofs(of: [(anomaly, hops, search.unfinished.isEmpty)], check.forEach)[0])
  }

  private func forEach(_ body: (Dependency) -> Void) {
    dependencies.forEach { if $0.kind != .rw, $0.order <= anomaly.order { body($0) } }
    inferred.forEach(body)
  }

  /// Returns a transaction's reads in order, excluding reads of its own writes. `writer` is -1 if the read found no
  /// value.
  private func reads(of reader: Int) -> [Read] {
    history.microOps[history.microOps(of: reader)].compactMap { microOp in
      guard microOp.kind == .read else { return nil }
      var target = microOp.target
      while history.hasLists, history.committedWriter(of: history.version(read: target)) == reader {
        target = history.nodes[Int(target)].parent
      }
      let version = history.version(read: target)
      let writer = history.committedWriter(of: version)
      return writer == reader || writer < 0 && version >= 0 ? nil : (microOp.key, version, writer)
    }
  }

  /// Returns a transaction's final write to each key.
  private func writes(of writer: Int) -> some Sequence<Transactions.MicroOp> {
    history.microOps[history.microOps(of: writer)].lazy.filter { [versions = history.versions] in
      $0.kind == .write && versions[Int($0.target)].isLast
    }
  }

  private mutating func infer(that version: Int32, precedes read: Read, by reader: Int) {
    let writer = history.committedWriter(of: version)
    guard writer != read.writer, writer != reader else { return }
    let edge = Dependency(
      from: writer, to: read.writer, kind: .ww, versions: (version, read.version), witnesses: (Int32(reader), -1))
    if read.writer >= 0 { inferred.append(edge) } else if missed == nil { missed = edge }
  }

  private var committed: [Int] { history.transactions.indices.filter { history.transactions[$0].isCommitted } }

  /// Infers dependency edges from reads. If transaction T reads a value written by transaction W, then W is visible
  /// to all micro-ops of T. Under monotonic atomic view, W is visible only to the micro-ops after that read.
  private mutating func inferFromReads() {
    for reader in committed where remainingBudget > 0 && missed == nil {
      let reads = reads(of: reader)
      guard reads.count > 1 else { continue }
      let byKey = Dictionary(grouping: reads.indices) { reads[$0].key }
      var seen: Set<Int32> = [-1]
      for (position, source) in reads.enumerated() where seen.insert(source.writer).inserted {
        remainingBudget -= history.microOps(of: Int(source.writer)).count
        for write in writes(of: Int(source.writer)) {
          for other in byKey[write.key] ?? [] where other > position || anomaly.kind == .fracturedRead {
            infer(that: write.target, precedes: reads[other], by: reader)
            remainingBudget -= 1
          }
        }
      }
    }
  }

  /// Infers edges from process order: earlier transactions of the same process are visible.
  private mutating func inferFromProcesses() {
    let sessions = history.sessions()
    var last: [SIMD2<Int32>: Int32] = [:]
    for transaction in committed {
      let session = sessions[transaction].session
      for read in reads(of: transaction) {
        if let own = last[[session, read.key]] { infer(that: own, precedes: read, by: transaction) }
      }
      for write in writes(of: transaction) { last[[session, write.key]] = write.target }
    }
  }

  /// Infers dependency edges from causal order, which is tracked with vector clocks. One transaction is visible to
  /// another if a chain of read dependencies and process order leads from the first to the second.
  private mutating func inferFromCauses() {
    let sessions = history.sessions()
    let committed = committed
    let width = Int(sessions.map(\.session).max() ?? 0) + 1
    remainingBudget -= width * history.count
    guard remainingBudget > 0 else { return }
    // For each key, its writes by session and position.
    var writers = [[(session: Int32, position: Int32, version: Int32)]](repeating: [], count: history.keys.count)
    for writer in committed.sorted(by: { sessions[$0] < sessions[$1] }) {
      for write in writes(of: writer) {
        writers[Int(write.key)].append((sessions[writer].session, sessions[writer].position, write.target))
      }
    }
    var clocks = [Int32](repeating: 0, count: width * history.count)
    let order = DependencyGraph(history, forEach).components(separatesRW: false) { _ in true }.states
    for reader in order.reversed().map(Int.init) where history.transactions[reader].isCommitted {
      let reads = reads(of: reader)
      for cause in reads.map(\.writer) + [history.transactions[reader].previous] where cause >= 0 {
        for session in 0..<width {
          clocks[reader * width + session] = max(
            clocks[reader * width + session], clocks[Int(cause) * width + session])
        }
      }
      for read in reads {
        let all = writers[Int(read.key)]
        var first = 0
        while first < all.count, case let session = all[first].session {
          let rest = first..<all.count
          let seen = rest.partitioningIndex {
            (all[$0].session, all[$0].position) > (session, clocks[reader * width + Int(session)])
          }
          // Writes already visible to the writer precede it anyway.
          let known = read.writer < 0 ? 0 : clocks[Int(read.writer) * width + Int(session)]
          if seen > first, all[seen - 1].position > known {
            infer(that: all[seen - 1].version, precedes: read, by: reader)
          }
          first = rest.partitioningIndex { all[$0].session > session }
        }
      }
      clocks[reader * width + Int(sessions[reader].session)] = sessions[reader].position
    }
  }
}
