/// Defines when an election begins and ends, for `election_time` and `split_vote`.
package struct ElectionMeasure: Hashable, Sendable {
  package enum From: String, Sendable, CaseIterable {
    /// The election starts when the first server campaigns or requests pre-votes.
    case candidacy
    /// An election is timed from the moment the group has no leader: when the run begins, the leader stops or
    /// steps down, or another server campaigns.
    case loss
  }

  package enum Until: String, Sendable, CaseIterable {
    /// The election ends when a leader is elected.
    case elected
    /// The election ends when all running servers have heard from the new leader.
    case heard
    /// The election ends when a stable leader is elected. A leader is stable if it keeps its leadership for more
    /// than `heartbeats` heartbeat intervals.
    case stable
  }

  package var from = From.candidacy
  package var until = Until.elected
  package var heartbeats: UInt64 = 16

  package init() {}
}
