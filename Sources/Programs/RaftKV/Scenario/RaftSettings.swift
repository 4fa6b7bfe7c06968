import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineEngine
import FaultlineHealing
import FaultlineIncidents
import FaultlineOutcomes
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineRaftHosting
import FaultlineScenarios
import FaultlineWorkloads

/// The settings of the program `raft-kv`.
package struct RaftSettings: Hashable, Sendable {
  /// The Raft protocol options that nodes start with. If `randomizes` is true, they are varied for each seed.
  package var rules: Rules
  /// The maximum number of client sessions that the store keeps open.
  package var sessions: Int
  /// Whether each seed randomizes the size limits, varies the timeouts, and may disable protocol extensions.
  package var randomizes: Bool
  /// The snapshot settings, or nil if snapshots are disabled.
  package var snapshots: SnapshotSettings?
  /// Whether each seed also chooses the snapshot settings at random.
  package var randomizesSnapshots: Bool
  /// The highest wire version that a server uses.
  package var wireVersion: WireVersion
  /// The selected extensions. Setting one also updates `rules`.
  var electionPolicy = ExtensionChoice(builtIn: .electionPolicy) {
    didSet { rules.electionPolicy = electionPolicy.value as? any ElectionPolicy }
  }
  var quorums = ExtensionChoice(builtIn: .quorums) {
    didSet { rules.quorumSystem = quorums.value as? any QuorumSystem }
  }
  /// The settings in which nodes differ from the cluster. Never iterated without sorting.
  package var nodeOverrides: [NodeID: RaftOverride] = [:]
  /// The names that the parameters of an extension can refer to.
  var nodeNames: [String] {
    get { names.all }
    set { names.all = newValue }
  }
  private var names = NodeNames()
  /// Alternative settings that nodes can be restarted with.
  package var variants: [Variant] = []
  /// The initial voters of the group, in ascending order, or nil if every node is a voter.
  package var voters: [NodeID]?
  /// The settings of the control loop; nil if the cluster does not heal itself.
  package var healing: ClusterHealingSettings?
  package var scoring = ServiceScoring()
  /// The CPU time of each client request; nil for the default.
  package var requestWork: Nanoseconds?
  package var blocksOnSync = false
  package var begin = Begin()
  package var election = ElectionMeasure()

  package struct Variant: Hashable, Sendable {
    package var name: String
    package var override: RaftOverride
  }

  /// The names belong to the cluster, so they do not make its Raft settings unequal.
  private struct NodeNames: Hashable, Sendable {
    var all: [String] = []

    static func == (left: Self, right: Self) -> Bool { true }
    func hash(into hasher: inout Hasher) {}
  }

  package init(
    rules: Rules = .standard, sessions: Int = 1_024, randomizes: Bool = false,
    snapshots: SnapshotSettings? = .standard, randomizesSnapshots: Bool = false, wireVersion: WireVersion = .newest
  ) {
    self.rules = rules
    self.sessions = sessions
    self.randomizes = randomizes
    self.snapshots = snapshots
    self.randomizesSnapshots = randomizesSnapshots
    self.wireVersion = wireVersion
  }
}

extension RaftSettings: OverridableSettings, RandomizedSettings, PolicySettings {
  /// Returns `.never`: final reads are unnecessary, because the checker inspects each server's log after every
  /// step.
  package func finalReads(of workload: any Workload) -> FinalReads { .never }

  package static let about = ProgramDescription(
    "raft-kv", section: "raft",
    roles: [
      .init("leader", tag: "leader"), .init("follower", tag: "follower"),
      .init("followers", tag: "follower", selectsAll: true), .init("candidate", tag: "candidate"),
    ], faults: [MembershipCommand.self, LeadershipTransfer.self],
    client: ClientDescription(
      KVRequests.functions, defaultWorkload: "register", keys: ["reads", "value_size", "sessions", "retry"]),
    measures: ownMeasures, marks: ownMarks)

