import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRaft
import FaultlineScenarios
import FaultlineWorkloads

// Per-node settings, and the variants that nodes can be restarted with.

extension RaftSettings {
  package mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError) {
    let version = try Self.nodeKeys.read(field).wireVersion
    if field.inner("wire_version") != nil { ownVersions.append(OwnVersion(node: node, wireVersion: version)) }
  }

  package func written(ofNode node: NodeID) -> CanonicalYAML.Pairs {
    guard let own = ownVersions.first(where: { $0.node == node }) else { return [] }
    return Self.nodeKeys.write(RaftSettings(wireVersion: own.wireVersion))
  }

  package mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError) {
    guard !randomizes else {
      throw ScenarioError(
        at: field.keyLocation,
        "\(field.name) conflicts with 'randomize', which chooses all settings; expected only one of them")
    }
    let settings = try Self.variantKeys.read(field, over: self)
    let version = field.inner("wire_version").map { _ in settings.wireVersion }
    let changesVersion = version.map { $0 != wireVersion || ownVersions.contains { $0.wireVersion != version } }
    guard settings.rules != rules || changesVersion == true else {
      throw ScenarioError(
        at: field.value.location, "\(field.name) is identical to 'cluster.raft'; expected different settings")
    }
    variants.append(Variant(name: name, rules: settings.rules, wireVersion: version))
  }

  package func written(ofVariant index: Int) -> CanonicalYAML.Pairs {
    let variant = variants[index]
    let settings = RaftSettings(rules: variant.rules, wireVersion: variant.wireVersion ?? .newest)
    return Self.variantKeys.write(settings).filter {
      $0.key != "wire_version" || variant.wireVersion != nil
    }
  }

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
    for variant in variants
    where !variant.rules.grantsLeases || variant.rules.timing.minElectionTimeout != rules.timing.minElectionTimeout
    {
      throw ScenarioError(
        at: cluster.value.location,
        "cluster.variants: \(quoted(variant.name)) would make the lease reads in 'workload.reads' unsafe; "
          + "enable 'check_quorum' and 'leader_stickiness', and use the same minimum election timeout in all variants"
      )
    }
  }
}
