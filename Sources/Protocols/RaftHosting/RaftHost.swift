import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// Embeds a Raft server in a program. Holds the pending actions and the timer and file state, and converts timer
/// and storage actions into effects in the same way for all programs.
@usableFromInline package struct RaftHost: Sendable {
  /// The buffer to which Raft appends actions during a step. Empty between steps.
  @usableFromInline package var actions = Outbox<Action>()
  /// The first of three consecutive timer IDs: election, heartbeat and replication.
  @usableFromInline let firstTimer: UInt8
  /// The slot passed to `StepContext.choose` when drawing a random election timeout.
  @usableFromInline let slot: Int
  /// The most recently chosen election timeout.
  @usableFromInline var electionTimeout = Nanoseconds.zero
  @usableFromInline var replicationIsDue = false
  /// Whether files may have been created or replaced since the last sync, so that their directory must be synced too.
  @usableFromInline var needsDirectorySync = false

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

  /// Performs Raft's actions until it reaches one that the program must handle: a send, a sync, a read result, a
  /// state machine update or a role change.
  ///
  /// - Parameters:
  ///   - raft: the server. Not modified, but passed `inout` to avoid a copy.
  ///   - record: wraps a Raft record in the program's record type.
  /// - Returns: the action for the program, or nil if no actions remain.
  @inlinable @inline(__always)
  package mutating func next<P: Program>(
    _ raft: inout Raft, _ context: inout StepContext, _ effects: inout Effects<P>,
    record: (RaftRecord) -> P.Record
  ) -> Action? {
    while let action = actions.popFirst() {
      // Messages are the most frequent actions, and the switch would copy them.
      if case .send = action { return action }
      guard perform(action, &raft, &context, &effects, record: record) else { return action }
    }
    if raft.mustReplicate, !replicationIsDue {
      replicationIsDue = true
      // Fires after all other events of the same instant, so that everything that was proposed then is sent together.
      effects.append(.setTimer(timer(2), after: .zero))
    }
    return nil
  }

  /// Performs a timer or storage action. Returns false if the program must handle the action.
  // Not inlined: the compiler inlines `next`, which every step of a server calls, only while it is small.
  @inlinable @inline(never)
  mutating func perform<P: Program>(
    _ action: Action, _ raft: inout Raft, _ context: inout StepContext, _ effects: inout Effects<P>,
    record: (RaftRecord) -> P.Record
  ) -> Bool {
    switch action {
    case .save(let state):
      effects.append(.replace(RaftRecord.hardStateFile, with: record(.hardState(state))))
      effects.append(.replace(RaftRecord.hardStateCopyFile, with: record(.hardState(state))))
      needsDirectorySync = true
    case .append(let first, let count):
      // The file may be new.
      if first == raft.log.base + 1 { needsDirectorySync = true }
      for index in first..<(first + LogIndex(count)) {
        effects.append(.append(record(.entry(raft.log[index])), to: RaftRecord.logFile))
      }
    case .truncate(let last): effects.append(.truncate(RaftRecord.logFile, keeping: Int(last)))
    case .discard(let last): effects.append(.discard(RaftRecord.logFile, before: Int(last)))
    case .saveSnapshot(let snapshot):
      effects.append(.replace(RaftRecord.snapshotFile, with: record(.snapshot(snapshot))))
      needsDirectorySync = true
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
    effects.append(.sync(token, directory: needsDirectorySync))
    needsDirectorySync = false
  }
}

extension Raft {
  /// Returns this server after a restart, initialized from the state recovered from its disk.
  ///
  /// - Parameter restarts: the number of times the server started before.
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
