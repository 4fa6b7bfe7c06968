import FaultlineEngine
import FaultlinePrimitives

/// Fills a run with a healing pattern, or with composed episodes, each of which starts when the cluster has recovered
/// from the previous one.
struct EpisodeChain {
  /// The length of a run's fault window in reaction times.
  private static let reactionTimesPerRun: Int64 = 30
  private static let maxSteps = 60

  let schedule: ScheduleBuilder
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }

  func generate() {
    let healing = point.healingPatterns
    if !healing.isEmpty, !point.canComposeEpisodes || draws.happens(.healingPattern) {
      return HealingFaults(schedule).add(draws.one(of: healing), isLong: false)
    }
    // The scheduler may have left out the kinds of outages, to avoid a known finding.
    guard point.canComposeEpisodes else { return RandomFaults(schedule: schedule).generate() }
    let composer = EpisodeComposer(schedule)
    let reactionTime = schedule.reactionTime
    schedule.stretchWindow(to: reactionTime * Self.reactionTimesPerRun)
    // Lost data shows only with many keys, and a late response needs a client that is still waiting.
    if draws.happens(.workloadChanges) { schedule.changeWorkload(except: .shortTimeout) }
    let end = schedule.window.upperBound
    let first = point.window.lowerBound + draws.time(point.span / 20, point.span / 5)
    var start = schedule.append(composer.compose(), at: first)
    // Episodes often end earlier than expected, and those that come too late cost nothing.
    while start < end + end / 2, schedule.faults.count < Self.maxSteps {
      var episode = composer.compose()
      episode[0].pause = draws.time(reactionTime / 20, reactionTime)
      let expected = min(start, end - Nanoseconds(1))
      let length = schedule.append(episode, at: expected, awaitsRecovery: true) - expected
      start = start + max(length, reactionTime)
    }
  }
}
