import FaultlineControlLoop
import FaultlineHealing
import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives
import FaultlineRouting

/// Drives the node's control loop: collects its samples and schedules its cycles.
extension Mesh {
  /// The retry interval for proposals to the coordinator group.
  private static let proposalInterval = Nanoseconds.seconds(1)
  /// The timeout for a coordinator group decision. It is chosen so that three attempts and their retry delays fit
  /// within the control loop's default action timeout.
  private static let decisionTimeout = Nanoseconds.seconds(8)
  /// The CPU utilization, in ppm, below which a spare node counts as idle. A spare that stays idle for three times
  /// `healthyPeriod` is no longer needed.
  private static let idleLoad: UInt64 = 500_000

  // MARK: Start and timers

  mutating func beginHealing(
    _ recovered: Recovered<MeshRecord>, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    let now = context.monotonic
    healing.start(incarnation: UInt32(truncatingIfNeeded: recovered.restarts), at: now)
    let file = recovered[MeshRecord.restartFile]
    healing.measuredAt = now
    healing.neededAt = now
    if file.count > 0, case .intact(.restart(let restart)) = file[0] { healing.recall(restart, &context) }
    healing.restarts = recovered.restarts
    if coordinators.contains(id) || recovered.hasRaftState { startReplica(recovered, &context) }
    if recovered.restarts > 0 {
      serving.throttle()
      healing.slowStartUntil = now + healing.settings.loop.remediationTimeout
    }
    // The first cycle starts at a random time, so that the loops of different nodes do not run at the same time.
    let phase = context.choose(
      .meshPhase, slot: 1, from: .uniform(Nanoseconds(1), healing.loop.interval + Nanoseconds(1)))
    scheduleCycle(after: phase, from: now, &effects)
  }

  /// Starts a graceful shutdown: asks the coordinator group to quarantine this node, so that it owns no keys and
  /// carries no routes when it stops.
  mutating func leave(at now: Instant, _ effects: inout Effects<Mesh>) {
    healing.isLeaving = true
    requestDecision(Registry.Decision(id, .quarantined), nil, 0, now, &effects)
  }

  mutating func healingTimerFired(
    _ timer: TimerID, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    let now = context.monotonic
    switch timer {
    case Self.cycleTimer:
      // This is also needed if requests use no resources: without measurements the loop cannot tell that the node is
      // healthy.
      effects.append(.readResources)
    case Self.loopTimer: healing.wake(at: now, loopContext(at: now))
    case Self.advisorTimer: answerQuestions(&context, &effects)
    case Self.proposalTimer: submitProposal(at: now, &effects)
    default: coordinatorTimerFired(timer, at: now, &effects)
    }
  }

  mutating func writeCompleted(
    _ token: WriteToken, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    guard heals else { return }
    healing.coordinators?.value.writeCompleted(token, at: context.monotonic, &effects)
    if healing.restart.pending?.write == token { effects.append(.exit("restarts to heal")) }
  }

  /// Processes the coordinator group actions and control loop effects queued during this step.
  mutating func endStep(_ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    let now = context.monotonic
    executeCoordinatorActions(&context, &effects)
    healing.noteLeadership(at: now)
    if exchange(&healing.membersHaveChanged, with: false) {
      if decides(at: now) {
        let wasConfirming = healing.isConfirmingDeaths
        turn(at: now)
        // Moves the next cycle earlier, so that a newly dead member gets a liveness check soon. If checks are
        // already running, the next cycle is soon enough.
        if healing.isConfirmingDeaths, !wasConfirming { scheduleCycle(after: cycleInterval, from: now, &effects) }
      }
    }
    if exchange(&healing.registryHasChanged, with: false) {
      healing.callerView.recordMove(at: now) { [registry] in registry[$0] == .serving }
      healing.completeDecisions(appliedIn: registry, at: now)
      turn(at: now)
    }
    while let effect = healing.loopEffects.popFirst() { execute(effect, &context, &effects) }
    if healing.hasPendingCoordinatorActions { executeCoordinatorActions(&context, &effects) }
    prepareRestart(&context, &effects)
  }

  // MARK: Cycles

  mutating func scheduleCycle(after time: Nanoseconds, from now: Instant, _ effects: inout Effects<Mesh>) {
    effects.append(.setTimer(Self.cycleTimer, after: time))
    trace.cycleDue = now + time
  }

  mutating func cycle(
    _ reading: ResourceReading, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    guard heals else { return }
    let now = context.monotonic
    if trace.isOn { traceReadings(at: now, &effects) }
    let period = now - healing.measuredAt
    measureSituation(reading, at: now)
    reportFailedCalls(in: period, at: now, &effects)
    observe(reading, at: now)
    observeLinks(at: now)
    observeDependencies(at: now, &effects)
    observeOwners(isDecider: decides(at: now), at: now, &effects)
    turn(at: now)
    scheduleCycle(after: cycleInterval, from: now, &effects)
    for death in healing.dead where !death.isReported { send(.call(isResponse: false), to: death.node, &effects) }
    guard settings.value.hello != nil else { return }
    for (link, neighbor) in neighbors.enumerated() where linkMonitor.isUp(link) {
      if let parcel = healing.experienceReplica.parcel(for: neighbor) {
        let span = trace.isOn ? trace.experience.sending(parcel, to: neighbor, &effects.telemetry) : nil
        effects.send(.sharedExperience(parcel), to: Endpoint(neighbor), under: span)
      }
    }
  }

