import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios

extension Shrinker {
  /// Replaces the scenario's faults with their individual occurrences, using the times and hosts recorded in the
  /// failing run. Each occurrence can then be removed without moving the others.
  ///
  /// The new scenario may behave differently if a fault had to wait for its target, such as a leader, because the
  /// fault then started in the middle of an event. In that case, this step is retried when fewer faults remain.
  mutating func resolveFaults() {
    guard !hasResolvedFaults, let resolved = details?.withResolvedFaults else { return }
    hasResolvedFaults = resolved == best.scenario || acceptFirst([resolved], "faults resolved") != nil
  }

  /// Keeps only the last few faults, and starts them early. That changes all random choices, so it tries other seeds.
  mutating func trimStart() {
    for kept in [1, 2, 3, 4, 6, 8] where kept < best.scenario.faults.count && shouldContinue {
      let last = best.scenario.faults.filter { $0.start < .zero + best.scenario.duration }.suffix(kept)
      guard let first = last.first?.start, first > .zero + .seconds(2) else { continue }
      let moved = best.scenario.with(faults: last, earlierBy: first - .zero - .seconds(1))
      if acceptFirst([moved] + reseeded(moved, 48), "start time") != nil { return }
    }
  }

  mutating func minimizeFaults() {
    halveLongSchedule()
    _ = minimize(best.scenario.faults, "faults") { $0.with(faults: $1) }
    minimizeBranches()
  }

  /// Keeps only the later or the earlier half of a long schedule, for as long as that fails. The later half starts where
  /// the schedule did, so that this run and all following ones are shorter.
  private mutating func halveLongSchedule() {
    while best.scenario.faults.count > Self.maxShortSchedule, !best.scenario.faults.contains(where: \.follows) {
      let scenario = best.scenario
      let early = scenario.faults.prefix(scenario.faults.count / 2)
      let late = scenario.faults.dropFirst(early.count)
      let moved = scenario.with(faults: late, earlierBy: late[late.startIndex].start - early[0].start)
      let halves = [moved, scenario.with(faults: Array(late)), scenario.with(faults: Array(early))]
      // Moving the faults changes all random choices anyway.
      guard acceptFirst(halves + reseeded(moved, otherSeeds), "halves") != nil else { return }
    }
  }

  /// The number of faults up to which removing single chunks is affordable.
  static let maxShortSchedule = 8

  /// Removes unnecessary actions from repeating faults that could not be split into individual faults.
  private mutating func minimizeBranches() {
    for index in best.scenario.faults.indices {
      guard case .repeating(let nemesis) = best.scenario.faults[index].schedule, nemesis.branches.count > 1 else {
        continue
      }
      _ = minimize(nemesis.branches, "branches") { scenario, branches in
        guard !branches.isEmpty else { return scenario }
        var nemesis = nemesis
        nemesis.branches = branches
        return scenario.changed { $0.faults[index].schedule = .repeating(nemesis) }
      }
    }
  }

  /// Tries to simplify each fault by targeting fewer hosts, shortening its duration and rounding its times.
  mutating func simplifyFaults() {
    for index in best.scenario.faults.indices where shouldContinue {
      simplifyAction(ofFault: index)
      guard case .once(let at, let until, let action) = best.scenario.faults[index].schedule else { continue }
      let lengths = [(until - at) / 8, (until - at) / 2].filter { $0 > .milliseconds(1) }
      tryEach(
        lengths.map { length in { $0.with(fault: index, .once(at: at, until: at + length, action)) } },
        "fault durations")
    }
    tryEach(Self.roundUnits.map { unit in { $0.rounded(to: unit) } }, "fault times")
    tryEach(Self.roundUnits.dropFirst().map { unit in { $0.ending(onMultipleOf: unit) } }, "end time")
  }

  /// The units to which times are rounded, in nanoseconds.
  static let roundUnits: [Int64] = [1_000_000_000, 100_000_000, 10_000_000, 1_000_000]

  /// Tries fewer targets, and then the simpler versions that the kind of fault offers.
  mutating func simplifyAction(ofFault index: Int) {
    while case .once(let at, let until, let action) = best.scenario.faults[index].schedule {
      let candidates = (action.smaller + action.simplified).map {
        best.scenario.with(fault: index, .once(at: at, until: until, $0))
      }
      guard acceptFirst(candidates, "fault parameters") != nil else { return }
    }
  }

