import FaultlineNode
import FaultlineRaft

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
