import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting

/// Checks that data is durable when it must be, and that it is still there after a restart.
extension RaftSafety {
  // MARK: Votes and acknowledgments

  package mutating func complete(_ token: WriteToken, _ step: Step) {
    let before = views[step.process].disk.durable.snapshot
    views[step.process].disk.complete(token)
    let snapshot = views[step.process].disk.durable.snapshot
    if snapshot != before { cover(snapshot, step) }
    for vote in views[step.process].votes.complete(token) { recordSent(vote, step) }
  }

  /// Checks a vote that is sent when the write `token` completes, or at once if `token` is nil.
  package mutating func vote(for candidate: NodeID, in term: Term, after token: WriteToken?, _ step: Step) {
    let vote = VoteLedger.Vote(term: term, candidate: candidate)
    guard let held = views[step.process].disk.held(after: token, count: views[step.process].log.count) else {
      return
    }
    if let requiredRepair = views[step.process].requiredRepair { check(vote, under: requiredRepair, step) }
    let isHeld =
      held.state.term > vote.term || (held.state.term == vote.term && held.state.vote == vote.candidate)
    if !isHeld {
      record(
        RaftInvariant.promiseBeforeDurable, step,
        """
        \(step.name) sent its vote for \(Self.name(vote.candidate.index)) in term \(vote.term) before that vote was \
        durable: its disk held term \(held.state.term) with \(Self.vote(held.state)).
        """)
    }
    if let token, !views[step.process].disk.isDurable(token) {
      views[step.process].votes.wait(vote, for: token)
    } else {
      recordSent(vote, step)
    }
  }

  /// Checks that a server does not vote until it has recovered any data that it lost. An earlier vote could elect a
  /// leader that lacks a committed entry.
  private mutating func check(
    _ vote: VoteLedger.Vote, under requiredRepair: ServerView.RequiredRepair, _ step: Step
  ) {
    if case .entries(let index, let hash) = requiredRepair, views[step.process].log.contains(hash: hash, at: index)
    {
      views[step.process].requiredRepair = nil
      views[step.process].lost = LogChain()
      return
    }
    record(
      RaftInvariant.impairedAbstains, step,
      """
      \(step.name) voted for \(Self.name(vote.candidate.index)) in term \(vote.term) although its disk had lost \
      durable data; it must not vote until it has recovered that data.
      """)
  }

  /// Checks that a server that lost its vote had not voted for another server in a later term than the one in which it
  /// is readmitted. The server must still recover its entries before it votes.
  mutating func checkReadmission(_ state: HardState, _ step: Step) {
    let (index, hash) = committed.shared(with: views[step.process].lost)
    views[step.process].requiredRepair = .entries(index, hash: hash)
    // A candidacy ends with the process that began it.
    views[step.process].votes.forgetVotes(for: NodeID(UInt32(step.process)), after: state.term)
    guard let lost = views[step.process].votes.cast.last, lost.term > state.term,
      views[lost.candidate.index].serverStatus.term == lost.term
    else { return }
    record(
      RaftInvariant.impairedAbstains, step,
      "\(step.name) was readmitted in term \(state.term), although it had lost its vote in term \(lost.term).")
  }

  private mutating func recordSent(_ vote: VoteLedger.Vote, _ step: Step) {
    guard let earlier = views[step.process].votes.recordSent(vote) else { return }
    record(
      RaftInvariant.oneVotePerTerm, step,
      """
      \(step.name) voted for \(Self.name(vote.candidate.index)) in term \(vote.term), in which it had already voted \
      for \(Self.name(earlier.index)).
      """)
  }

  package mutating func acknowledge(
    _ index: LogIndex, in term: Term, after token: WriteToken?, _ step: Step
  ) {
    guard let held = views[step.process].disk.held(after: token, count: views[step.process].log.count) else {
      return
    }
    // If a server finds an entry on its disk with a later term than its stored one, it enters that term.
    let heldTerm = max(held.state.term, views[step.process].log.term(at: held.count))
    guard held.count < index || heldTerm < term else { return }
    record(
      RaftInvariant.promiseBeforeDurable, step,
      """
      \(step.name) acknowledged entry \(index) in term \(term) before both were durable: its disk held term \
      \(heldTerm) and the log up to entry \(held.count).
      """)
  }