  mutating func minimizeChoices() {
    _ = minimize(best.scenario.choices, "choices") { scenario, choices in
      scenario.changed { $0.choices = choices }
    }
  }
}

extension RunResult {
  /// A copy of the scenario that lists the faults actually injected in this run, with a separate one-time fault for
  /// each occurrence.
  package var withResolvedFaults: Scenario { scenario.with(faults: injections).withFaultsNumbered }

  /// The faults that were injected in this run, ordered by time. Each occurrence of a repeating fault becomes a
  /// separate one-time fault.
  fileprivate var injections: [PlannedFault] {
    let end = recording.readyAt + scenario.duration
    let delay = recording.readyAt - Instant.zero
    let injections = recording.faults.flatMap { fault in
      fault.occurrences.compactMap { occurrence -> PlannedFault? in
        guard let action = occurrence.action else { return nil }
        // The duration of an operator action is its timeout, not its elapsed time.
        let last = action.fault is any Action ? occurrence.due : occurrence.until ?? occurrence.due
        let until = action.isInstant ? occurrence.from : min(last ?? end, end)
        let at = (occurrence.trigger?.since ?? occurrence.from) - delay
        let schedule = PlannedFault.Schedule.once(at: at, until: at + (until - occurrence.from), action)
        var injection = PlannedFault(id: 0, name: "", schedule: schedule, trigger: occurrence.trigger?.definition)
        injection.trigger?.timeout = nil
        // These faults make random choices besides their hosts, which must stay the same.
        if action.fault.makesChoices { injection.choiceKey = occurrence.choiceKey }
        return injection
      }
    }
    return injections.enumerated().sorted {
      ($0.element.start, $0.offset) < ($1.element.start, $1.offset)
    }.map(\.element)
  }
}

extension Scenario {
  /// Returns the scenario with its faults replaced by `faults`. Fault IDs are preserved, because random choices
  /// depend on them.
  package func with(faults: [PlannedFault]) -> Scenario {
    changed {
      $0.faults = faults.relinked
      $0.nameFaults()
    }
  }

  func with(fault index: Int, _ schedule: PlannedFault.Schedule) -> Scenario {
    var faults = faults
    faults[index].schedule = schedule
    return with(faults: faults)
  }

  /// A copy of the scenario in which each fault's ID is its position in the list. These are the default IDs, so the
  /// YAML can omit them.
  var withFaultsNumbered: Scenario {
    changed {
      for index in faults.indices { $0.faults[index].id = UInt32(index + 1) }
      $0.nameFaults()
    }
  }

  /// Returns the scenario with these faults, and moves them and its end by whole milliseconds.
  fileprivate func with(faults: ArraySlice<PlannedFault>, earlierBy time: Nanoseconds) -> Scenario {
    let delay = .zero - time.rounded(downTo: .milliseconds(1))
    return with(faults: faults.map { $0.delayed(by: delay) }).changed { $0.moveEnd(by: delay) }
  }

  /// Returns a copy of the scenario with its duration rounded up to a multiple of `unit` nanoseconds.
  func ending(onMultipleOf unit: Int64) -> Scenario {
    let end = Nanoseconds((duration.count + unit - 1) / unit * unit)
    return changed {
      if $0.healAt == .zero + duration { $0.healAt = .zero + end }
      if $0.workload?.stop == .zero + duration { $0.workload?.stop = .zero + end }
      $0.duration = end
    }
  }

  /// The scenario with the times and lengths of its faults rounded to multiples of `unit`, in nanoseconds.
  func rounded(to unit: Int64, except keepsLength: (FaultAction) -> Bool = { _ in false }) -> Scenario {
    var scenario = self
    func round(_ time: Instant) -> Instant { Instant(nanoseconds: (time.nanoseconds + unit / 2) / unit * unit) }
    for index in faults.indices {
      guard case .once(let at, let until, let action) = faults[index].schedule else { continue }
      let exact = (until - at).count
      let length = keepsLength(action) ? exact : max(exact / unit * unit, exact > 0 ? unit : 0)
      scenario.faults[index].schedule = .once(
        at: round(at), until: min(round(at) + Nanoseconds(length), .zero + duration), action)
    }
    return scenario.with(faults: scenario.faults)
  }
}

// MARK: - Episodes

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

  /// Ends the run soon after its last fault. Candidates that do not fail would otherwise run for the planned time.
  mutating func trimEnd() {
    guard let run = details else { return }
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
