import FaultlineEngine
import FaultlinePrimitives

/// Fills a run with composed episodes, each of which starts when the cluster has recovered from the previous one.
///
/// Starting, settling and verifying a real cluster costs as much as several episodes, so its runs are made longer.
struct EpisodeChain {
  /// The length of a run's fault window in reaction times, and its limit in multiples of the scenario's window.
  private static let reactionTimesPerRun: Int64 = 30
  private static let maxStretch: Int64 = 4
  private static let maxSteps = 60

  let schedule: ScheduleBuilder
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }

  func generate() {
    let composer = EpisodeComposer(schedule)
    let wanted = min(composer.reactionTime * Self.reactionTimesPerRun, point.span * Self.maxStretch)
    let stretches = point.canStretchRuns && draws.happens(.longerRun)
    endSteps(at: point.window.lowerBound + (stretches ? max(point.span, wanted) : point.span))
    // Lost data shows only with many keys, and a late response needs a client that is still waiting.
    if draws.happens(.episodesChangeWorkload) { schedule.changeWorkload(except: .shortTimeout) }
    let start = point.window.lowerBound + draws.time(point.span / 20, point.span / 5)
    fill(from: schedule.append(composer.compose(), at: start), composer)
  }

  /// Adds the reactions to an event that an earlier run has shown at a known time, and then further episodes.
  func react(to trigger: FaultTrigger, at time: Nanoseconds) {
    let composer = EpisodeComposer(schedule)
    let limit = point.window.lowerBound + point.span * (point.canStretchRuns ? Self.maxStretch + 1 : 1)
    endSteps(at: min(limit, time + composer.reactionTime * Self.reactionTimesPerRun / 2))
    let since = max(.zero, time - .milliseconds(1)).rounded(downTo: .milliseconds(1))
    let count = schedule.faults.count
    let end = schedule.append(composer.compose(reactingTo: trigger), at: since)
    if schedule.faults.count > count { fill(from: end, composer) }
  }

  private func endSteps(at time: Nanoseconds) {
    schedule.trial.setup.stepsEnd = time.rounded(downTo: time > .seconds(1) ? .milliseconds(1) : Nanoseconds(1))
  }

  private func fill(from first: Nanoseconds, _ composer: EpisodeComposer) {
    let end = schedule.window.upperBound
    var start = first
    // Episodes often end earlier than expected, and those that come too late cost nothing.
    while start < end + end / 2, schedule.faults.count < Self.maxSteps {
      var episode = composer.compose(startsWithEvent: false)
      episode[0].pause = draws.time(composer.reactionTime / 20, composer.reactionTime)
      let expected = min(start, end - Nanoseconds(1))
      let length = schedule.append(episode, at: expected, awaitsRecovery: true) - expected
      start = start + max(length, composer.reactionTime)
    }
  }
}
