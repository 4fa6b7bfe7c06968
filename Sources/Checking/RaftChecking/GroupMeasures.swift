import FaultlinePrimitives
import FaultlineScenarios

extension Scenario.Measure {
  package static let leaderChanges = Scenario.Measure(
    "leader_changes", .count, "The number of times a node became leader.")
  package static let elections = Scenario.Measure(
    "elections", .count, "The number of times a server became a candidate.")
  package static let failoverTime = Scenario.Measure(
    "failover_time", .duration,
    "The time from the loss of a serving leader until the next one committed its first entry. A leader that has not heard from a majority for more than two heartbeats counts as lost from its last contact, not from when it noticed. The time before the first leader does not count."
  )
  package static let electionTime = Scenario.Measure(
    "election_time", .duration,
    "The duration of each election, including the first of the run. By default, it is measured from the "
      + "first candidacy until a leader is elected; `measures` can change this. Failed candidacies against "
      + "a serving leader are ignored."
  )
  package static let splitVote = Scenario.Measure(
    "split_vote", .count,
    "Whether each election had a split vote: 1 if two or more servers campaigned in its first term and "
      + "none won that term, and 0 otherwise. The mean is the split vote probability."
  )
  package static let membershipChanges = Scenario.Measure(
    "membership_changes", .count, "The number of committed membership changes.")
  package static let membershipChangesOpen = Scenario.Measure(
    "membership_changes_open", .count, "The number of membership changes still in progress at the end of the run.")
}

extension ElectionRecorder {
  /// Returns the election measures of a run whose last step was at `lastStep`.
  package func figures(until end: Instant, lastStep: Instant) -> [Figures] {
    let elections = meter.elections(at: lastStep)
    return [
      Figures(.leaderChanges, [Double(leaderChanges)]), Figures(.elections, [Double(candidacies)]),
      Figures(.electionTime, elections.map { Double($0.duration.count) }),
      Figures(.splitVote, elections.map { $0.isSplit ? 1 : 0 }),
      Figures(
        .failoverTime, leadership.failovers.map { Double($0.count) },
        unfinished: leadership.absence(at: end).map { [Double($0.count)] } ?? []),
    ]
  }
}

extension RaftSafety {
  package var figures: [Figures] {
    [
      Figures(.membershipChanges, [Double(membershipChanges)]),
      Figures(.membershipChangesOpen, [isMembershipChanging ? 1 : 0]),
    ]
  }
}
