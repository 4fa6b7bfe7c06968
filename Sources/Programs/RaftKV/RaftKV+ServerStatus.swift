import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking

/// The state of a server that checkers read.
extension RaftKV {
  /// The server's vote in its current term.
  package var vote: NodeID? { boxedServer?.value.raft.state.vote }

  /// The fingerprint of the last entry in memory.
  package var lastEntry: UInt64? { boxedServer?.value.raft.log.lastFingerprint }

  /// The number of duplicate requests in the log that were not applied again.
  package var duplicateRequests: UInt64 { boxedServer?.value.store.duplicates ?? 0 }

  /// The number of lease reads that arrived while the server was the leader without a lease, in this incarnation.
  package var lapsedLeases: UInt64 { boxedServer?.value.lapsedLeases ?? 0 }

  /// When this leader last heard from a majority, on its own clock. Nil if this server is not the leader.
  package var majorityHeardAt: Instant? { boxedServer?.value.raft.majorityHeardAt }

  /// The minimum election timeout. With leader stickiness a server rejects candidates for this long after it heard from
  /// a leader.
  package var minElectionTimeout: Nanoseconds? { boxedServer?.value.raft.rules.timing.minElectionTimeout }

  /// Whether leader stickiness is enabled, so that a server that recently heard from a leader votes only in
  /// leadership transfers.
  package var hasLeaderStickiness: Bool { boxedServer?.value.raft.rules.leaderStickiness ?? false }

  /// A fingerprint of the store's content.
  package var fingerprint: UInt64 { boxedServer?.value.fingerprint ?? 0 }
}

extension KVServer {
  /// Runs a step and updates `serverStatus` with the server's new state.
  mutating func step(
    _ input: Input<RaftKV>, context: inout StepContext, effects: inout Effects<RaftKV>,
    showing serverStatus: inout ServerStatus
  ) {
    step(input, context: &context, effects: &effects)
    serverStatus.role = raft.role
    serverStatus.term = raft.state.term
    serverStatus.commit = raft.commit
    serverStatus.applied = applied
    serverStatus.lastIndex = raft.log.lastIndex
    serverStatus.isImpaired = raft.state.lost != .nothing
    // A spare has no cycles, so it checks in every step whether it has joined.
    guard isHealingStep || serverStatus.isSpare, let role = healing?.value.role(raft) else { return }
    serverStatus.membershipTag = 1 << RaftKV.bit(ofMember: role)
    serverStatus.isSpare = role == .spare && raft.role != .leader
  }
}
