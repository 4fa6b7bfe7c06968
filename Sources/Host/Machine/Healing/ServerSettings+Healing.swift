import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineIncidents
import FaultlineObservation
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineScenarios

extension ServerSettings: PolicySettings {
  package var policyCommands: [PolicyCommand] { healing?.healer.command.map { [$0] } ?? [] }

  /// The nodes that are members or can become members.
  var candidates: [Int] { membership.map { members(of: $0.role) } ?? Array(nodes.indices) }
  var initialMembers: [NodeID] { candidates.map { NodeID(UInt32($0)) }.filter { !absent.contains($0) } }

  private var memberValues: [String: ValueSource] { program(of: candidates[0]).values }
  var membershipSource: MembershipSource? {
    membership.map { MembershipSource($0, memberValues, candidates: candidates) }
  }

  /// The group of a scenario with a `membership`.
  var reportedGroup: GroupPlan {
    var group = GroupPlan(members: initialMembers)
    group.spares = absent.filter { candidates.contains($0.index) }
    group.loop = healing?.healer.timeScale
    group.reportsMembership = true
    return group
  }

  package var withoutRemediations: ServerSettings? {
    guard let healing else { return nil }
    var settings = self
    settings.healing?.healer = healing.healer.withoutRemediations
    return settings
  }

  /// Returns false for a node that runs only the control loop or a proxy, or nothing.
  func hasServer(_ node: Int) -> Bool {
    let own = program(of: node)
    guard own.toxiproxy == nil, !isSuiteAlone else { return false }
    return nodes[node] != healing?.node || candidates.contains(node) || own.command != program.command
      || own.container.source != program.container.source
  }

  func healingRun(in scenario: Scenario) -> HealingRun? {
    guard var healing, let membershipSource else { return nil }
    healing.healer.loop.remediations.formIntersection(healing.mappedRemediations)
    healing.healer = healing.healer.prepared(
      size: initialMembers.count, nodes: nodes, domains: scenario.cluster.failureDomains)
    return HealingRun(healing, membershipSource, memberValues)
  }

  /// Checks the parts of `membership` and `healing` that depend on other sections.
  func checkHealing(_ section: Field) throws(ScenarioError) {
    if let field = section.inner("membership"), initialMembers.isEmpty {
      throw field.error("all nodes of the role are absent; expected at least one member")
    }
    for (key, name) in membership?.valueNames ?? [:] {
      try memberValues.checkRequested(name, in: section.inner("membership")?.inner(key) ?? section)
    }
    guard let field = section.inner("healing") else { return }
    for name in healing?.valueNames ?? [] {
      try memberValues.checkRequested(name, in: field.inner("sensors") ?? field)
    }
    guard membership != nil else { throw field.keyError("the loop cannot find the members; add `membership`") }
    try checkVariants(in: field)
  }

  private func checkVariants(in field: Field) throws(ScenarioError) {
    if let variant = field.inner("start")?.inner("variant") {
      _ = try variant.word(of: [Scenario.baseVariant] + variantNames)
    }
    for inner in field.entries?.map(\.field) ?? (try? field.list("actions")) ?? [] { try checkVariants(in: inner) }
  }
}
