import FaultlineEngine
import FaultlinePrimitives

/// Draws episodes from this grammar:
///
///     episode      = preparation* disruption interruption*
///     preparation  = a fault under which the cluster keeps working, and which lasts into the disruption
///     disruption   = an outage, or an operator action
///     interruption = wait for a step of the election that follows, and disturb it
///
/// Each run favors a few random productions ("Swarm Testing", Groce et al., 2012).
final class EpisodeComposer {
  private static let maxInterruptions = 4

  private let schedule: ScheduleBuilder
  private let parts: EpisodeParts
  private var steps: [Step] = []
  /// Whether the episode has a burst of reads.
  private var hasReads = false
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }
  private var reactionTime: Nanoseconds { schedule.reactionTime }

  init(_ schedule: ScheduleBuilder) {
    self.schedule = schedule
    parts = EpisodeParts(schedule)
  }

  /// Returns at least one step. The first waits for no event.
  func compose() -> [Step] {
    steps = []
    hasReads = false
    let isStorm = parts.hasLeader && draws.happens(.electionStorm)
    addDisruption(beforeStorm: isStorm)
    if isStorm { addElectionStorm() }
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
      hasReads = true
    }
    let lead = preparations.map(\.lead).max() ?? .zero
    for preparation in preparations { steps += preparation.steps(disruption[0], lead) }
    disruption[0].pause = lead
    steps += disruption
    if !usesAction { addWork(during: disruption[0]) }
  }

  /// Sometimes gives a leader work that it cannot commit, because an outage has just partitioned it.
  private func addWork(during outage: Step) {
    let targets = outage.action.selectors
    let sparesLeader = targets.contains { [parts.follower, .state(.furthestBehind)].contains($0) }
    guard parts.hasLeader, !sparesLeader, outage.action.kind == HuntKind.partition.name,
      targets.contains(where: parts.isSingleNode)
    else { return }
    // A clock that jumps back extends a lease.
    if let jump = parts.clockJump(on: .state(.previousTarget)), draws.happens(.leaderClockJumps) { steps += [jump] }
    guard !hasReads else { return }
    if draws.happens(.burstDuringPartition), let burst = parts.burst(to: .state(.previousTarget)) {
      // The entries matter most if the others have compacted their logs by the time that the node returns.
      if parts.canObserve(.cluster(.snapshot)), draws.happens(.endsAtEvent),
        let position = steps.lastIndex(where: { $0.action == outage.action })
      {
        steps[position].endTrigger = FaultTrigger(.cluster(.snapshot), nth: draws.logarithmic(1...4))
        steps[position].length = parts.patience
      }
      steps += [burst]
    } else if parts.choosesAction(.actionDuringPartition) {
      steps += parts.actions()
    }
  }

  // MARK: Interruptions

  /// Interrupts the next few elections.
  private func addElectionStorm() {
    let motifs = (0..<draws.logarithmic(1...2)).compactMap { _ in parts.interruption() }
    guard !motifs.isEmpty else { return }
    let first = steps.lastIndex { $0.action.isOutage && $0.action.selectors.contains { $0 == point.leader } }
    steps += motifs.compactMap(\.background).suffix(1)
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
    if last.isHandover, draws.happens(.strikesAtCommit) { steps += [parts.lastHandover()] }
  }

  private func addInterruption(_ interruption: Interruption) {
    var wait = parts.wait(for: interruption.event)
    if interruption.isImmediate { wait.nth = 1 }
    if interruption.isImmediate || draws.happens(.stormStrikesAtOnce) { wait.delay = .zero }
    let position = steps.count
    steps += interruption.steps
    steps[position].trigger = wait
    guard steps[position].endTrigger?.event == .cluster(.nextStep) else { return }
    addWork(during: steps[position])
    // The outage outlasts the work that was added to it.
    steps[position].endTrigger = FaultTrigger(.cluster(.nextStep), nth: steps.count - position)
  }
}