  // MARK: Quorums

  /// Returns whether the log of `process` up to `index` is durable on a replication quorum. A disk still counts if
  /// it stored the entries and was damaged later.
  func isDurableOnQuorum(_ index: LogIndex, on process: Int) -> Bool {
    guard views[process].log.count >= index else { return false }
    let hash = views[process].log.hash(at: index)
    return isQuorum(of: process, for: .replication) { $0.holds(hash, at: index) }
  }

  /// Describes where an entry is durable, for example `only on n1, and not on n2 itself; a quorum is 2 of 3`.
  func whereDurable(_ index: LogIndex, on process: Int) -> String {
    let hash = views[process].log.count >= index ? views[process].log.hash(at: index) : 0
    let holders = views.indices.filter { views[process].log.count >= index && views[$0].holds(hash, at: index) }
    let names =
      holders.isEmpty ? "on no disk" : "only on \(holders.map(Self.name).joined(separator: ", "))"
    let own = holders.contains(process) || holders.isEmpty ? "" : ", and not on \(Self.name(process)) itself"
    return "\(names)\(own); a quorum is \(needed(by: process))"
  }

  package mutating func checkClientResponse(_ step: Step) {
    let applied = views[step.process].serverStatus.applied
    guard applied > committed.checked else { return }
    committed.checked = applied
    guard !isDurableOnQuorum(applied, on: step.process) else { return }
    let location = whereDurable(applied, on: step.process)
    record(
      RaftInvariant.acknowledgedIsDurable, step,
      """
      \(step.name) responded to a client after applying entry \(applied), which was durable \
      \(location).
      """)
  }

  // MARK: Restarts

  /// Checks what a server found on its disk, and the term and vote with which it started.
  package mutating func begin(_ disk: RecoveredRaft, term: Term, vote: NodeID?, _ step: Step) {
    views[step.process].crash()
    views[step.process].incarnation += 1
    let durable = views[step.process].disk.durable
    let log = views[step.process].log
    let state = disk.state
    // Data loss caused by an injected fault is not a violation. The server's behavior afterward is still checked.
    let read = Self.reconstructLog(disk)
    let end = disk.snapshot.map { DiskView.End($0) } ?? DiskView.End()
    let lost = read.hasHole && disk.lost == .nothing ? .entries : disk.lost
    let isExcused = views[step.process].hasLostData || lost != .nothing
    views[step.process].hasLostData = false
    if lost != .nothing, log.count > views[step.process].lost.count { views[step.process].lost = log }
    if lost == .vote {
      views[step.process].requiredRepair = .everything
    } else if lost == .entries {
      let (index, hash) = committed.shared(with: log)
      if views[step.process].requiredRepair == nil {
        views[step.process].requiredRepair = .entries(index, hash: hash)
      }
    }
    if !isExcused && state.term < durable.state.term
      || (!isExcused && state.term == durable.state.term && durable.state.vote != nil
        && state.vote != durable.state.vote)
    {
      record(
        RaftInvariant.recoveredState, step,
        """
        \(step.name) found term \(state.term) with \(Self.vote(state)) on its disk, although term \
        \(durable.state.term) with \(Self.vote(durable.state)) had been durable.
        """)
    }
    views[step.process].log = beginning(of: log, upTo: read.base, end, step)
    for entry in read.entries { append(entry, step) }
    let found = views[step.process].log
    // The snapshot that was being stored is on the disk. It replaces all entries that were not committed.
    let isReplaced = end.index > 0 && read.base == end.index && end != durable.snapshot
    if !isExcused, !isReplaced, !found.contains(hash: log.hash(at: durable.count), at: durable.count) {
      record(
        RaftInvariant.recoveredState, step,
        """
        \(step.name) found \(found.count) entries on its disk, but some of the \(durable.count) that had been \
        durable were missing or different.
        """)
    }
    views[step.process].disk.recover(
      DiskView.Content(state: disk.guaranteedState, count: found.count, snapshot: end), written: state)
    checkStart(from: state, term: term, vote: vote, step)
  }

