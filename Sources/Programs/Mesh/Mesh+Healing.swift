import FaultlineControlLoop
import FaultlineHealing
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

// MARK: - Callers

/// Lets the control loop observe what callers see. See `CallerView`.
extension Mesh {
  /// Sends the failures of the cycle that has ended to the coordinators. All of them get the report, because most nodes
  /// do not know which one leads.
  mutating func reportFailedCalls(in period: Nanoseconds, at now: Instant, _ effects: inout Effects<Mesh>) {
    healing.failedCalls = calls.takeFailures(owners: servingNodes)
    guard !healing.failedCalls.isEmpty || load.isUnhealthy else { return }
    let report = FailureReport(period: period, entries: healing.failedCalls, isOverloaded: load.isUnhealthy)
    for coordinator in coordinators where members.status(of: coordinator) != .dead {
      if coordinator == id {
        receive(report, from: id, at: now)
      } else {
        send(.failures(report), to: coordinator, &effects)
      }
    }
  }

  mutating func receive(_ report: FailureReport, from caller: NodeID, at now: Instant) {
    if healing.leadsSince != nil { healing.callerView.record(report, from: caller, at: now) }
  }

  /// Tells the control loop which owners are unresponsive, and sends a liveness check to each one that is failing.
  mutating func observeOwners(isDecider: Bool, at now: Instant, _ effects: inout Effects<Mesh>) {
    guard !healing.callerView.isEmpty else { return }
    let nodes = settings.value.topology.nodes
    var view = isDecider ? healing.callerView : CallerView()
    view.update(at: now, callers: nodes) { $0.index < nodes && registry[$0] == .serving }
    let detectionTime = settings.value.membership.suspicionTimeout(members: nodes) + refutationTimeout
    // A dead member is diagnosed as down, and gets the remediations for that cause.
    view.unresponsive = view.unresponsiveOwners(among: servingNodes, at: now, detectionTime: detectionTime)
      .filter { members.status(of: $0) != .dead }

    for owner in Set(healing.callerView.unresponsive).symmetricDifference(view.unresponsive).sorted() {
      healing.loop.observe(
        Sample(Series(.responsiveness, owner), view.unresponsive.contains(owner) ? 0 : 1, at: now))
    }
    for owner in view.failing {
      if owner == id {
        view.recordAnsweredCheck(by: id)
      } else {
        send(.call(isResponse: false), to: owner, &effects)
      }
    }
    healing.callerView = view
  }
}

// MARK: - Measurements for the policy

/// Collects the measurements that a node passes to its policy.
extension Mesh {
  var situation: Situation {
    var situation = healing.situation
    situation[.peerLoad] = Situation.whole(peerLoad * 1e6)
    situation[.servingNodes] = Int64(servingNodes)
    situation[.keyShare] = registry[id] == .serving ? 1_000_000 / Int64(servingNodes) : 0
    let absent = registry.deviations.count { $0.serviceState != .spare }
    situation[.absentShare] = Int64(absent * 1_000_000 / (absent + servingNodes))
    situation[.linkExcess] = Int64(linkExcess) * 10_000
    situation[.cutVertex] = isCutVertex ? 1_000_000 : 0
    return situation
  }

  /// Whether removing this node would disconnect its neighbors from each other. Quarantined nodes count as down,
  /// because they may be restarting.
  private var isCutVertex: Bool {
    func isPresent(_ node: NodeID) -> Bool {
      node != id && registry[node] != .quarantined && members.status(of: node) != .dead
    }
    var queue = Array(neighbors.filter(isPresent).prefix(1))
    var unreached = Set(neighbors.filter(isPresent).dropFirst())
    var seen = Set(queue)
    var index = 0
    while index < queue.count, !unreached.isEmpty {
      for next in settings.value.topology.neighbors(of: queue[index])
      where isPresent(next) && seen.insert(next).inserted {
        unreached.remove(next)
        queue.append(next)
      }
      index += 1
    }
    return !unreached.isEmpty
  }

  var servingNodes: Int { settings.value.topology.nodes - registry.deviations.count }

  /// Updates the policy's input (`Situation`) with the measurements from the latest control loop cycle.
  mutating func measureSituation(_ reading: ResourceReading, at now: Instant) {
    let elapsed = max((now - healing.measuredAt).seconds, 1e-3)
    let before = healing.situation
    var next = before
    next[.cpu] = Int64(reading.busy)
    next[.foreignLoad] = Int64(reading.busy) - Int64(reading.own)
    next.measureRequests(serving, reading, timeout: settings.value.timeout, over: elapsed)
    let cacheBytes = dependencies?.value.cacheBytes ?? 0
    next.measureMemory(reading, perRequest: settings.value.memory, cache: cacheBytes, after: before, over: elapsed)
    if next[.foreignLoad] > next[.cpu] / 2, next[.cpu] > healing.settings.loop.limits.cpu ?? .max {
      healing.stalledAt = now
    }
    if registry[id] != .serving { healing.stalledAt = nil }
    load = NodeLoad(reading, isUnhealthy: isUnhealthy(next, at: now))
    let damage = linkMonitor.damage(timeout: settings.value.timeout)
    if !damage.isEmpty { load.linkDamage = UInt8(clamping: damage[(damage.count - 1) / 2]) }
    next[.servingNodes] = Int64(servingNodes)
    healing.situation = next
    healing.measuredAt = now
  }

