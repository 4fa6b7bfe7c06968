import FaultlineExperiments
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

extension Shrinker {
  /// Replaces the scenario's faults by their individual occurrences, with the times and hosts of the run. After that,
  /// one occurrence can be removed without moving the others.
  ///
  /// The run can differ if a fault has waited for its target, because it began within the event that brought the target. So this is
  /// tried again when there are fewer faults.
  mutating func resolveFaults() {
    guard !hasResolvedFaults else { return }
    let resolved = best.withResolvedFaults
    hasResolvedFaults = resolved == best.scenario || take([resolved], "faults resolved") != nil
  }

  /// Lets the run begin shortly before its last faults. Without everything before them the random choices differ, so
  /// other seeds are tried too.
  mutating func beginLate() {
    let failure = Instant.zero + best.scenario.duration
    for kept in [1, 2, 3, 4, 6, 8] where kept < best.scenario.faults.count && goesOn {
      let last = best.scenario.faults.filter { $0.moment < failure }.suffix(kept)
      guard let first = last.first?.moment, first > .zero + .seconds(2) else { continue }
      let late = best.scenario.with(faults: Array(last)).beginning(at: first - .seconds(1))
      if take([late] + reseeded(late, 48), "the beginning") != nil { return }
    }
  }

  mutating func minimiseFaults() {
    // A failure mostly needs only one or two kinds of faults, whose occurrences are spread over the run.
    let all = best.scenario.faults
    let kinds = Set(all.map { $0.actions[0].kind }).sorted()
    if usesRealProcesses, kinds.count < all.count {
      _ = minimise(kinds, "kinds of faults") { scenario, kept in
        scenario.with(faults: all.filter { kept.contains($0.actions[0].kind) })
      }
    }
    _ = minimise(best.scenario.faults, "faults") { $0.with(faults: $1) }
    minimiseBranches()
  }

  /// Removes unnecessary branches of repeating faults that could not be resolved.
  private mutating func minimiseBranches() {
    for place in best.scenario.faults.indices {
      guard case .repeating(let nemesis) = best.scenario.faults[place].schedule, nemesis.branches.count > 1 else {
        continue
      }
      _ = minimise(nemesis.branches, "branches") { scenario, branches in
        var scenario = scenario
        var nemesis = nemesis
        guard !branches.isEmpty else { return scenario }
        nemesis.branches = branches
        scenario.faults[place].schedule = .repeating(nemesis)
        return scenario
      }
    }
  }

  /// Tries fewer hosts, shorter faults and round times.
  mutating func simplifyFaults() {
    for place in best.scenario.faults.indices where goesOn {
      guard case .once(let at, let until, let action) = best.scenario.faults[place].schedule else { continue }
      func change(_ schedule: PlannedFault.Schedule) -> (Scenario) -> Scenario {
        { scenario in
          var scenario = scenario
          scenario.faults[place].schedule = schedule
          return scenario.with(faults: scenario.faults)
        }
      }
      takeEach(action.smaller.map { change(.once(at: at, until: until, $0)) }, "hosts of a fault")
      guard case .once(let at, let until, let action) = best.scenario.faults[place].schedule, until > at else {
        continue
      }
      let length = until - at
      takeEach(
        [length / 8, length / 2].filter { $0.count > 1_000_000 }.map {
          change(.once(at: at, until: at + $0, action))
        },
        "a fault's length")
    }
    takeEach(
      [1_000_000_000, 100_000_000, 10_000_000, 1_000_000].map { unit in { $0.rounded(to: unit) } }, "round moments")
    takeEach([100_000_000, 10_000_000, 1_000_000].map { unit in { $0.ending(onMultipleOf: unit) } }, "a round end")
  }

  mutating func minimiseChoices() {
    _ = minimise(best.scenario.choices, "choices") { scenario, choices in
      var scenario = scenario
      scenario.choices = choices
      return scenario
    }
  }
}

extension RunResult {
  /// The scenario with each occurrence of a fault as a separate fault.
  package var withResolvedFaults: Scenario { scenario.with(faults: injections).withFaultsNumbered }