  package var usesResources: Bool { requestWork != .zero || overrides("work") }
  /// Includes the cluster's command even if all nodes override it, so that a broken program never passes.
  package var policyCommands: [PolicyCommand] { ([self] + mix.servers).compactMap(\.healing?.command).distinct }
  package var scoreReferences: ScoreReferences? {
    // Such a server would keep its own policy in every run.
    guard !allOverrides.contains(where: \.setsHealingPolicy) else { return nil }
    var references = ScoreReferences(policyKey: "cluster.raft.healing.policy", included: Policy.included)
    references.fixed = [.guarded]
    return references
  }
  package var startsProcesses: Bool { !policyCommands.isEmpty }

  package var additionalRoles: [ProgramTraits.Role] {
    mix.healing == nil ? [] : ["voter", "learner", "spare"].map { .init($0, tag: $0) }
  }

  package var variantNames: [String] { variants.map(\.name) }

  package func without(node: Int) -> RaftSettings? {
    func moved(_ host: NodeID) -> NodeID? {
      host.index == node ? nil : host.index > node ? NodeID(host.rawValue - 1) : host
    }
    // The parameters of an extension may depend on the nodes, and so do these overrides.
    guard !usesExtensions, !overrides("voters"), !overrides("initial_state") else { return nil }
    var raft = self
    // If no voter is left, all nodes are voters.
    raft.voters = voters.map { $0.compactMap(moved) }.flatMap { $0.isEmpty ? nil : $0 }
    raft.begin.leader = begin.leader.flatMap(moved)
    if case .each(var lengths) = begin.logs {
      lengths.remove(at: node)
      raft.begin.logs = .each(lengths)
    }
    if node < nodeNames.count { raft.nodeNames.remove(at: node) }
    raft.nodeOverrides = Dictionary(
      uniqueKeysWithValues: nodeOverrides.compactMap { node, override in moved(node).map { ($0, override) } })
    return raft
  }

  package func drawn(by seed: UInt64, in scenario: Scenario) -> RaftSettings {
    // The cluster's values cannot describe servers of which only some are randomized.
    overrides("randomize") ? self : withDrawnValues(seed: seed, in: scenario)
  }

  func withDrawnValues(seed: UInt64, in scenario: Scenario) -> RaftSettings {
    var raft = self
    raft.rules = rules(seed: seed, keepsLeaders: scenario.keepsLeaders)
    raft.snapshots = snapshots(seed: seed)
    raft.randomizes = false
    raft.randomizesSnapshots = false
    return raft
  }

  package func lengths(seed: UInt64) -> [Distribution] {
    // Fixing the draws of one distribution would change a run in which servers use others.
    let isUniform = !usesExtensions && !nodeOverrides.values.contains(where: \.changesRules)
    return isUniform ? [rules(seed: seed).timing.electionTimeout] : []
  }

  private var usesExtensions: Bool {
    quorums.value != nil || electionPolicy.value != nil || overrides("quorums") || overrides("election_policy")
  }

  /// Returns whether any node or variant sets the key.
  private func overrides(_ key: String) -> Bool { allOverrides.contains { $0.sets(key) } }

  private var allOverrides: [RaftOverride] { nodeOverrides.values + variants.map(\.override) }

  package static var simplifications: [@Sendable (inout RaftSettings) -> Void] {
    [
      { $0.variants = [] }, { $0.nodeOverrides = [:] }, { $0.reset(to: RaftSettings()) },
      {
        $0.reset(
          to: RaftSettings(
            rules: $0.rules, randomizes: $0.randomizes, snapshots: $0.snapshots,
            randomizesSnapshots: $0.randomizesSnapshots,
            wireVersion: $0.wireVersion))
      },
      {
        $0.snapshots = nil
        $0.randomizesSnapshots = false
      },
      { $0.wireVersion = .newest },
      { $0.rules.limits = RaftSettings().rules.limits },
    ]
  }
}

