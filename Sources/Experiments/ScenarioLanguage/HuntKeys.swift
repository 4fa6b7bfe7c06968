import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

extension HuntPlan {
  static let keys = Section(
    "What `faultline hunt` may do. Other commands ignore it. See [hunt.md](../how-to/hunt.md).", HuntPlan()
  ) {
    Key("with", \.added, .kinds, "Further kinds of faults: `wipe`, `damage` or `io_error`.")
      .written { !$0.added.isEmpty }.otherwise("none")
    Key("without", \.removed, .kinds, "Kinds of faults that are left out, such as `[crash, power]`.")
      .written { !$0.removed.isEmpty }.otherwise("none")
    Key(
      "nodes", \.sparesMajority, .word(["all": false, "minority": true]),
      "With `minority`, all faults of a run act on the same minority of the nodes.")
    Key(
      "spare", \.spared, .list("names of nodes"), "Nodes at which no fault is aimed, such as one that runs tests."
    )
    .written { !$0.spared.isEmpty }.otherwise("none")
    Key("clock_error", \.clockError, .positiveDuration, "The most by which the hunt makes a wall clock wrong.")
    Key(
      "actions", ["type": "array", "items": ScenarioSchema.fault(FaultTerms.branch)],
      "Further faults, as in `one_of`: `[{run: {nodes: leader, command: etcdctl defrag}}]`."
    ).otherwise("none")
  }

  init(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    self = try Self.keys.read(field)
    for name in try spared.isEmpty ? [] : field.inner("spare")?.oneOrMore("") ?? [] {
      _ = try name.word(of: context.hosts.nodes)
    }
    let victims = context.hosts.nodes.count { !spared.contains($0) }
    guard victims > 0 else {
      throw (field.inner("spare") ?? field).error("all nodes are spared; expected one that is not")
    }
    if sparesMajority, victims < 3 {
      throw (field.inner("nodes") ?? field).mismatch(expected: "all: a minority is nobody in fewer than 3 nodes")
    }
    for element in try field.inner("actions")?.list("a list of actions") ?? [] {
      actions.append(try ScenarioReader.branch(element, min(.seconds(30), context.span.duration / 4), context))
    }
  }
}

extension Scenario {
  /// The section `hunt` as YAML.
  package var huntText: String {
    let plan = hunt ?? HuntPlan()
    let branches = Spelling.list(plan.actions.map { Spelling.branch($0, FaultContext(hosts: hosts)) })
    return Spelling.map(HuntPlan.keys.write(plan) + (plan.actions.isEmpty ? [] : [("actions", branches)]))
  }
}

extension Spelling {
  static func branch(_ branch: PlannedFault.Branch, _ context: FaultContext) -> String {
    let terms = FaultTerms(length: branch.duration > .zero ? branch.length : nil, weight: branch.weight)
    return map(branch.action.fault.written(context) + FaultTerms.branch.write(terms))
  }
}

extension Format<[HuntPlan.Kind]> {
  fileprivate static let kinds = Format(
    read: { field throws(ScenarioError) in
      try field.oneOrMore("a list of kinds of faults").map { one throws(ScenarioError) in
        try one.word(HuntPlan.Kind.self)
      }
    },
    write: { Spelling.list($0.map(\.rawValue)) },
    schema: ["type": "array", "items": ["enum": .words(HuntPlan.Kind.allCases.map(\.rawValue))]])
}
