import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios

/// Shrinks runs that chain many episodes, of which usually only one matters.
extension Shrinker {
  /// Removes the steps that never began, and then tries each episode alone, starting with the one that failed.
  mutating func isolateEpisode() {
    guard best.scenario.faults.contains(where: \.follows), let run = details else { return }
    let begun = run.episodes(before: run.failedAt ?? .never)
    guard let first = begun.first else { return }
    let alone = begun.reversed().flatMap { episode in
      // An early start gives a short finding. The original start keeps the amount of data in the cluster.
      [first.start, episode.start].distinct.map { run.scenario.running(episode.steps, from: $0) }
    }
    let suffixes = stride(from: 2, to: begun.count, by: 1).prefix(2).map { count in
      run.scenario.running(begun.suffix(count).flatMap(\.steps), from: begun[begun.count - count].start)
    }
    let whole = run.scenario.running(begun.flatMap(\.steps), from: first.start)
    _ = acceptFirst((begun.count > 1 ? alone + suffixes : []) + [whole], "episodes")
  }

  /// Ends the run soon after its last step, if it was planned for more episodes.
  mutating func trimEnd() {
    guard best.scenario.faults.contains(where: \.hasOpenStart), let run = details else { return }
    let ends = run.recording.faults.flatMap(\.occurrences).map { ($0.due ?? $0.from) - run.recording.readyAt }
    guard let last = ends.max() else { return }
    // With another seed or build, the events come later.
    let needed = last + max(last / 2, .seconds(1))
    let unused = Nanoseconds.seconds((best.scenario.healAt - .zero - needed).count / Nanoseconds.seconds(1).count)
    guard unused > .zero else { return }
    _ = acceptFirst([best.scenario.changed { $0.moveEnd(by: .zero - unused) }], "duration")
  }
}

extension RunResult {
  /// Returns the steps that began before `time`, grouped into episodes, with the time at which each episode began.
  fileprivate func episodes(before time: Instant) -> [(start: Instant, steps: [PlannedFault])] {
    var episodes: [(start: Instant, steps: [PlannedFault])] = []
    for (fault, record) in zip(scenario.faults, recording.faults) {
      guard let begin = record.occurrences.first?.from, begin <= time else { continue }
      if fault.startsEpisode || episodes.isEmpty {
        let milliseconds = (begin - recording.readyAt).count / Nanoseconds.milliseconds(1).count
        episodes.append((fault.follows ? .zero + .milliseconds(milliseconds) : fault.start, []))
      }
      episodes[episodes.count - 1].steps.append(fault)
    }
    return episodes
  }
}

extension Scenario {
  /// Returns the scenario with only `steps`, of which the first starts at a fixed time.
  fileprivate func running(_ steps: [PlannedFault], from start: Instant) -> Scenario {
    var faults = steps.map { $0.delayed(by: start - steps[0].start) }
    faults[0].follows = false
    if faults[0].trigger?.event == .cluster(.recovered) { faults[0].trigger = nil }
    return with(faults: faults)
  }

  /// Moves the end of the run and of its workload by `time`.
  package mutating func moveEnd(by time: Nanoseconds) {
    duration = duration + time
    healAt = healAt + time
    guard let old = workload else { return }
    workload?.stop = max(old.start + Nanoseconds(1), old.stop + time)
    workload?.finalReads = old.finalReads.map { $0 + time }
  }
}