extension RaftSettings {
  /// Replaces the group's settings during shrinking. Keeps overrides, extensions and the election measure,
  /// because the failure being reproduced may depend on them.
  fileprivate mutating func reset(to settings: RaftSettings) {
    var settings = settings
    settings.variants = variants
    settings.nodeOverrides = nodeOverrides
    settings.nodeNames = nodeNames
    // An override of the heartbeat or the election timeout is valid only with the other's present value.
    if !variants.isEmpty || !nodeOverrides.isEmpty { settings.rules.timing = rules.timing }
    settings.electionPolicy = electionPolicy
    settings.quorums = quorums
    settings.election = election
    settings.healing = healing
    settings.scoring = scoring
    if mix.healing != nil || usesExtensions { settings.voters = voters }
    self = settings
  }
}

extension Scenario.Cluster {
  /// The settings of `raft-kv`; nil if another program runs.
  package var raft: RaftSettings? { program.settings as? RaftSettings }
}

// MARK: - Plan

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
      settings.blocksOnSync = raft.blocksOnSync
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
      size: voters?.count ?? cluster.nodes.count, nodes: cluster.nodes, domains: cluster.failureDomains)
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

// MARK: - Beginning a run

extension RaftSettings {
  /// The servers' stored state at the start of a run, used to reproduce the setup of published experiments.
  package struct Begin: Hashable, Sendable {
    package enum Logs: Hashable, Sendable {
      /// Every server starts with the given number of log entries.
      case same(Int)
      /// Each server has its own log length, listed in server order.
      case each([Int])
      /// The servers have 1, 2, 3, … entries. Each seed assigns these lengths to servers at random.
      case shuffled
    }

    /// The initial term of every server. All initial log entries also have this term.
    package var term: UInt64 = 0
    package var logs = Logs.same(0)
    /// The server that campaigns when it starts, as if a leader had transferred leadership to it.
    package var leader: NodeID?

    /// The maximum number of entries that one server may begin with.
    package static let maxEntries = 1_000_000
    /// The maximum number of initial entries across all servers, which limits memory use.
    package static let maxTotalEntries = 10_000_000

    private static let purpose = Purpose(162, "first-logs")

    package init() {}

    /// Returns the number of entries that each server begins with.
    package func lengths(servers: Int, seed: UInt64) -> [Int] {
      switch logs {
      case .same(let count): return Array(repeating: count, count: servers)
      case .each(let counts): return counts
      case .shuffled:
        let choices = Choices(seed: seed)
        var lengths = Array(1...servers)
        for index in lengths.indices.dropFirst() {
          let other = choices.choose(Self.purpose, Entities(UInt64(index)), 0, below: UInt64(index) + 1)
          lengths.swapAt(index, Int(other))
        }
        return lengths
      }
    }
  }
}

// MARK: - Variants

// Per-node settings, and the variants that nodes can be restarted with.
extension RaftSettings {
  /// Returns the settings of one server: those of the cluster, overridden by the node's and then by the variant's.
  ///
  /// - Parameter variant: an index into `variants`; nil for the settings that the node starts with.
  package func ofServer(_ node: NodeID?, variant: Int? = nil) -> RaftSettings {
    var settings = self
    for override in overrides(of: node, variant: variant) {
      // A variant can turn on what the node has turned off, and then continues from the cluster's values.
      if override.sets("healing") { settings.healing = settings.healing ?? healing }
      if override.sets("snapshots") { settings.snapshots = settings.snapshots ?? snapshots }
      override.apply(to: &settings)
    }
    return settings
  }

  /// Returns the settings of one server in a run. `randomize` does not change the keys of its node and its variant.
  func ofServer(_ node: NodeID?, variant: Int? = nil, seed: UInt64, in scenario: Scenario) -> RaftSettings {
    let configured = ofServer(node, variant: variant)
    guard configured.randomizes else { return configured }
    var cluster = self
    cluster.randomizes = true
    let setsSnapshots = overrides(of: node, variant: variant).contains { $0.sets("snapshots") }
    cluster.randomizesSnapshots = !setsSnapshots && (randomizes ? randomizesSnapshots : hasDefaultSnapshots)
    var settings = cluster.withDrawnValues(seed: seed, in: scenario).ofServer(node, variant: variant)
    settings.randomizes = false
    return settings
  }

