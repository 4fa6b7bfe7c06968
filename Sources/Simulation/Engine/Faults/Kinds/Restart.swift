import FaultlineConfiguration

/// A fault that crashes processes and restarts them immediately.
package struct Restart: Procedure {
  package static let key = "restart"
  package static let blank = Restart(hosts: .random)
  package var hosts: Selector
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<Restart>] {
    onlyHosts("Crashes the selected processes and restarts them immediately.", context)
  }

  package var instantName: String? { "a restart" }
  package var instructions: [Instruction] { [Instruction(.crash(variant: nil, downFor: .zero), on: nil)] }
}

/// A fault that crashes nodes and immediately restarts them with another program variant. The change is permanent.
package struct Reconfiguration: Procedure {
  package static let key = "reconfigure"
  package static let blank = Reconfiguration(hosts: .random, variant: 0)
  package var hosts: Selector
  package var variant: Int

  package static func keys(_ context: FaultContext) -> [Key<Reconfiguration>] {
    let nodes = Format<Selector>.selector(context).checked { selector, field throws(ScenarioError) in
      guard context.hosts.hasClients(selector) else { return }
      throw field.mismatch(expected: "only nodes, because clients have no settings")
    }
    return settings(
      "Crashes processes and immediately restarts them with another program variant. The change is permanent."
    ) {
      Key("nodes", \.hosts, nodes, "The nodes whose processes restart.").required
      Key(
        "variant", \.variant, .variant(context),
        "The program variant to switch to: a name from `cluster.variants`, or `base` for the original settings."
      ).required
    }
  }

  package func name(_ hosts: Hosts) -> String {
    "reconfigure \(hosts.name(self.hosts)) as \(hosts.variants[variant])"
  }
  package var instantName: String? { "a reconfiguration" }
  package var instructions: [Instruction] { [Instruction(.crash(variant: variant, downFor: .zero), on: nil)] }
}

extension Hosts {
  package func hasClients(_ selector: Selector) -> Bool {
    switch selector {
    case .clients: true
    case .hosts(let members): members.contains { $0.index >= nodes.count }
    default: false
    }
  }
}

extension Format<Int> {
  /// Returns a format that parses the name of a cluster variant into the variant's index.
  package static func variant(_ context: FaultContext) -> Format {
    let variants = context.hosts.variants
    return Format(
      read: { field throws(ScenarioError) in
        guard variants.count > 1 else {
          throw field.keyError("the cluster has no variants; define at least one in 'cluster.variants'")
        }
        return variants.firstIndex(of: try field.word(of: variants)) ?? 0
      },
      write: { variants.indices.contains($0) ? Tree.word(variants[$0]) : .plain("") }, schema: ["type": "string"])
  }
}

extension FaultAction {
  package static func restart(_ hosts: Selector) -> FaultAction { FaultAction(Restart(hosts: hosts)) }
  package static func reconfigure(_ hosts: Selector, variant: Int) -> FaultAction {
    FaultAction(Reconfiguration(hosts: hosts, variant: variant))
  }
}
