import FaultlineEngine
import FaultlinePrimitives

/// Generates schedules from nothing: episodes, a healing pattern, or random faults.
struct RandomFaults {
  let schedule: ScheduleBuilder
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }

  func generate() {
    let healing = point.healingPatterns
    if !healing.isEmpty, draws.happens(point.group?.loop == nil ? .healingPattern : .healingPatternWithLoop) {
      return HealingFaults(schedule).add(draws.one(of: healing), isLong: false)
    }
    let openings = point.openings
    if !openings.isEmpty, draws.happens(episodeChance) {
      guard
        !point.canComposeEpisodes
          || draws.happens(schedule.hasLeader ? .opening : .openingWithoutLeader)
      else { return EpisodeChain(schedule: schedule).generate() }
      let opening = openings[draws.index(weighted: openings.map { $0.weight(at: point) })]
      let isLong =
        point.isReal && draws.happens(schedule.timeout == nil ? .longOpening : .longOpeningDespiteTimeout)
      return OpeningSteps(schedule: schedule).repeatEpisode(opening, isLong: isLong)
    }
    fill(schedule.window)
    crashInFirstStart()
    addLongOutage()
    if draws.happens(.workloadChanges) { schedule.changeWorkload() }
  }

  private var episodeChance: Chance {
    guard point.isReal || point.plan.targetsMinority else { return .episodesInDenseHunt }
    return schedule.hasLeader ? .episodes : .episodesWithoutLeader
  }

  /// Adds random faults within `period`. Their number is roughly the length of the period divided by the time scale.
  func fill(_ period: Range<Nanoseconds>) {
    guard !schedule.sources.isEmpty else { return }
    let fitting = Int((period.upperBound - period.lowerBound).count / schedule.timeScale.count)
    let count = draws.logarithmic(max(2, fitting / 2)...max(2, fitting * 3))
    for _ in 0..<count where schedule.hasRoom { addFault(within: period) }
  }

  private func addFault(within period: Range<Nanoseconds>) {
    let source = draws.one(of: schedule.sources)
    let others = schedule.faults.filter { $0.ends >= period.lowerBound }
    let other = !others.isEmpty && draws.happens(.followsOtherFault) ? draws.one(of: others) : nil
    guard let other, case let near = time(near: other), period.contains(near) else {
      return schedule.add(source, on: schedule.drawSubject(), at: schedule.drawTime(within: period))
    }
    let subject = draws.happens(.sameTarget) ? other.subject(among: schedule.victims) : nil
    schedule.add(source, on: subject ?? schedule.drawSubject(), at: near, like: other)
  }

  /// Returns a start time that is likely to interact with `other`: simultaneous, or shortly after its start or end.
  private func time(near other: ScheduledFault) -> Nanoseconds {
    let scale = schedule.timeScale
    let afterEnd = other.ends + draws.time(scale / 200, scale)
    return draws.one(of: [other.begins, other.begins + draws.time(scale / 16, scale), afterEnd, afterEnd])
  }

  /// Occasionally lets a dependency stay away until its callers may have given up.
  private func addLongOutage() {
    let source = schedule.faultSource
    let outages = source.targets.flatMap { target in
      point.kinds.flatMap { source.experiments(of: $0.type, on: target, lasting: schedule.timeScale) }
    }.filter { $0.course == .long }
    guard !outages.isEmpty, point.plan.longestOutage > .zero, draws.happens(.longOutage) else { return }
    let start = schedule.drawTime(within: schedule.window)
    for action in draws.one(of: outages).actions {
      schedule.trial.add(action, at: start, for: point.plan.longestOutage)
    }
  }

  /// Occasionally adds a crash during a node's first startup, because programs often use separate code to create
  /// their initial files. If the scenario has a `ready` check, the crash occurs after startup instead.
  private func crashInFirstStart() {
    let kinds = point.kinds.filter { $0 == .crash || $0 == .power }
    guard point.isReal, !kinds.isEmpty, draws.happens(.crashInFirstStart) else { return }
    let node = draws.one(of: schedule.victims)
    let trigger = FaultTrigger(
      .after([draws.one(of: [.write, .sync, .rename])]), on: [node], nth: draws.logarithmic(1...8))
    schedule.append(
      .outage(draws.one(of: kinds), of: .hosts([node])), at: .zero, for: schedule.span / 200, when: (trigger, .zero)
    )
  }
}