  /// Whether this node is overloaded, has a slow disk or recently stalled, and so may soon hand over its keys.
  private func isUnhealthy(_ situation: Situation, at now: Instant) -> Bool {
    // A node that stalled is likely to stall again. Compare route flap damping (RFC 2439).
    if let stall = healing.stalledAt, now - stall < .seconds(30) { return true }
    if let disk = dependencies?.value.health(of: .disk), let limit = healing.settings.loop.limits.dependency,
      disk.failed * 1_000_000 > disk.ended * limit
    {
      return true
    }
    return situation[.cpu] > healing.settings.loop.limits.cpu ?? .max
  }

  /// The median degradation of this node's links minus twice that of its neighbors, in percentage points. See
  /// `Situation.Quantity.linkExcess`.
  private var linkExcess: Int {
    let own = linkMonitor.damage(timeout: settings.value.timeout)
    let others = neighbors.indices.filter(linkMonitor.isUp).map { Int(linkMonitor.load(over: $0).linkDamage) }
      .sorted()
    return own.isEmpty ? 0 : own[own.count / 2] - 2 * others[(others.count - 1) / 2]
  }

  /// The latest load reports from reachable neighbors that are in service.
  private var reports: [NodeLoad] {
    neighbors.indices.filter { linkMonitor.isUp($0) && registry[neighbors[$0]] == .serving }.map(linkMonitor.load)
  }

  /// Whether the mean CPU utilization of the in-service neighbors exceeds 75 %.
  var areNeighborsOverloaded: Bool {
    let reports = reports
    return reports.reduce(0) { $0 + Int($1.busy) } > 75 * reports.count
  }

  /// The projected CPU utilization of the other nodes after a key handover, from 0 to 1. See
  /// `Situation.Quantity.peerLoad`.
  private var peerLoad: Double {
    let reports = reports
    let unhealthy = reports.count(where: \.isUnhealthy)
    let healthy = (reports + (registry[id] == .serving ? [load] : [])).filter { !$0.isUnhealthy }
    // A single unhealthy neighbor is not extrapolated to the rest of the mesh.
    let others = unhealthy > 1 ? unhealthy * (servingNodes - 1) / reports.count : unhealthy
    let dead = members.deviations.count { $0.status == .dead && registry[$0.node] == .serving }
    // A healthy node that knows of dead members estimates the cost of moving their keys, not its own.
    let staying = servingNodes - others - dead - (dead > 0 && !load.isUnhealthy ? 0 : 1)
    guard staying > 0, !healthy.isEmpty else { return 1 }
    // The reports do not yet show the keys of nodes that have left since the last cycle.
    let growth = Double(max(Int64(servingNodes), healing.situation[.servingNodes])) / Double(staying) - 1
    let percent = healthy.reduce(0) { $0 + Double($1.busy) + Double($1.own) * growth } / Double(healthy.count)
    return min(percent / 100, 1)
  }
}

extension Situation {
  /// The number of requests over which the CPU time per request is averaged.
  private static let workSamples = 200.0

  fileprivate static func whole(_ value: Double) -> Int64 { Int64(min(value, 1e15)) }

  fileprivate mutating func measureRequests(
    _ serving: RequestQueue, _ reading: ResourceReading, timeout: Nanoseconds, over elapsed: Double
  ) {
    let ended = Int64(serving.served + serving.rejected)
    self[.arrivals] = Self.whole(Double(ended + Int64(serving.jobs.count) - self[.backlog]) * 1e3 / elapsed)
    if serving.served > 0 {
      // One cycle has too few requests to tell an overload from chance.
      let earlier = self[.work] > 0 ? Self.workSamples : 0
      let total = Double(self[.work]) * earlier + Double(reading.own) * elapsed
      self[.work] = Self.whole(total / (earlier + Double(serving.served)))
    }
    // If requests were queued but none completed, they waited for the whole cycle.
    let waited = self[.backlog] > 0 ? Self.whole(elapsed * 1e6) : 0
    self[.latency] = serving.served > 0 ? serving.time.count / Int64(serving.served) / 1_000 : waited
    self[.unserved] = min(Int64(serving.late + serving.rejected), ended) * 1_000_000 / max(ended, 1)
    self[.backlog] = Int64(serving.jobs.count)
    self[.admitted] = Int64(serving.limit)
    self[.timeout] = max(timeout.count / 1_000, 1)
  }

  fileprivate mutating func measureMemory(
    _ reading: ResourceReading, perRequest: UInt64, cache: UInt64, after before: Situation, over elapsed: Double
  ) {
    func share(_ bytes: UInt64) -> Int64 {
      reading.limit.map { Int64(min(Double(bytes) / Double($0), 1) * 1e6) } ?? 0
    }
    func unexplained(_ situation: Situation) -> Int64 {
      situation[.memory] - situation[.backlog] * situation[.requestMemory] - situation[.cacheMemory]
    }
    self[.memory] = share(reading.memory)
    self[.requestMemory] = share(perRequest)
    self[.cacheMemory] = share(cache)
    guard before.isMeasured else { return }
    let growth = unexplained(self) - unexplained(before)
    // Unchanged total memory indicates no leak, even if the backlog changed.
    self[.memoryGrowth] = self[.memory] == before[.memory] ? 0 : Self.whole(Double(growth) / elapsed)
  }
}