  private mutating func turn(at now: Instant) {
    if let end = healing.slowStartUntil, now >= end, !healing.isInForce(.throttle) {
      healing.slowStartUntil = nil
      serving.release()
    }
    if decides(at: now) {
      healing.observeMembers(members.deviations, refutationTimeout: refutationTimeout, at: now)
    } else {
      healing.forgetMembers(at: now)
    }
    healing.turn(at: now, loopContext(at: now))
  }

  /// Whether this node is responsible for handling dead members. A new leader waits before it takes on this role:
  /// if it was recently partitioned, it may wrongly consider some members dead, and they need time to show that
  /// they are alive.
  @inline(never)
  private func decides(at now: Instant) -> Bool {
    guard let leadsSince = healing.leadsSince else { return false }
    let membership = settings.value.membership
    // The grace period is capped at one day, and is zero if dead members are never contacted again.
    let (gracePeriod, isLong) = membership.period.count.multipliedReportingOverflow(
      by: Int64(membership.deadContactInterval) * 2)
    return now - leadsSince >= (isLong ? .seconds(86_400) : min(Nanoseconds(gracePeriod), .seconds(86_400)))
  }

  func loopContext(at now: Instant) -> LoopContext {
    var context = LoopContext(
      experience: healing.experienceReplica.experience, isDecider: decides(at: now),
      isOutOfService: registry[id] != .serving && registry[id] != .spare && !healing.isLeaving,
      outOfService: registry.deviations.isEmpty ? [] : registry.deviations.map(\.node))
    if !freeSpares.isEmpty { context.possible.insert(RemediationSet(.scaleUp)) }
    if dependencies?.value.cached.isEmpty == false { context.possible.insert(RemediationSet(.clearCache)) }
    context.isNeeded = context.isOutOfService && areNeighborsOverloaded
    return context
  }

  var freeSpares: [NodeID] {
    registry.deviations.filter { $0.serviceState == .spare && members.status(of: $0.node) == .alive }.map(\.node)
  }

  private mutating func observe(_ reading: ResourceReading, at now: Instant) {
    func observe(_ metric: Metric, _ value: UInt64) {
      healing.loop.observe(Sample(Series(metric, id), Int64(clamping: value), at: now))
    }
    observe(.cpu, reading.busy)
    observe(.ownCPU, reading.own)
    if let limit = reading.limit {
      let product = reading.memory.multipliedFullWidth(by: 1_000_000)
      observe(.memory, product.high < limit ? limit.dividingFullWidth(product).quotient : 1_000_000)
    }
    observe(.queue, UInt64(serving.jobs.count) * 1_000_000 / UInt64(settings.value.queue))
    if healing.settings.spares.contains(id) {
      if registry[id] != .serving || reading.busy >= Self.idleLoad { healing.neededAt = now }
      observe(.demand, now - healing.neededAt < healing.settings.loop.healthyPeriod * 3 ? 1 : 0)
    }
    let figures = serving.takeStatistics()
    if let latency = figures.latency { observe(.latency, UInt64(clamping: latency.count)) }
    if let service = figures.service { observe(.service, service) }
    if figures.service == nil, serving.jobs.isEmpty, registry[id] != .serving {
      // A node that is idle and out of service produces no new values. The old ones would make it look slow forever.
      healing.loop.forget(Series(.latency, id))
      healing.loop.forget(Series(.service, id))
    }
  }

  private mutating func observeLinks(at now: Instant) {
    guard settings.value.hello != nil else { return }
    for (link, neighbor) in neighbors.enumerated() {
      let latency = linkMonitor.takeLatency(over: link)
      // Links that are down are handled by routing.
      guard linkMonitor.isUp(link) else { continue }
      healing.loop.observe(Sample(Series(.loss, neighbor), Int64(linkMonitor.loss(over: link)), at: now))
      guard let latency else { continue }
      healing.loop.observe(Sample(Series(.latency, neighbor), latency.count, at: now))
    }
  }

  var refutationTimeout: Nanoseconds { settings.value.membership.period * 4 }

  /// The time until the next control loop cycle. Capped at one SWIM protocol period while this node sends liveness
  /// checks to members considered dead.
  var cycleInterval: Nanoseconds {
    var interval = healing.loop.interval
    // An outage must be confirmed in later cycles, like any other threshold breach.
    if healing.callerView.hasOutage { interval = min(interval, healing.settings.loop.criticalInterval) }
    return healing.isConfirmingDeaths ? min(interval, settings.value.membership.period) : interval
  }

  // MARK: Shared experience