  /// Reconstructs the log entries after `base` from a disk, independently of the code under test. Stored entries
  /// are used only if they start right after the snapshot or include its last entry. `hasHole` is true if there is
  /// a gap between the snapshot and the stored entries.
  private static func reconstructLog(_ disk: RecoveredRaft) -> (
    base: LogIndex, entries: ArraySlice<Entry>, hasHole: Bool
  ) {
    let base = disk.first - 1
    let records = disk.entries[...]
    guard let snapshot = disk.snapshot else { return base == 0 ? (0, records, false) : (0, [], true) }
    if base == snapshot.lastIndex { return (base, records, false) }
    guard base < snapshot.lastIndex else { return (snapshot.lastIndex, [], true) }
    let location = Int(snapshot.lastIndex - base) - 1
    guard location < records.count, records[location].term == snapshot.lastTerm else {
      return (snapshot.lastIndex, [], false)
    }
    return (base, records, false)
  }

  /// Checks that the program starts with the term and the vote that are on its disk.
  private mutating func checkStart(from state: HardState, term: Term, vote: NodeID?, _ step: Step) {
    if term < state.term {
      record(
        RaftInvariant.termMonotonicity, step,
        """
        \(step.name) started in term \(term) although its disk held term \(state.term).
        """)
    } else if term == state.term, vote != state.vote {
      record(
        RaftInvariant.recoveredState, step,
        """
        \(step.name) started in term \(state.term) with \(Self.vote(HardState(term: 0, vote: vote))) although its \
        disk held \(Self.vote(state)).
        """)
    }
  }

  static func vote(_ state: HardState) -> String {
    state.vote.map { "a vote for \(name($0.index))" } ?? "no vote"
  }
}

// MARK: - Writes

/// Follows what a server writes to its disk.
extension RaftSafety {
  package mutating func sync(_ token: WriteToken, _ step: Step) {
    let count = views[step.process].log.count
    views[step.process].disk.sync(token, count: count)
  }

  package mutating func fail(_ token: WriteToken, _ step: Step) { views[step.process].disk.fail(token) }

  package mutating func store(_ snapshot: Snapshot, _ step: Step) { views[step.process].disk.replace(snapshot) }

  package mutating func store(_ state: HardState, _ step: Step) {
    checkStored(state, step)
    if state.lost == .entries, case .everything = views[step.process].requiredRepair {
      checkReadmission(state, step)
    }
    views[step.process].disk.replace(state)
  }

  /// Checks that a new hard state does not change the stored vote within a term.
  private mutating func checkStored(_ state: HardState, _ step: Step) {
    let before = views[step.process].disk.written
    guard let vote = before.vote, state.term == before.term, state.vote != vote else { return }
    record(
      RaftInvariant.storedVoteIsKept, step,
      """
      \(step.name) overwrote \(Self.vote(before)) in term \(state.term) with \(Self.vote(state)); a stored vote \
      must not change within its term.
      """)
  }

  package mutating func append(_ entry: Entry, _ step: Step) {
    let link = views[step.process].log.append(term: entry.term, fingerprint: entry.fingerprint)
    let index = views[step.process].log.count
    if entry.isConfiguration { recordConfiguration(entry, of: step.process) }
    if !seen.matches(link, at: index) {
      record(
        RaftInvariant.logMatching, step,
        """
        \(step.name) has an entry \(index) of term \(entry.term), but its log up to that entry differs from \
        another log that had an entry with the same index and term.
        """)
    }
  }

  package mutating func truncate(keeping count: LogIndex, _ serverStatus: ServerStatus, _ step: Step) {
    let before = views[step.process].serverStatus
    let last = views[step.process].log.count
    if count < last, before.role == .leader, serverStatus.term == before.term {
      record(
        RaftInvariant.leaderAppendOnly, step,
        """
        \(step.name) truncated its log from \(last) to \(count) entries while it led term \(before.term); a leader \
        must only append.
        """)
    }
    if count < min(before.commit, last) {
      record(
        RaftInvariant.stateMachineSafety, step,
        """
        \(step.name) truncated its log to \(count) entries, although it had committed \(before.commit).
        """)
    }
    if count < last { truncations += 1 }
    views[step.process].log.truncate(keeping: count)
    views[step.process].disk.truncate(keeping: count)
  }
}

