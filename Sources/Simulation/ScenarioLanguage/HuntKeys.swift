import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

extension HuntPlan {
  static let keys = Section(
    "Settings for `faultline hunt`. Other commands ignore them. See [hunt.md](../how-to/hunt.md).", HuntPlan()
  ) {
    Key(
      "with", \.added, .kinds, "Fault kinds to inject in addition to the defaults: `wipe`, `damage` or `io_error`."
    )
    .written { !$0.added.isEmpty }.otherwise("none")
    Key("without", \.removed, .kinds, "Fault kinds to exclude, such as `[crash, power]`.")
      .written { !$0.removed.isEmpty }.otherwise("none")
    Key(
      "nodes", \.targetsMinority, .word(["all": false, "minority": true]),
      "Which nodes faults can target: `all`, or a `minority` that stays fixed throughout each run.")
    Key(
      "spare", \.exemptNodes, .list("node names"),
      "The nodes that are exempt from faults, such as a node that runs tests."
    )
    .written { !$0.exemptNodes.isEmpty }.otherwise("none")
    Key("clock_error", \.clockError, .positiveDuration, "The maximum wall-clock error that the hunt introduces.")
    Key(
      "longest_outage", \.longestOutage, .duration(.zero ... .seconds(86_400)),
      "How long a dependency is down in its long outage, or `0s` for no long faults. The run grows to fit it."
    ).written { $0.longestOutage != HuntPlan().longestOutage }
    Key(
      "actions", ["type": "array", "items": ScenarioSchema.fault(FaultParameters.branch)],
      "Custom faults to inject, in `one_of` syntax: `[{run: {nodes: leader, command: etcdctl defrag}}]`."
    ).otherwise("none")
    Key(
      "vary", \.variedSettings, .variedSettings,
      "Settings for which each run draws a value from a range or a list, such as `{workload.keys: 1..20}`."
    ).written { !$0.variedSettings.isEmpty }.otherwise("none").page("how-to/hunt.md#vary-settings")
  }

  init(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    self = try Self.keys.read(field)
    for name in try exemptNodes.isEmpty ? [] : field.inner("spare")?.oneOrMore("") ?? [] {
      _ = try name.word(of: context.hosts.nodes)
    }
    let victims = context.hosts.nodes.count { !exemptNodes.contains($0) }
    guard victims > 0 else {
      throw (field.inner("spare") ?? field).error("all nodes are spared; leave at least one as a fault target")
    }
    if targetsMinority, victims < 3 {
      throw (field.inner("nodes") ?? field).mismatch(expected: "all, because a minority needs at least 3 nodes")
    }
    for element in try field.inner("actions")?.list("a list of actions") ?? [] {
      actions.append(try ScenarioReader.branch(element, min(.seconds(30), context.span.duration / 4), context))
    }
  }
}

extension Scenario {
  package var huntSection: Tree {
    let plan = hunt ?? HuntPlan()
    let branches = Tree.list(plan.actions.map { Tree.branch($0, FaultContext(hosts: hosts)) })
    return Tree.map(HuntPlan.keys.write(plan) + (plan.actions.isEmpty ? [] : [("actions", branches)]))
  }
}

extension Tree {
  static func branch(_ branch: PlannedFault.Branch, _ context: FaultContext) -> Tree {
    let terms = FaultParameters(length: branch.duration > .zero ? branch.length : nil, weight: branch.weight)
    return map(branch.action.fault.written(context) + FaultParameters.branch.write(terms))
  }
}

extension FindingReference {
  static let keys = Section("The finding that this scenario reproduces. Hunts write this key.", FindingReference())
  {
    Key("id", \.id, .text, "The ID of the finding.").required
    Key("seeds", \.seeds, .integer(0...10_000), "The number of seeds that `run` tries before it passes.")
  }
}

extension HuntKind {
  fileprivate static let known = all(in: FaultContext.allKinds)

  fileprivate static func read(_ field: Field) throws(ScenarioError) -> HuntKind {
    let name = try field.word(of: known.map(\.name))
    return known.first { $0.name == name }!
  }
}

extension Format<[HuntKind]> {
  fileprivate static let kinds = Format(
    read: { field throws(ScenarioError) in try field.oneOrMore("a list of fault kinds").map(HuntKind.read) },
    write: { Tree.list($0.map { .plain($0.name) }) },
    schema: ["type": "array", "items": ["enum": .words(HuntKind.known.map(\.name))]])
}