  mutating func learn(_ parcel: ExperienceParcel, from sender: NodeID, _ effects: inout Effects<Mesh>) {
    guard heals, let (number, incarnation) = healing.experienceReplica.take(parcel.content, from: sender) else {
      return
    }
    if trace.isTraced { trace.experience.merged(&effects.telemetry) }
    effects.send(.learned(number: number, of: parcel.content.incarnation, in: incarnation), to: Endpoint(sender))
  }

  // MARK: The registry

  /// Adopts a registry with a higher version, and sends it to all neighbors except the one that it came from.
  mutating func adopt(_ other: Registry, from origin: NodeID?, _ effects: inout Effects<Mesh>) {
    guard other.version > registry.version else { return }
    guard other.coordinators.allSatisfy({ $0.index < settings.value.topology.nodes }) else { return }
    let before = exchange(&registry, with: other)
    if heals {
      healing.registryHasChanged = true
      takeOverKeys(after: before)
    }
    for neighbor in neighbors where neighbor != origin {
      effects.send(.registry(registry), to: Endpoint(neighbor))
    }
    if heals { updateLinkCosts(&effects) }
  }

  /// Adds the CPU cost of taking over the keys that the new registry assigns to this node.
  private mutating func takeOverKeys(after before: Registry) {
    guard healing.settings.handover > .zero, registry[id] == .serving else { return }
    let left = registry.deviations.count { before[$0.node] == .serving }
    let handover = healing.settings.handover
    let work = before[id] == .serving ? handover * Int64(left) / Int64(servingNodes) : handover
    healing.handoverWork = healing.handoverWork + work
  }

  /// Raises the cost of links to neighbors that are avoided or quarantined, so that routes use them only if there is no
  /// better alternative.
  mutating func updateLinkCosts(_ effects: inout Effects<Mesh>) {
    let topology = settings.value.topology
    let isQuarantined = registry[id] == .quarantined
    var changes: [LinkChange] = []
    for neighbor in topology.neighbors(of: id) {
      guard let planned = topology.cost(of: id, neighbor) else { continue }
      let isAvoided =
        isQuarantined || registry[neighbor] == .quarantined || healing.avoided.contains(neighbor)
      changes.append(.cost(neighbor, isAvoided ? min(Topology.maxCost, planned * 32) : planned))
    }
    withRouting(&effects) { $0.linksChanged(changes, &$1) }
  }

  // MARK: Decisions

  /// Proposes a decision to the coordinator group, and keeps retrying while a remediation action is waiting for
  /// that decision.
  mutating func requestDecision(
    _ decision: Registry.Decision, _ ticket: Ticket?, _ attempt: Int, _ now: Instant, _ effects: inout Effects<Mesh>
  ) {
    let startsSpare = decision.serviceState == .serving && registry[decision.node] == .spare
    let from = startsSpare ? now + healing.settings.spareStart : now
    if let ticket {
      healing.pendingDecisions.append(
        Healing.PendingDecision(
          ticket: ticket, attempt: attempt, decision: decision, from: from, due: from + Self.decisionTimeout))
    }
    if from == now { submitProposal(decision, for: ticket, &effects) }
    effects.append(.setTimer(Self.proposalTimer, after: Self.proposalInterval))
  }

  private mutating func submitProposal(at now: Instant, _ effects: inout Effects<Mesh>) {
    healing.expireDecisions(at: now)
    for each in healing.pendingDecisions where each.from <= now {
      submitProposal(each.decision, for: each.ticket, &effects)
    }
    let departs = healing.restart.pending != nil || healing.isLeaving
    if departs { submitProposal(Registry.Decision(id, .quarantined), for: nil, &effects) }
    guard !healing.pendingDecisions.isEmpty || departs else { return }
    effects.append(.setTimer(Self.proposalTimer, after: Self.proposalInterval))
  }

  private mutating func submitProposal(
    _ decision: Registry.Decision, for ticket: Ticket?, _ effects: inout Effects<Mesh>
  ) {
    guard !registry.isApplied(decision) else { return }
    healing.proposalCount += 1
    let span = span(ofAction: ticket ?? healing.restart.pending?.ticket) ?? traceRelay(&effects)
    if isCoordinator {
      if let leader = healing.coordinators!.value.propose(decision, under: span, &effects) {
        send(.proposal(decision), to: leader, under: span, &effects)
      }
      return
    }
    // Tries the live coordinators in round-robin order.
    let members = coordinators.filter { self.members.status(of: $0) != .dead }
    guard !members.isEmpty else { return }
    send(
      .proposal(decision), to: members[Int(healing.proposalCount % UInt64(members.count))], under: span, &effects)
  }

  /// Handles another node's proposal, forwarding it to the coordinator group's leader if necessary.
  mutating func propose(_ decision: Registry.Decision, from source: NodeID, _ effects: inout Effects<Mesh>) {
    let span = traceRelay(&effects)
    guard heals, let leader = healing.coordinators?.value.propose(decision, under: span, &effects), leader != id
    else { return }
    // A proposal that another member of the coordinator group has forwarded is not forwarded again. Otherwise two members that
    // consider each other the leader would send it back and forth.
    if !coordinators.contains(source) { send(.proposal(decision), to: leader, under: span, &effects) }
  }
}
