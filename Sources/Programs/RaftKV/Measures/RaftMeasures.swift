import FaultlineScenarios

extension RaftSettings {
  static let ownMeasures: [Scenario.Measure] = [
    .leaderChanges, .elections, .failoverTime, .leaderlessTime, .lostWrites, .electionTime, .electionTerms,
    .splitVote,
    .membershipChanges, .membershipChangesOpen, .leadershipTransfers, .snapshotsTaken, .snapshotsInstalled,
    .snapshotBytes,
    .snapshotBytesSaved,
  ]

  static let ownMarks: [Scenario.Mark] = [
    .electionWon, .leaderDeposed, .leaderCrashed, .splitVote, .logTruncated, .snapshotTaken, .snapshotInstalled,
    .membershipChanged, .leadershipTransferred, .repairFinished, .readDuringLeaderChange, .leaseExpired,
    .sessionExpired,
    .duplicateRequest, .versionRefused,
  ]
}

extension Scenario.Measure {
  package static let leaderChanges = Scenario.Measure(
    "leader_changes", .count, "The number of times a node became leader.")
  package static let elections = Scenario.Measure(
    "elections", .count, "The number of times a server became a candidate.")
  package static let failoverTime = Scenario.Measure(
    "failover_time", .duration,
    "The time from the loss of a serving leader until the next one committed its first entry. A leader that has not heard from a majority for more than two heartbeats counts as lost from its last contact, not from when it noticed. The time before the first leader does not count."
  )
  package static let leaderlessTime = Scenario.Measure(
    "leaderless_time", .duration, "The total time without a serving leader, up to the end of the run.")
  package static let lostWrites = Scenario.Measure(
    "lost_writes", .count, needsOperations: true,
    "The number of acknowledged writes that are missing from the log at the end of the run. A run "
      + "normally stops at the first invariant violation, so the number may be higher with `on_violation: "
      + "continue`."
  )
  package static let electionTime = Scenario.Measure(
    "election_time", .duration,
    "The duration of each election, including the first of the run. By default, it is measured from the "
      + "first candidacy until a leader is elected; `measures` can change this. Failed candidacies against "
      + "a serving leader are ignored."
  )
  package static let electionTerms = Scenario.Measure(
    "election_terms", .count,
    "The number of terms in which a server campaigned during an election, including the term of the new leader.")
  package static let splitVote = Scenario.Measure(
    "split_vote", .count,
    "Whether each election had a split vote: 1 if two or more servers campaigned in its first term and "
      + "none won that term, and 0 otherwise. The mean is the split vote probability."
  )
  package static let membershipChanges = Scenario.Measure(
    "membership_changes", .count, "The number of committed membership changes.")
  package static let membershipChangesOpen = Scenario.Measure(
    "membership_changes_open", .count, "The number of membership changes still in progress at the end of the run.")
  package static let leadershipTransfers = Scenario.Measure(
    "leadership_transfers", .count,
    "The number of leadership transfers in which the chosen successor was elected.")
  package static let snapshotsTaken = Scenario.Measure(
    "snapshots_taken", .count,
    "The number of snapshots that servers stored, whether created locally or received from a leader.")
  package static let snapshotsInstalled = Scenario.Measure(
    "snapshots_installed", .count, "The number of snapshots that followers received from a leader and installed.")
  package static let snapshotBytes = Scenario.Measure(
    "snapshot_bytes", .count, "The total size of the stored snapshots, in bytes.")
  package static let snapshotBytesSaved = Scenario.Measure(
    "snapshot_bytes_saved", .count, "The number of bytes saved by compressing snapshots.")
}

extension Scenario.Mark {
  package static let electionWon = Scenario.Mark("election_won", "A node became leader.")
  package static let leaderDeposed = Scenario.Mark("leader_deposed", "A leader became a follower.")
  package static let leaderCrashed = Scenario.Mark("leader_crashed", "A leader crashed.")
  package static let splitVote = Scenario.Mark(
    "split_vote", "Two or more servers campaigned in a term, and none was elected before the next term began.")
  package static let logTruncated = Scenario.Mark(
    "log_truncated", "A server removed log entries that its leader does not have.")
  package static let snapshotTaken = Scenario.Mark("snapshot_taken", "A server stored a snapshot.")
  package static let snapshotInstalled = Scenario.Mark(
    "snapshot_installed", "A follower installed the leader's snapshot.")
  package static let membershipChanged = Scenario.Mark("membership_changed", "A membership change was committed.")
  package static let leadershipTransferred = Scenario.Mark(
    "leadership_transferred", "A leadership transfer succeeded: the server that the leader had chosen was elected.")
  package static let repairFinished = Scenario.Mark(
    "repair_finished", "A server recovered the data that its disk had lost.")
  package static let readDuringLeaderChange = Scenario.Mark(
    "read_during_leader_change", needsOperations: true,
    "A `get` that was in flight during a leader change succeeded.")
  package static let leaseExpired = Scenario.Mark(
    "lease_expired", needsOperations: true, "A leader without a lease received a lease read.")
  package static let sessionExpired = Scenario.Mark(
    "session_expired", needsOperations: true, "A client learned that its session had expired.")
  package static let duplicateRequest = Scenario.Mark(
    "duplicate_request", needsOperations: true, "A request was committed a second time, and was not applied again.")
  package static let versionRefused = Scenario.Mark(
    "version_refused", "A server rejected a message in a wire version that it does not support.")
}
