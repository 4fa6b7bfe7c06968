import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineHealing
import FaultlineIncidents
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineScenarios

extension ServerSettings: PolicySettings {
  package var policyCommands: [PolicyCommand] { healing?.healer.command.map { [$0] } ?? [] }

  /// The nodes that are members or can become members.
  var candidates: [Int] { membership.map { members(of: $0.role) } ?? Array(nodes.indices) }
  var initialMembers: [NodeID] { candidates.map { NodeID(UInt32($0)) }.filter { !absent.contains($0) } }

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

  /// Returns false for a node that only runs the control loop.
  func hasServer(_ node: Int) -> Bool {
    let own = program(of: node)
    guard own.toxiproxy == nil else { return false }
    return nodes[node] != healing?.node || candidates.contains(node) || own.command != program.command
      || own.container.source != program.container.source
  }

  func healingRun(in scenario: Scenario) -> HealingRun? {
    guard var healing, let membership else { return nil }
    healing.healer.loop.remediations.formIntersection(healing.mappedRemediations)
    healing.healer = healing.healer.prepared(
      size: initialMembers.count, nodes: nodes, domains: scenario.cluster.failureDomains)
    return HealingRun(healing, membership, candidates: candidates)
  }

  /// Checks the parts of `membership` and `healing` that depend on other sections.
  func checkHealing(_ section: Field) throws(ScenarioError) {
    if let field = section.inner("membership"), initialMembers.isEmpty {
      throw field.error("all nodes of the role are absent; expected at least one member")
    }
    guard let field = section.inner("healing") else { return }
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
