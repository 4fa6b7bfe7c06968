import FaultlineControlLoop
import FaultlineEngine
import FaultlineHealing
import FaultlineIncidents
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineScenarios
import FaultlineTelemetry

extension RaftSettings {
  /// The default CPU time of a request in a scenario with a `load` fault, which would otherwise have no effect.
  private static let workUnderLoad = Nanoseconds.microseconds(100)

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<RaftKV> {
    let servers = scenario.cluster.nodes.count
    let clients = scenario.workload?.clients ?? 0
    var calls = scenario.workload?.calls
    calls?.deliversOnce = scenario.deliversOnce
    let mix = mix
    // Servers with the same command share its processes, which are checked together at the end of the run.
    let commands = policyCommands
    let policies = commands.map { $0.policy(nodes: scenario.cluster.nodes) }
    // With `identity`, a load fault slows down the identity servers, and has an effect without request work.
    let hasLoad = scenario.identity == nil && scenario.faults.contains { $0.actions.contains { $0.fault is Load } }
    let timeout = scenario.workload?.timeout ?? .seconds(5)
    func settings(of node: NodeID?, variant: Int?) -> RaftKVSettings {
      let raft = ofServer(node, variant: variant, seed: seed, in: scenario)
      var settings = RaftKVSettings(
        servers: servers, rules: raft.rules, sessions: raft.sessions, timeout: timeout, calls: calls,
        usesSessions: scenario.workload?.usesSessions ?? true, wireVersion: raft.wireVersion,
        snapshots: raft.snapshots, voters: raft.voters)
      if let leader = begin.leader, settings.voters.contains(leader) { settings.initialCandidate = leader }
      var healing = raft.preparedHealing(for: scenario.cluster)
      if let index = healing?.command.flatMap(commands.firstIndex) { healing?.loop.policy = policies[index] }
      settings.healing = healing.map(Boxed.init)
      settings.externalPolicies = policies
      settings.requestWork = raft.requestWork ?? (hasLoad ? Self.workUnderLoad : .zero)
      return settings
    }
    let base = settings(of: nil, variant: nil)
    var client = base
    // Clients must follow the membership changes of any server's loop.
    client.healing = base.healing ?? mix.healing.map(Boxed.init)
    func programs(variant: Int?) -> [RaftKV] {
      let common = variant == nil ? base : settings(of: nil, variant: variant)
      return (0..<UInt32(servers + clients)).map { number in
        let node = NodeID(number)
        guard node.index < servers else { return RaftKV(client: node, settings: client) }
        return RaftKV(
          server: node, settings: nodeOverrides[node] == nil ? common : settings(of: node, variant: variant))
      }
    }
    let workload = scenario.workload.map { plan in
      plan.arrivals(nodes: servers) { KVRequests($0, valueSize: plan.valueSize, reads: plan.reads) }
    }
    var plan = scenario.plan(seed: seed, programs: programs(variant: nil), workload: workload, telemetry)
    plan.variants = variants.indices.map(programs)
    if mix.hasInitialLogs {
      let lengths = begin.lengths(servers: servers, seed: seed)
      // A server in an earlier term could become a second leader of the term that wrote the entries.
      let lowestTerm = mix.lastInitialTerm
      plan.initialFiles = (0..<servers).map { index in
        let own = ofServer(NodeID(UInt32(index))).begin
        let ownLengths = own.logs == begin.logs ? lengths : own.lengths(servers: servers, seed: seed)
        let term = max(own.term, lowestTerm)
        return term == 0 ? [] : RaftRecord.files(term: term, entries: ownLengths[index], from: own.term)
      }
    }
    plan.sparesDisks = scenario.changesMembership
    plan.groupSize = scenario.hasMembershipCommands ? nil : mix.healing.map { _ in base.voters.count }
    if let quorums = mix.sufficientQuorums {
      // The disk budget and `heal: core` spare a majority, so give them a group whose minority is what can fail.
      let failures = scenario.changesMembership ? 0 : quorums.toleratedFailures(of: group(nodes: servers).members)
      if failures < (servers - 1) / 2 {
        plan.sparesDisks = true
        plan.groupSize = 2 * failures + 1
      }
    }
    return plan
  }

  private func preparedHealing(for cluster: Scenario.Cluster) -> ClusterHealingSettings? {
    healing?.prepared(
      size: voters?.count ?? cluster.nodes.count, nodes: cluster.nodes,
      zones: cluster.zones.map { ($0.name, $0.hosts) })
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> RaftObserver {
    let mix = mix(seed: seed, in: scenario)
    var observer = RaftObserver(
      servers: scenario.cluster.nodes.count, voters: voters, election: election,
      heartbeat: mix.longestHeartbeat, quorums: mix.acceptedQuorums)
    if scenario.evaluatesGroup || scenario.changesMembership {
      observer.groupObserver = Boxed(GroupObserver(scenario, healing: mix.healing))
    }
    return observer
  }

  package func group(nodes: Int) -> GroupPlan {
    let all = (0..<nodes).map { NodeID(UInt32($0)) }
    var group = GroupPlan(members: voters ?? all)
    group.spares = voters.map { Set(all).subtracting($0).sorted() } ?? []
    let mix = mix
    group.loop = mix.healing?.timeScale
    group.reportsMembership = true
    group.reportsDataLoss = true
    group.scoring = scoring
    if let quorums = mix.sufficientQuorums { group.customQuorum = { quorums.canServe($0, of: $1) } }
    return group
  }

  package var withoutRemediations: RaftSettings? {
    guard mix.healing != nil else { return nil }
    var settings = self
    settings.healing = healing?.withoutRemediations
    settings.nodeOverrides = nodeOverrides.mapValues(\.withoutRemediations)
    settings.variants = variants.map { Variant(name: $0.name, override: $0.override.withoutRemediations) }
    return settings
  }
}

extension Scenario {
  /// Whether messages are delivered at most once, which is the case if all links use stream transport throughout
  /// the run.
  fileprivate var deliversOnce: Bool {
    func keeps(_ action: FaultAction) -> Bool {
      (action.fault as? LinkFault).map { $0.change.transport != .datagram } ?? true
    }
    return network.base.transport == .stream && network.exceptions.allSatisfy { $0.change.transport != .datagram }
      && faults.allSatisfy { $0.actions.allSatisfy(keeps) }
  }
}
