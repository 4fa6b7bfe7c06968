import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineRaft
import FaultlineScenarios
import FaultlineWorkloads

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
