import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineScenarios

/// Connects a coordinator to the `ClusterHealer` that replaces dead and damaged coordinators.
///
/// It has no timers or messages of its own. Raft's timers drive its cycles, and it observes the other coordinators
/// through Raft's responses and the mesh's routes.
struct CoordinatorRepair: Sendable {
  /// The number of nodes in each failure domain that are offered to the healer as replacements.
  private static let sparesPerDomain = 3

  private(set) var healer: ClusterHealer
  /// The healer's outputs in the current step, for the checker.
  var events: [HealerOutput] = []
  var tracer = HealerTracer()
  private(set) var nextCycle = Instant(nanoseconds: .min)
  /// The term of the last cycle.
  private var term: Term = 0
  private var wasHealthy = true
  /// The nodes that are known to have lost their disks. They cannot vote again.
  private var damaged: Set<NodeID> = []

  init(id: NodeID, settings: Boxed<ClusterHealingSettings>) { healer = ClusterHealer(id: id, settings: settings) }

  private var interval: Nanoseconds { healer.settings.value.interval }

  /// Runs a cycle on a voter.
  ///
  /// - Parameters:
  ///   - unfit: the nodes that are suspected, or were taken out of service.
  ///   - hasRoute: returns whether this node has a route to another one.
  mutating func cycle(_ raft: Raft, at now: Instant, unfit: [NodeID], hasRoute: (NodeID) -> Bool) {
    nextCycle = now + interval
    // A decision that this node proposed in an earlier term may have been overwritten.
    if exchange(&term, with: raft.term) != raft.term { healer.finished(.failed, at: now) }
    for (node, progress) in zip(raft.members, raft.progress) where progress.lost == .vote { damaged.insert(node) }
    let responsive = raft.members.indices.filter { responds($0, raft, at: now, hasRoute) }.map { raft.members[$0] }
    let isHealthy = responsive == raft.members && !responsive.contains(where: damaged.contains)
    // Skipping the cycles of a healthy group keeps the cost for a mesh near zero.
    let followsHealthyCycle = exchange(&wasHealthy, with: isHealthy)
    if followsHealthyCycle, isHealthy, healer.loop.incidents.isEmpty { return }

    let spares = raft.decides ? spares { !raft.members.contains($0) && !unfit.contains($0) && hasRoute($0) } : []
    let view = raft.view(nodes: healer.settings.value.loop.nodes, spares: spares) { node, role in
      var member = ClusterView.Member(node, role, isReachable: role == .spare || responsive.contains(node))
      if raft.leader == nil { member.isAlive = node == raft.id || hasRoute(node) }
      // The skipped cycles must not count as silence.
      if followsHealthyCycle { member.isAlive = true }
      return member
    }
    // The policies `guarded` and `none` make no random choices.
    healer.cycle(view, decides: raft.decides, at: now) { _ in 0 }
  }

  private func responds(_ position: Int, _ raft: Raft, at now: Instant, _ hasRoute: (NodeID) -> Bool) -> Bool {
    // Routes do not prove a quorum, because the nodes that they reach may be unable to vote.
    guard raft.leader != nil else { return false }
    let node = raft.members[position]
    guard node != raft.id else { return true }
    // Raft does not record when it last heard from a member that lost its vote.
    guard raft.role == .leader, raft.progress[position].lost != .vote else { return hasRoute(node) }
    let progress = raft.progress[position]
    return progress.incarnation > 0 && now - progress.heardAt <= max(interval, raft.rules.timing.minElectionTimeout)
  }

  private func spares(where isSuitable: (NodeID) -> Bool) -> [NodeID] {
    healer.settings.value.nodesByDomain.flatMap { domain in
      domain.hosts.filter { !damaged.contains($0) && isSuitable($0) }.prefix(Self.sparesPerDomain)
    }
  }

  /// Ends all incidents, because this node is not a voter.
  mutating func withdraw(at now: Instant) {
    healer.withdraw(at: now)
  }

  mutating func committed(_ decision: HealingDecision, at now: Instant) { healer.committed(decision, at: now) }

  /// Carries out the healer's outputs.
  mutating func execute(
    _ raft: inout Raft, _ actions: inout Outbox<Action>, _ trace: inout RaftTracer, at now: Instant,
    _ telemetry: inout TelemetryEffects
  ) {
    while let output = healer.outputs.popFirst() {
      events.append(output)
      if trace.isOn { tracer.record(output, of: healer, at: now, &telemetry) }
      let span = tracer.activeRemediation?.span
      switch output {
      case .decide(let decision):
        guard case .accepted(let index) = raft.propose(decision.bytes, &actions) else {
          healer.finished(.refused, at: now)
          continue
        }
        if let span { trace.proposed(index, term: raft.term, under: .key(span), &telemetry) }
      case .step(let step):
        // The healer repeats a step that Raft rejects.
        guard let change = raft.change(for: step), (try? raft.change(change, &actions)) != nil else { continue }
        if trace.isOn { trace.beganChange(under: span, &telemetry) }
      case .report, .refused: break
      }
    }
    if trace.isOn { tracer.observed(healer.view, &telemetry) }
  }
}

extension HealingSettings {
  private static let maxRepairInterval = Nanoseconds.seconds(2)
  private static let minCyclesBeforeReplacement: Int64 = 4
  /// A coordinator reports an outage if it knows no leader for this many minimum election timeouts.
  private static let leaderlessTimeouts = 10.0

  /// The settings of the loop that repairs the coordinator group.
  var repairSettings: ClusterHealingSettings {
    let silence = replaceAfter ?? Self.defaultReplaceAfter
    var settings = ClusterHealingSettings()
    settings.interval = max(
      min(Self.maxRepairInterval, silence / Self.minCyclesBeforeReplacement), rules.timing.heartbeat)
    // The policy of a mesh knows only the causes of a mesh, so it is not asked about the group.
    let isPassive = loop.policy == .none || !loop.system.remediations.contains(where: loop.remediations.contains)
    if isPassive || replaceAfter == nil { settings.loop.policy = .none }
    // The nodes' own loops already restart nodes.
    for index in settings.loop.system.playbook.indices {
      settings.loop.system.playbook[index].remediations.removeAll { ![.replace, .remove, .addVoter].contains($0) }
    }
    for (index, sensor) in settings.loop.system.sensors.enumerated() {
      settings.loop.system.sensors[index].limit =
        switch sensor.metric {
        case .silence, .lag: silence.seconds
        case .unserved: rules.timing.minElectionTimeout.seconds * Self.leaderlessTimeouts
        default: sensor.limit
        }
    }
    return settings
  }

  mutating func prepareRepair(in cluster: Scenario.Cluster) {
    repair = Boxed(
      repairSettings.prepared(
        size: coordinators.count, nodes: cluster.nodes, domains: cluster.failureDomains))
  }
}
