import FaultlineEngine
import FaultlinePrimitives

/// Draws episodes from this grammar:
///
///     episode     = preparation* disruption reaction*
///     preparation = a fault under which the cluster keeps working, and which lasts into the disruption
///     disruption  = an outage, or an operator action
///     reaction    = wait for an event that the earlier steps provoke, then an outage, an action or a preparation
///
/// Each run favors a few random productions ("Swarm Testing", Groce et al., 2012), and waits are chosen by how often
/// their events occurred in earlier runs.
final class EpisodeComposer {
  /// What the steps so far have provoked.
  private struct Situation {
    var expectsElection = false
    var hasSeenElection = false
    var hasCrash = false
    var hasOutage = false
    var hasAction = false
    var hasReads = false
  }

  private enum Reaction: CaseIterable { case outage, action, preparation, repetition }

  private static let maxReactions = 6
  private static let maxInterruptions = 4

  private let schedule: ScheduleBuilder
  private let parts: EpisodeParts
  private var steps: [Step] = []
  private var situation = Situation()
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }
  /// The time that the cluster needs to react to an outage, such as the time of an election.
  var reactionTime: Nanoseconds { parts.reactionTime }

  init(_ schedule: ScheduleBuilder) {
    self.schedule = schedule
    parts = EpisodeParts(schedule)
  }

  /// Returns at least one step.
  ///
  /// - Parameter startsWithEvent: whether the first step may wait for an event.
  func compose(startsWithEvent: Bool = true) -> [Step] {
    steps = []
    situation = Situation()
    let isStorm = parts.hasLeader && draws.happens(.electionStorm)
    addDisruption(beforeStorm: isStorm)
    if isStorm {
      addElectionStorm()
    } else if draws.happens(.reactions) {
      addReactions(draws.logarithmic(1...Self.maxReactions))
    }
    limitOpenEnds()
    if !startsWithEvent, steps[0].trigger != nil { steps.insert(parts.prelude(), at: 0) }
    return steps
  }

  /// Returns steps of which the first waits for `trigger`.
  func compose(reactingTo trigger: FaultTrigger) -> [Step] {
    steps = []
    situation = Situation(expectsElection: parts.hasLeader, hasOutage: true)
    var wait = trigger
    wait.delay = parts.delayAfterEvent()
    wait.timeout = parts.patience
    add(parts.outage(of: draws.happens(.targetsEventNode) ? .state(.eventNode) : parts.target()), after: wait)
    addReactions(draws.below(3))
    limitOpenEnds()
    return steps
  }

  /// Gives a fixed length to each fault that would wait for more steps than the episode has.
  private func limitOpenEnds() {
    for (index, step) in steps.enumerated() {
      guard let end = step.endTrigger, end.event == .cluster(.nextStep), index + end.nth >= steps.count else {
        continue
      }
      steps[index].endTrigger = nil
      steps[index].length = min(step.length, draws.time(reactionTime, reactionTime * 3))
    }
  }

  // MARK: Disruption

  private func addDisruption(beforeStorm isStorm: Bool) {
    let isPrepared = draws.happens(isStorm ? .preparationBeforeStorm : .preparation)
    let count = isPrepared ? 1 + (draws.happens(.secondPreparation) ? 1 : 0) : 0
    let usesAction = !isStorm && parts.choosesAction(.actionDisrupts)
    var target = (isStorm ? point.leader : nil) ?? parts.target()
    var preparations = (0..<count).compactMap { _ in parts.preparation(for: target) }
    // The last preparation can name the node and the outage that would expose it.
    preparations.sort { ($0.victim == nil ? 0 : 1) < ($1.victim == nil ? 0 : 1) }
    target = preparations.last?.victim ?? target
    // A leader with these outages goes on to accept writes that it cannot commit, or does so again after a restart.
    let preferred = preparations.last?.outage ?? (isStorm ? [.isolation, .outgoingCut, .crash] : nil)
    var disruption = usesAction ? parts.actions() : parts.outage(of: target, preferring: preferred)
    if !isStorm, target == point.leader, draws.happens(preparations.last?.reads ?? .readsDuringOutage),
      let reads = parts.readBurst(during: disruption[0])
    {
      preparations.insert(reads, at: 0)
      situation.hasReads = true
    }
    let lead = preparations.map(\.lead).max() ?? .zero
    for preparation in preparations { add(preparation.steps(disruption[0], lead), after: nil) }
    // A preparation that ends with the disruption counts later steps from there.
    for index in steps.indices where steps[index].endTrigger?.event == .cluster(.nextStep) {
      let distance = steps.count - index
      steps[index].endTrigger?.nth += distance
    }
    disruption[0].pause = lead
    let waits =
      preparations.allSatisfy { $0.victim == nil } && !situation.hasReads && draws.happens(.disruptionWaits)
    add(disruption, after: waits ? chooseWait(among: parts.routineEvents) : nil)
    if !usesAction { addWork(during: disruption[0]) }
  }

  /// Sometimes gives a leader work that it cannot commit, because an outage has just partitioned it.
  private func addWork(during outage: Step) {
    guard situation.expectsElection, outage.action.kind == HuntKind.partition.name,
      outage.action.selectors.contains(where: parts.isSingleNode)
    else { return }
    if situation.hasReads {
      // A clock that jumps back extends a lease.
      if let jump = parts.clockJump(on: .state(.previousTarget)), draws.happens(.leaderClockJumps) {
        add([jump], after: nil)
      }
    } else if draws.happens(.burstDuringPartition), let burst = parts.burst(to: .state(.previousTarget)) {
      // The entries matter most if the others have compacted their logs by the time that the node returns.
      if parts.canObserve(.cluster(.snapshot)), draws.happens(.endsAtEvent),
        let position = steps.lastIndex(where: { $0.action == outage.action })
      {
        steps[position].endTrigger = FaultTrigger(.cluster(.snapshot), nth: draws.logarithmic(1...4))
        steps[position].length = parts.patience
      }
      add([burst], after: nil)
    } else if parts.choosesAction(.actionDuringPartition) {
      add(parts.actions(), after: nil)
    }
  }

  // MARK: Reactions

  private func addReactions(_ count: Int) {
    var earlier: (steps: [Step], wait: FaultTrigger?)?
    for _ in 0..<count {
      let weights: [Double] = [6, 2 * parts.actionFactor, 1, earlier == nil ? 0 : 6]
      let reaction = Reaction.allCases[draws.index(weighted: weights)]
      if reaction == .repetition, let earlier {
        add(earlier.steps, after: earlier.wait.map(parts.varied))
        continue
      }
      let wait = draws.happens(.reactionWaits) ? chooseWait(among: provokedEvents) : nil
      let target = target(after: wait)
      var added = reaction == .action ? parts.actions() : parts.outage(of: target)
      if reaction == .preparation, let preparation = parts.preparation(for: parts.target()) {
        let prepared = preparation.steps(added[0], preparation.lead)
        if prepared[0].trigger == nil { added = prepared }
      }
      if wait == nil, draws.happens(.reactionPauses) {
        added[0].pause = draws.time(reactionTime / 50, reactionTime * 2)
      }
      add(added, after: wait)
      // Without a wait, a repetition would begin at the same moment.
      if wait != nil || added[0].pause > .zero { earlier = (added, wait) }
    }
  }

  /// Interrupts the next few elections.
  private func addElectionStorm() {
    let motifs = (0..<draws.logarithmic(1...2)).compactMap { _ in parts.interruption() }
    guard !motifs.isEmpty else { return }
    let first = steps.lastIndex { $0.action.isOutage && $0.action.selectors.contains { $0 == point.leader } }
    add(motifs.compactMap(\.background).suffix(1), after: nil)
    // The first leader returns when its successor is struck, so that it can take part in the next election.
    if let first, steps[first].length >= reactionTime / 2 {
      steps[first].endTrigger = FaultTrigger(.cluster(.nextStep), nth: steps.count - first)
      steps[first].length = parts.patience
    }
    var last = motifs[0]
    for _ in 0..<draws.logarithmic(1...Self.maxInterruptions) {
      last = draws.one(of: motifs)
      addInterruption(last)
      if last.isImmediate { break }
    }
    if last.isHandover, draws.happens(.strikesAtCommit) { add([parts.lastHandover()], after: nil) }
  }

  private func addInterruption(_ interruption: Interruption) {
    var wait = parts.wait(for: interruption.event)
    if interruption.isImmediate { wait.nth = 1 }
    if interruption.isImmediate || draws.happens(.stormStrikesAtOnce) { wait.delay = .zero }
    let position = steps.count
    add(interruption.steps, after: wait)
    guard steps[position].endTrigger?.event == .cluster(.nextStep) else { return }
    addWork(during: steps[position])
    // The outage outlasts the work that was added to it.
    steps[position].endTrigger = FaultTrigger(.cluster(.nextStep), nth: steps.count - position)
  }

  private func target(after wait: FaultTrigger?) -> Selector {
    if wait != nil, draws.happens(.targetsEventNode) { return .state(.eventNode) }
    guard draws.happens(.targetsByHistory) else { return parts.target() }
    let hasOneTarget = steps.last?.action.selectors.contains(where: parts.isSingleNode) == true
    let candidates: [Selector] =
      (hasOneTarget ? [.state(.previousTarget)] : [])
      + (situation.hasSeenElection && parts.hasLeader ? [.state(.previousLeader)] : [])
    return candidates.isEmpty ? parts.target() : draws.one(of: candidates)
  }

  /// The events that the steps so far make likely, with their weights.
  private var provokedEvents: [(event: FaultTrigger.Event, weight: Double)] {
    let election: [(FaultTrigger.Event, Double)] = [
      (.cluster(.elected), 8), (.value(ValueName.term), 3), (.cluster(.steppedDown), 1),
    ]
    var events = parts.routineEvents + (situation.expectsElection ? election : [])
    if situation.hasSeenElection { events.append((.value(ValueName.commit), 3)) }
    if situation.hasCrash { events.append((.cluster(.restarted), 2)) }
    if situation.hasOutage { events.append((.cluster(.snapshotInstalled), 2)) }
    if situation.hasAction { events.append((.cluster(.membership), 4)) }
    return events
  }

  private func chooseWait(among events: [(event: FaultTrigger.Event, weight: Double)]) -> FaultTrigger? {
    let possible = events.filter { parts.canObserve($0.event) }
    guard !possible.isEmpty else { return nil }
    let weights = possible.map {
      $0.weight * schedule.knowledge.aims.promise(of: AimStatistics.aim($0.event, after: steps.last?.action))
    }
    // If the events have seldom occurred, a pause is the better wait.
    let choice = draws.index(weighted: weights + [0.25])
    return choice < possible.count ? parts.wait(for: possible[choice].event) : nil
  }

  private func add(_ added: [Step], after wait: FaultTrigger?) {
    var added = added
    if let wait { added[0].trigger = wait }
    steps += added
    if wait?.event == .cluster(.elected) { situation.hasSeenElection = true }
    for step in added {
      let isAction = point.action(matching: step.action) != nil
      let isOutage = step.action.isOutage
      let sparesLeader = step.action.selectors.contains { [parts.follower, .state(.furthestBehind)].contains($0) }
      if isAction { situation.hasAction = true }
      if isOutage { situation.hasOutage = true }
      if step.action.stopsProcesses { situation.hasCrash = true }
      if parts.hasLeader, isAction || isOutage && !sparesLeader { situation.expectsElection = true }
    }
  }
}