// MARK: - Snapshots

/// Checks snapshots and the removal of log entries. The checker itself keeps all entries: its copy of a log that begins
/// with a snapshot still has the entries that the snapshot covers.
extension RaftSafety {
  /// Checks a snapshot that the server has written.
  package mutating func check(_ snapshot: Snapshot, bytesSaved: UInt64, _ step: Step) {
    snapshots.taken += 1
    snapshots.bytes += UInt64(snapshot.content.count)
    snapshots.bytesSaved += bytesSaved
    let index = snapshot.lastIndex
    let log = views[step.process].log
    // A snapshot from another server covers more than this server has committed, and need not match its log.
    let isOwn = index <= views[step.process].serverStatus.commit
    let fits = log.count >= index && log.term(at: index) == snapshot.lastTerm
    let known = committed.count
    if index <= known, (snapshot.configuration ?? initial) != committedConfiguration(at: index) {
      record(
        RaftInvariant.stateMachineSafety, step,
        """
        \(step.name) stored a snapshot up to entry \(index) whose configuration differs from the committed one at \
        that entry.
        """)
    }
    if index > known || (isOwn && !fits) || (fits && !log.contains(hash: committed.hash(at: index), at: index)) {
      record(
        RaftInvariant.stateMachineSafety, step,
        """
        \(step.name) stored a snapshot up to entry \(index) of term \(snapshot.lastTerm) that does not match the \
        committed log, which ends at entry \(known).
        """)
    }
  }

  /// Records that the server's log entries are durable up to the end of `snapshot`, because the snapshot itself is
  /// durable.
  mutating func cover(_ snapshot: DiskView.End, _ step: Step) {
    let log = views[step.process].log
    guard log.count >= snapshot.index, log.term(at: snapshot.index) == snapshot.term else { return }
    views[step.process].disk.adopt(snapshot.index)
  }

  /// Checks that a durable snapshot covers the discarded log entries, up to and including `position`.
  package mutating func discard(before position: LogIndex, _ step: Step) {
    let snapshot = views[step.process].disk.durable.snapshot
    guard snapshot.index >= position else {
      record(
        RaftInvariant.forgottenIsInASnapshot, step,
        """
        \(step.name) discarded its log up to entry \(position) without a durable snapshot that covers it\
        \(snapshot.index > 0 ? ": the last one ends at entry \(snapshot.index)" : "").
        """)
      return
    }
    let log = views[step.process].log
    let matchesSnapshot = log.count >= snapshot.index && log.term(at: snapshot.index) == snapshot.term
    guard !matchesSnapshot else { return }
    // The log starts again after the snapshot.
    views[step.process].log = beginning(of: LogChain(), upTo: position, snapshot, step)
    views[step.process].disk.adopt(position)
    snapshots.installed += 1
  }

  /// Reconstructs the log prefix that a snapshot covers. Takes the entries from the server's previous log if that
  /// log contains the snapshot's last entry, and otherwise from another log that contains it.
  func beginning(
    of log: LogChain, upTo last: LogIndex, _ snapshot: DiskView.End, _ step: Step
  ) -> LogChain {
    guard last <= snapshot.index else { return LogChain() }
    func has(_ log: LogChain) -> Bool {
      log.count >= snapshot.index && log.term(at: snapshot.index) == snapshot.term
    }
    if has(log) { return log.prefix(upTo: last) }
    let others = [views[step.process].lost] + views.map(\.log)
    let committed = committed
    let source = others.first {
      has($0)
        && (committed.count < snapshot.index
          || $0.contains(hash: committed.hash(at: snapshot.index), at: snapshot.index))
    }
    return source.map { $0.prefix(upTo: last) } ?? LogChain()
  }
}

/// Totals for the snapshots of all servers.
package struct SnapshotCounts: Sendable {
  /// The number of stored snapshots, whether created locally or received from a leader.
  package internal(set) var taken: UInt64 = 0
  package internal(set) var installed: UInt64 = 0
  /// The total size of the stored snapshots, in bytes.
  package internal(set) var bytes: UInt64 = 0
  /// The number of bytes saved by compressing the snapshots.
  package internal(set) var bytesSaved: UInt64 = 0
}
