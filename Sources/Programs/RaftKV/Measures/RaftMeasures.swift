import FaultlineRaftChecking
import FaultlineScenarios

extension RaftSettings {
  static let ownMeasures: [Scenario.Measure] = [
    .leaderChanges, .elections, .failoverTime, .lostWrites, .electionTime, .splitVote,
    .membershipChanges, .membershipChangesOpen, .leadershipTransfers, .snapshotsTaken, .snapshotsInstalled,
    .snapshotBytes,
    .snapshotBytesSaved,
  ]

  static let ownMarks: [Scenario.Mark] = [
    .electionWon, .leaderDeposed, .leaderCrashed, .splitVote, .logTruncated, .snapshotTaken, .snapshotInstalled,
    .membershipChanged, .leadershipTransferred, .repairFinished, .readDuringLeaderChange, .leaseExpired,
    .sessionExpired, .duplicateRequest, .versionRefused,
  ]
}

extension Scenario.Measure {
  package static let lostWrites = Scenario.Measure(
    "lost_writes", .count, needsOperations: true,
    "The number of acknowledged writes that are missing from the log at the end of the run. A run "
      + "normally stops at the first invariant violation, so the number may be higher with `on_violation: "
      + "continue`."
  )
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