  private func overrides(of node: NodeID?, variant: Int?) -> [RaftOverride] {
    [node.flatMap { nodeOverrides[$0] }, variant.map { variants[$0].override }].compactMap { $0 }
  }

  /// One node for each distinct set of initial settings. Nil stands for the nodes without overrides.
  private var distinctNodes: [NodeID?] {
    let overridesAll = !nodeOverrides.isEmpty && nodeOverrides.count == nodeNames.count
    return (overridesAll ? [] : [nil]) + nodeOverrides.keys.sorted()
  }

  private var distinctServers: [(node: NodeID?, variant: Int?)] {
    distinctNodes.flatMap { node in ([nil] + variants.indices.map(Optional.some)).map { (node, $0) } }
  }

  /// The settings of all servers, before randomization.
  package var mix: ServerMix { ServerMix(servers: distinctServers.map { ofServer($0.node, variant: $0.variant) }) }

  func mix(seed: UInt64, in scenario: Scenario) -> ServerMix {
    ServerMix(servers: distinctServers.map { ofServer($0.node, variant: $0.variant, seed: seed, in: scenario) })
  }

  package mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError) {
    nodeOverrides[node] = try RaftOverride(field, Self.serverKeys(nodeNames, hasInitialState: true), over: [self])
    try rejectHealingWithQuorumSystem(field)
  }

  package mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError) {
    let keys = Self.serverKeys(nodeNames, hasInitialState: false)
    // A variant may equal the cluster's settings, so that a sweep can include its control.
    let override = try RaftOverride(field, keys, over: distinctNodes.map { ofServer($0) })
    variants.append(Variant(name: name, override: override))
    try rejectHealingWithQuorumSystem(field)
  }

  private func rejectHealingWithQuorumSystem(_ field: Field) throws(ScenarioError) {
    guard let key = field.inner("quorums") ?? field.inner("healing") else { return }
    let mix = mix
    guard mix.healing != nil, mix.acceptedQuorums != nil else { return }
    throw key.error(
      "found 'healing' and a quorum system in one cluster; expected only one of them, because the safeguards of "
        + "'healing' count majorities")
  }

  package func written(ofNode node: NodeID) -> Tree.Pairs { nodeOverrides[node]?.written ?? [] }

  package func written(ofVariant index: Int) -> Tree.Pairs { variants[index].override.written }

  /// Rejects settings that make lease reads unsafe. A lease is valid only if no follower votes for another server
  /// within the leader's minimum election timeout, so the settings of all servers must be checked together.
  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {
    guard let workload, workload.plan.reads[Int(ReadMode.lease.rawValue)] > 0 else { return }
    guard rules.grantsLeases else {
      throw ScenarioError(
        at: (workload.field.inner("reads") ?? workload.field).value.location,
        "workload.reads: lease reads require 'check_quorum' and 'leader_stickiness', but one is off; expected both on, or another read mode"
      )
    }
    let servers = distinctServers
    let first = minElectionTimeout(of: servers[0].node, variant: nil)
    for (node, variant) in servers {
      let hasSameMinimum = minElectionTimeout(of: node, variant: variant) == first
      if hasSameMinimum, ofServer(node, variant: variant).rules.grantsLeases { continue }
      let key = variant == nil ? "nodes" : "variants"
      let name = variant.map { variants[$0].name } ?? nodeNames[node?.index ?? 0]
      throw ScenarioError(
        at: cluster.value.location,
        "cluster.\(key): \(quoted(name)) would make the lease reads in 'workload.reads' unsafe; "
          + "enable 'check_quorum' and 'leader_stickiness', and use the same minimum election timeout in all \(key)"
          + (mix.servers.contains(where: \.randomizes) ? " ('randomize' changes it)" : ""))
    }
  }

  private func minElectionTimeout(of node: NodeID?, variant: Int?) -> (configured: Nanoseconds, isRandomized: Bool)
  {
    let server = ofServer(node, variant: variant)
    let setsTimeout = overrides(of: node, variant: variant).contains { $0.sets("election_timeout") }
    return (server.rules.timing.minElectionTimeout, server.randomizes && !setsTimeout)
  }
}
