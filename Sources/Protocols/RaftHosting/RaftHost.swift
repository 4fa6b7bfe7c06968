import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// What a program keeps beside a Raft server: the actions that are still to be carried out, and the state of its timers
/// and files. It turns the actions that concern those into effects, in the same way for all programs.
@usableFromInline package struct RaftHost: Sendable {
  /// Passed to Raft in each step; empty between steps.
  @usableFromInline package var actions = Outbox<Action>()
  /// The server has this timer for elections, the next one for heartbeats, and the one after that for replication.
  @usableFromInline let firstTimer: UInt8
  /// The slot of the random choices of election timeouts.
  @usableFromInline let slot: Int
  /// The election timeout that was chosen last.
  @usableFromInline var electionTimeout = Nanoseconds.zero
  @usableFromInline var replicationIsDue = false
  /// Whether files may have been created or replaced since the last sync, so that their directory must be synced too.
  @usableFromInline var namesFiles = false

  package init(firstTimer: TimerID, slot: Int) {
    self.firstTimer = firstTimer.rawValue
    self.slot = slot
  }

  @inlinable
  package mutating func timerFired<P: Program>(
    _ timer: TimerID, _ raft: inout Raft, at now: Instant, _ effects: inout Effects<P>
  ) {
    switch timer.rawValue - firstTimer {
    case 0:
      let due = raft.electionTimerResetAt + electionTimeout
      if due > now {
        effects.append(.setTimer(timer, after: due - now))
      } else {
        raft.electionTimerFired(at: now, &actions)
      }
    case 1: raft.heartbeatTimerFired(at: now, &actions)
    default:
      replicationIsDue = false
      raft.replicate(at: now, &actions)
    }
  }

  /// Carries out Raft's actions up to the first one that is left to the program. Those are all that concern messages,
  /// syncs, reads and the program's state, and the reports of elections.
  ///
  /// - Parameters:
  ///   - raft: is not changed. It is lent for writing, because lending it for reading would copy it.
  ///   - record: the program's record for one of Raft's.
  /// - Returns: the action for the program; nil if no action is left.
  @inlinable @inline(__always)
  package mutating func next<P: Program>(
    _ raft: inout Raft, _ context: inout StepContext, _ effects: inout Effects<P>,
    record: (RaftRecord) -> P.Record
  ) -> Action? {
    while let action = actions.popFirst() {
      // Messages are the most frequent actions, and the switch would copy them.
      if case .send = action { return action }
      guard carryOut(action, &raft, &context, &effects, record: record) else { return action }
    }
    if raft.mustReplicate, !replicationIsDue {
      replicationIsDue = true
      // Fires after all other events of the same instant, so that everything that was proposed then is sent together.
      effects.append(.setTimer(timer(2), after: .zero))
    }
    return nil
  }

  /// - Returns: false if the action is left to the program.
  // Not inlined: the compiler inlines `next`, which every step of a server calls, only while it is small.
  @inlinable @inline(never)
  mutating func carryOut<P: Program>(
    _ action: Action, _ raft: inout Raft, _ context: inout StepContext, _ effects: inout Effects<P>,
    record: (RaftRecord) -> P.Record
  ) -> Bool {
    switch action {
    case .save(let state):
      effects.append(.replace(RaftRecord.hardStateFile, with: record(.hardState(state))))
      effects.append(.replace(RaftRecord.hardStateCopyFile, with: record(.hardState(state))))
      namesFiles = true
    case .append(let first, let count):
      // The file may be new.
      if first == raft.log.base + 1 { namesFiles = true }
      for index in first..<(first + LogIndex(count)) {
        effects.append(.append(record(.entry(raft.log[index])), to: RaftRecord.logFile))
      }
    case .truncate(let last): effects.append(.truncate(RaftRecord.logFile, keeping: Int(last)))
    case .discard(let last): effects.append(.discard(RaftRecord.logFile, before: Int(last)))
    case .saveSnapshot(let snapshot):
      effects.append(.replace(RaftRecord.snapshotFile, with: record(.snapshot(snapshot))))
      namesFiles = true
    case .setElectionTimer:
      electionTimeout = context.choose(.electionTimeout, slot: slot, from: raft.electionTimeout)
      effects.append(.setTimer(timer(0), after: electionTimeout))
    case .cancelElectionTimer: effects.append(.cancelTimer(timer(0)))
    case .setHeartbeatTimer: effects.append(.setTimer(timer(1), after: raft.rules.timing.heartbeat))
    case .cancelHeartbeatTimer: effects.append(.cancelTimer(timer(1)))
    default: return false
    }
    return true
  }

  @inlinable
  func timer(_ number: UInt8) -> TimerID { TimerID(firstTimer + number) }

  @inlinable
  package mutating func sync<P: Program>(_ token: WriteToken, _ effects: inout Effects<P>) {
    effects.append(.sync(token, directory: namesFiles))
    namesFiles = false
  }
}

extension Raft {
  /// The same member of the group after a restart, which continues with what it finds on its disk.
  ///
  /// - Parameter restarts: how often it has started before.
  package func restarted(with disk: RecoveredRaft, restarts: UInt64) -> Raft {
    Raft(
      id: id, members: configuration.voters, rules: rules, state: disk.state, lacksCopy: disk.lacksCopy,
      snapshot: disk.snapshot, from: disk.first, entries: disk.entries, hasLeftoverRecords: disk.hasLeftoverRecords,
      lost: disk.lost, incarnations: restarts)
  }
}

extension Purpose {
  @usableFromInline package static let electionTimeout = Purpose(64, "election-timeout")
}
