import FaultlinePrimitives

/// The complete checks of the three weak levels (Biswas and Enea, "On the Complexity of Checking Transactional Consistency", 2019,
/// section 3).
///
/// If a transaction reads a key from W, and another writer V of that key is visible to it, then V comes before W. The level holds if
/// these edges form no cycle with the order of versions, of reads and, if it counts, of processes. The levels differ in what is visible.
struct Visibility {
  typealias Read = (key: Int32, version: Int32, writer: Int32)

  private let dependencies: Dependencies
  private let anomaly: IsolationAnomaly
  private var history: Transactions { dependencies.history }
  /// The edges from V to W, whose first witness is the reader.
  private var inferred: [Dependency] = []
  /// A read of an absent key although V was visible. No order can explain it.
  private var missed: Dependency?
  private var left: Int

  enum Verdict {
    case holds, undecided
    case violated(Proof)
  }

  /// - Parameter anomaly: the one that the level forbids.
  /// - Precondition: the history has no `G0` or `G1c` of the anomaly's order.
  static func check(_ anomaly: IsolationAnomaly, _ dependencies: Dependencies, budget: Int) -> Verdict {
    var check = Visibility(dependencies: dependencies, anomaly: anomaly, left: budget)
    if anomaly.kind == .causalityViolation { check.inferFromCauses() } else { check.inferFromReads() }
    if anomaly == IsolationAnomaly(.fracturedRead, .process) { check.inferFromProcesses() }
    if let missed = check.missed { return .violated(dependencies.history.proof(of: anomaly, missed: missed)) }
    var search = CycleSearch(DependencyGraph(dependencies.history, check.forEach).cyclicPart(), budget: budget / 10)
    search.find(.g1c, anomaly.order)
    guard let (_, hops) = search.cycles.min(by: { ($0.value.count, $0.key) < ($1.value.count, $1.key) }) else {
      return check.left > 0 ? .holds : .undecided
    }
    return .violated(
      dependencies.history.proofs(of: [(anomaly, hops, search.unfinished.isEmpty)], check.forEach)[0])
  }

  private func forEach(_ body: (Dependency) -> Void) {
    dependencies.forEach { if $0.kind != .rw, $0.order <= anomaly.order { body($0) } }
    inferred.forEach(body)
  }

  /// What a transaction has read from others, in its order. The writer of an absent key is -1.
  private func reads(of reader: Int) -> [Read] {
    history.steps[history.steps(of: reader)].compactMap { step in
      guard step.kind == .read else { return nil }
      var target = step.target
      while history.hasLists, history.committedWriter(of: history.version(read: target)) == reader {
        target = history.nodes[Int(target)].parent
      }
      let version = history.version(read: target)
      let writer = history.committedWriter(of: version)
      return writer == reader || writer < 0 && version >= 0 ? nil : (step.key, version, writer)
    }
  }

  /// The last version of each key that a transaction has written.
  private func writes(of writer: Int) -> some Sequence<Transactions.Step> {
    history.steps[history.steps(of: writer)].lazy.filter { [versions = history.versions] in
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

  /// A transaction sees those from which it reads: in all its steps, or for a monotonic view in the later ones.
  private mutating func inferFromReads() {
    for reader in committed where left > 0 && missed == nil {
      let reads = reads(of: reader)
      guard reads.count > 1 else { continue }
      let byKey = Dictionary(grouping: reads.indices) { reads[$0].key }
      var seen: Set<Int32> = [-1]
      for (place, source) in reads.enumerated() where seen.insert(source.writer).inserted {
        left -= history.steps(of: Int(source.writer)).count
        for write in writes(of: Int(source.writer)) {
          for other in byKey[write.key] ?? [] where other > place || anomaly.kind == .fracturedRead {
            infer(that: write.target, precedes: reads[other], by: reader)
            left -= 1
          }
        }
      }
    }
  }

  /// A transaction sees the earlier ones of its process.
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

  /// A transaction sees all that reach it by reads and by the order of processes. A vector clock says which these are.
  private mutating func inferFromCauses() {
    let sessions = history.sessions()
    let committed = committed
    let width = Int(sessions.map(\.session).max() ?? 0) + 1
    left -= width * history.count
    guard left > 0 else { return }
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
          // What the writer has seen comes before it anyway.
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