  /// Each occurrence of a fault in the run as a separate fault, ordered by time.
  fileprivate var injections: [PlannedFault] {
    let end = recording.readyAt + scenario.duration
    let delay = recording.readyAt - Instant.zero
    let injections = recording.faults.flatMap { fault in
      fault.occurrences.compactMap { occurrence -> PlannedFault? in
        guard let action = occurrence.action else { return nil }
        // The duration of an operator's action is its time limit, and not the time that it has taken.
        let last = action.fault is any Action ? occurrence.due : occurrence.until ?? occurrence.due
        let until = action.isInstant ? occurrence.from : min(last ?? end, end)
        let at = (occurrence.trigger?.since ?? occurrence.from) - delay
        let schedule = PlannedFault.Schedule.once(at: at, until: at + (until - occurrence.from), action)
        var injection = PlannedFault(id: 0, name: "", schedule: schedule, place: occurrence.trigger?.place)
        injection.place?.patience = nil
        // These faults make random choices besides their hosts, which must stay the same.
        if action.fault.makesChoices { injection.choiceKey = occurrence.choiceKey }
        return injection
      }
    }
    return injections.enumerated().sorted {
      ($0.element.moment, $0.offset) < ($1.element.moment, $1.offset)
    }.map(\.element)
  }
}

extension PlannedFault {
  fileprivate var moment: Instant {
    switch schedule {
    case .once(let at, _, _): at
    case .repeating(let nemesis): nemesis.from
    }
  }
}

extension Scenario {
  /// The scenario with these faults. They keep their ids, on which their random choices depend.
  package func with(faults: [PlannedFault]) -> Scenario {
    changed {
      $0.faults = faults
      $0.nameFaults()
    }
  }

  /// The scenario with the positions of its faults as their ids, which then need not be written.
  var withFaultsNumbered: Scenario {
    changed {
      for place in faults.indices { $0.faults[place].id = UInt32(place + 1) }
      $0.nameFaults()
    }
  }

  /// The scenario from `start` on, without anything that came before.
  fileprivate func beginning(at start: Instant) -> Scenario {
    let gone: Nanoseconds = start - Instant.zero
    func moved(_ time: Instant) -> Instant { max(Instant.zero, time - gone) }
    return changed {
      $0.duration = $0.duration - gone
      $0.healAt = moved($0.healAt)
      if let workload = $0.workload {
        $0.workload?.start = moved(workload.start)
        $0.workload?.stop = max(moved(workload.stop), moved(workload.start) + Nanoseconds(1))
        $0.workload?.only = nil
      }
      for place in $0.faults.indices {
        guard case .once(let at, let until, let action) = $0.faults[place].schedule else { continue }
        $0.faults[place].schedule = .once(at: moved(at), until: moved(until), action)
      }
      $0.nameFaults()
    }
  }

  /// The scenario with its duration rounded up to a multiple of `unit`, in nanoseconds.
  fileprivate func ending(onMultipleOf unit: Int64) -> Scenario {
    let end = Nanoseconds((duration.count + unit - 1) / unit * unit)
    return changed {
      if $0.healAt == .zero + duration { $0.healAt = .zero + end }
      if $0.workload?.stop == .zero + duration { $0.workload?.stop = .zero + end }
      $0.duration = end
    }
  }

  /// The scenario with the times and lengths of its faults rounded to multiples of `unit`, in nanoseconds.
  fileprivate func rounded(to unit: Int64) -> Scenario {
    var scenario = self
    func round(_ time: Instant) -> Instant { Instant(nanoseconds: (time.nanoseconds + unit / 2) / unit * unit) }
    for place in faults.indices {
      guard case .once(let at, let until, let action) = faults[place].schedule else { continue }
      let length = max((until - at).count / unit * unit, until > at ? unit : 0)
      scenario.faults[place].schedule = .once(
        at: round(at), until: min(round(at) + Nanoseconds(length), .zero + duration), action)
    }
    return scenario.with(faults: scenario.faults)
  }
}
