import FaultlineEngine
import FaultlinePrimitives

/// Draws the targets, waits, outages and actions of one run's episodes.
struct EpisodeParts {
  /// A way to take nodes out of the cluster.
  enum Outage: CaseIterable {
    case isolation, heldMessages, outgoingCut, incomingCut, pause, crash, power
    /// A fault of any enabled kind, with the parameters that the kind chooses.
    case other

    fileprivate var weight: Double {
      switch self {
      case .isolation: 5
      case .heldMessages, .power: 2.5
      case .pause, .crash: 2
      case .outgoingCut, .other: 1.5
      case .incomingCut: 1
      }
    }

    fileprivate var kind: HuntKind? {
      switch self {
      case .isolation, .heldMessages, .outgoingCut, .incomingCut: .partition
      case .pause: .pause
      case .crash: .crash
      case .power: .power
      case .other: nil
      }
    }
  }

  /// The factors by which a run scales each weight, so that runs differ in what they try.
  private static let swarmFactors = [0.1, 1, 1, 3]
  private static let actionFactors = [0, 0, 0, 1, 1, 2.5]
  private static let maxActionRepetitions = 8

  let schedule: ScheduleBuilder
  private let outageWeights: [Double]
  let preparationFactors: [Double]
  /// The factor for all chances of an action. Actions can leave a smaller cluster behind, so many runs have none.
  let actionFactor: Double
  var reactionTime: Nanoseconds { schedule.reactionTime }
  var draws: Draws { schedule.draws }
  var point: HuntPoint { schedule.point }

  init(_ schedule: ScheduleBuilder) {
    self.schedule = schedule
    let point = schedule.point
    outageWeights = Outage.allCases.map { outage in
      let isPossible = outage.kind.map(point.outageKinds.contains)
      return isPossible == false ? 0 : outage.weight * schedule.draws.one(of: Self.swarmFactors)
    }
    actionFactor = point.plan.actions.isEmpty ? 0 : schedule.draws.one(of: Self.actionFactors)
    preparationFactors = Preparation.Kind.allCases.map { _ in schedule.draws.one(of: Self.swarmFactors) }
  }

  /// How long a step waits for its event, and how long a fault lasts if its end event does not occur.
  var patience: Nanoseconds { draws.time(reactionTime * 4, reactionTime * 5) }

  func choosesAction(_ chance: Chance) -> Bool {
    draws.happens(withProbability: chance.probability * actionFactor)
  }

  // MARK: Targets

  var hasLeader: Bool { schedule.hasLeader }
  var follower: Selector? { hasLeader ? point.roles.dropFirst().first : nil }
  var followers: Selector? {
    if case .tagged(let tag) = follower, point.hasFollowers { .allTagged(tag) } else { nil }
  }

  func isSingleNode(_ selector: Selector) -> Bool {
    switch selector {
    case .tagged, .state: true
    case .hosts(let hosts): hosts.count == 1 && schedule.victims.contains(hosts[0])
    default: false
    }
  }

  func target() -> Selector {
    let knowsLogs = hasLeader && ValueName.logPositions.contains(where: schedule.knowledge.valueNames.contains)
    let isFree = !point.space.hasExemptNodes && schedule.victims.count > 2
    let candidates: [(selector: Selector?, weight: Double)] = [
      (hasLeader ? point.leader : nil, 12), (follower, 2), (followers, 1),
      (schedule.drawVictim(), hasLeader ? 1 : 10),
      (knowsLogs ? .state(.furthestBehind) : nil, 0.5), (knowsLogs ? .state(.furthestAhead) : nil, 0.5),
      (isFree ? .majority : nil, 1), (isFree ? .all : nil, 1),
    ]
    let possible = candidates.compactMap { candidate in candidate.selector.map { ($0, candidate.weight) } }
    return possible[draws.index(weighted: possible.map(\.1))].0
  }

  // MARK: Waits

  func canObserve(_ event: FaultTrigger.Event) -> Bool {
    let reported = schedule.knowledge.valueNames
    return switch event {
    case .cluster(.snapshot): reported.contains(ValueName.snapshot) || reported.contains(ValueName.installs)
    case .cluster(.elected): hasLeader
    case .value(let name): reported.contains(name)
    default: true
    }
  }

  func wait(for event: FaultTrigger.Event) -> FaultTrigger {
    var trigger = FaultTrigger(event, on: point.space.hasExemptNodes ? schedule.victims.sorted() : [])
    // The first change of the term is on a candidate, and the following ones are on its voters.
    if event == .value(ValueName.term) { trigger.nth = draws.logarithmic(1...3) }
    trigger.timeout = patience
    trigger.delay = delayAfterEvent()
    return trigger
  }

  /// Returns no delay, or one between a fraction of a round trip and half of an election.
  private func delayAfterEvent() -> Nanoseconds {
    draws.happens(.strikesAtOnce)
      ? .zero : draws.time(min(.microseconds(300), reactionTime / 100), reactionTime / 2)
  }

  // MARK: Outages

