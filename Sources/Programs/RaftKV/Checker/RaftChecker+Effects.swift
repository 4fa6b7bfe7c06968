import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting

/// Examines the messages and writes of a step.
extension RaftChecker {
  /// The checks that are deferred until all effects of a step are known. They cannot run earlier because a vote or
  /// an acknowledgment may wait for a sync that is issued later in the same step.
  struct DeferredChecks {
    var promised = false
    var answered = false
    var responded = false
    var wroteLog = false
    var sentSnapshot = false
    var snapshot: Snapshot?
  }

  mutating func inspectEffects(
    _ effects: borrowing Effects<RaftKV>, _ serverStatus: RaftKV.ServerStatus, _ ownVersion: WireVersion,
    _ step: Step
  ) -> DeferredChecks {
    var found = DeferredChecks()
    effects.items.forEachBorrowed { inspect($0, &found, serverStatus, ownVersion, step) }
    return found
  }

  private mutating func inspect(
    _ effect: Effect<RaftKV>, _ found: inout DeferredChecks, _ serverStatus: RaftKV.ServerStatus,
    _ ownVersion: WireVersion,
    _ step: Step
  ) {
    switch effect {
    case .send(.raft(let message, let header), let peer, _, _):
      checkSentVersion(header, ownVersion, step)
      switch message {
      case .appendEntries(let request): checkAppendEntries(to: peer.host.index, request, in: header.version, step)
      case .readIndex, .readIndexReply: break
      case .installSnapshot: found.sentSnapshot = true
      case .requestVote, .voteReply, .appendReply, .snapshotReply: found.promised = true
      case .timeoutNow: checkSuccessor(peer.host.index, serverStatus, step)
      }
    case .send(.sessionOpened(let answer), _, _, _): if answer.session > 0 { found.answered = true }
    case .send(.response(let response), _, _, _):
      found.responded = true
      switch response.answer {
      case .outcome: found.answered = true
      case .expired: expirations += 1
      case .refused, .conflict: break
      }
    case .append(.entry(let entry), RaftRecord.logFile):
      found.wroteLog = true
      if entry.isConfiguration { checkConfiguration(entry, serverStatus, step) }
      append(entry, step)
    case .truncate(RaftRecord.logFile, let keeping):
      found.wroteLog = true
      truncate(keeping: LogIndex(keeping), serverStatus, step)
    case .discard(RaftRecord.logFile, let position):
      found.wroteLog = true
      discard(before: LogIndex(position), step)
    case .replace(RaftRecord.hardStateFile, .hardState(let state)):
      checkStored(state, step)
      if state.lost == .entries, case .everything = views[step.process].requiredRepair {
        checkReadmission(state, step)
      }
      views[step.process].disk.replace(state)
    case .replace(RaftRecord.snapshotFile, .snapshot(let snapshot)):
      found.snapshot = snapshot
      views[step.process].disk.replace(snapshot)
    case .sync(let token, _):
      let count = views[step.process].log.count
      views[step.process].disk.sync(token, count: count)
    default: break
    }
  }

  mutating func append(_ entry: Entry, _ step: Step) {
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

  private mutating func truncate(keeping count: LogIndex, _ serverStatus: RaftKV.ServerStatus, _ step: Step) {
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