  /// Returns an outage, followed by the steps that help to expose its effect.
  func outage(of target: Selector, preferring preferred: [Outage]? = nil) -> [Step] {
    var weights = outageWeights
    for (index, outage) in Outage.allCases.enumerated() {
      if target == .all, outage.kind == .partition || outage == .other { weights[index] = 0 }
      if preferred?.contains(outage) == false { weights[index] /= 50 }
    }
    guard weights.contains(where: { $0 > 0 }) else { return anyFault(on: schedule.drawVictim()) }
    let outage = Outage.allCases[draws.index(weighted: weights)]
    let action: FaultAction
    switch outage {
    case .isolation, .heldMessages: action = .partition(.isolate(target), hold: outage == .heldMessages)
    case .outgoingCut: action = .partition(.oneWay(from: target, to: .others), hold: draws.happens(.partitionHolds))
    case .incomingCut: action = .partition(.oneWay(from: .others, to: target), hold: draws.happens(.partitionHolds))
    case .pause: action = .pause(target)
    case .crash: action = .crash(target)
    case .power: action = .power(target, keeping: point.isReal && preferred != nil ? .nothing : nil)
    case .other: return anyFault(on: target)
    }
    let step = timed(action, on: target)
    return [step] + (action.stopsProcesses ? hiddenWitness(of: target) : [])
  }

  /// Chooses when an outage ends.
  private func timed(_ action: FaultAction, on target: Selector) -> Step {
    let isCrash = action.stopsProcesses
    if isCrash && (!isSingleNode(target) || draws.happens(.shortCrash)) {
      return Step(action, for: draws.time(reactionTime / 500, reactionTime / 4))
    }
    var step = Step(action, for: draws.time(reactionTime / 2, reactionTime * 4))
    let sparesLeader = !hasLeader || target == follower || target == .state(.furthestBehind)
    let event: FaultTrigger.Event = sparesLeader ? .cluster(.snapshot) : .cluster(.elected)
    if isSingleNode(target), canObserve(event), draws.happens(.endsAtEvent) {
      step.endTrigger = FaultTrigger(event, nth: draws.one(of: [1, 1, 1, 2]))
      // Without a delay, the node returns before the others have committed anything.
      step.endTrigger?.delay = draws.one(of: [delayAfterEvent(), draws.time(reactionTime / 4, reactionTime * 2)])
      step.length = patience
    }
    return step
  }

  /// Sometimes partitions the leader while followers crash. What they have lost matters only if they form a quorum.
  private func hiddenWitness(of target: Selector) -> [Step] {
    guard let leader = point.leader, [follower, followers].contains(target), point.kinds.contains(.partition),
      draws.happens(.isolatesWitness)
    else { return [] }
    return [timed(.partition(.isolate(leader)), on: leader)]
  }

  private func anyFault(on target: Selector) -> [Step] {
    let length = draws.time(reactionTime / 4, reactionTime * 3)
    let kinds = point.kinds.filter { point.traits(of: $0).trigger != .always }
    let subject = isSingleNode(target) ? target : schedule.drawVictim()
    let actions = kinds.isEmpty ? [] : draws.one(of: kinds).type.generate(on: subject, lasting: length, source)
    // Later steps would resolve a relative selector differently, and clock jumps must stay within the run's budget.
    return [Step(actions.count == 1 ? actions[0] : .outage(point.outageKinds[0], of: subject), for: length)]
  }

  var source: FaultSource {
    var source = schedule.faultSource
    source.clockStep = .zero
    return source
  }

  // MARK: Actions and bursts

  /// Returns one of the scenario's actions, or several that overlap.
  func actions(alwaysRepeated: Bool = false) -> [Step] {
    let all = point.plan.actions
    func draw() -> PlannedFault.Branch { all[draws.index(weighted: all.map { Double($0.weight) })] }
    // An operator would not restart servers concurrently, or interleave procedures that assume a complete cluster.
    func canOverlap(_ branch: PlannedFault.Branch) -> Bool {
      (branch.action.fault as? any Action).map { !$0.endsServers && $0.instructions.count == 1 } ?? true
    }
    var branches = [draw()]
    if canOverlap(branches[0]), alwaysRepeated || draws.happens(.repeatsAction) {
      let isMixed = draws.below(3) == 0
      let count = draws.logarithmic((alwaysRepeated ? 3 : 1)...Self.maxActionRepetitions)
      branches += (0..<count).map { _ in isMixed ? draw() : branches[0] }.filter(canOverlap)
    }
    let interval = draws.time(reactionTime / (alwaysRepeated ? 8 : 100), reactionTime / (alwaysRepeated ? 2 : 1))
    return branches.enumerated().map { position, branch in
      let length = min(point.span, branch.length.value(at: draws.word()))
      return Step(branch.action, for: length, after: position == 0 ? .zero : interval)
    }
  }

  /// Returns a jump of a node's clock into the past, which extends a lease; nil if the run allows no further jump.
  func clockJump(on target: Selector) -> Step? {
    let size = schedule.faultSource.clockStep
    return size > .zero && point.kinds.contains(.clock)
      ? Step(.clock(target, .step(.zero - size)), for: .zero) : nil
  }

  func burst(to target: Selector) -> Step? {
    // A partitioned leader soon steps down, so a short and dense burst leaves more entries than a long one.
    let length = draws.time(reactionTime / 8, reactionTime * 2 / 3)
    guard point.kinds.contains(.burst) else { return nil }
    return Step(Burst.generate(on: target, lasting: length, source)[0], for: length)
  }
}

extension FaultAction {
  /// Whether the fault takes nodes out of the cluster.
  var isOutage: Bool { HuntKind.outages.contains { $0.name == kind } }
}
