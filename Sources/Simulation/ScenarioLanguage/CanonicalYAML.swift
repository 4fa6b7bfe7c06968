import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

extension Tree {
  static func choice(_ choice: NamedChoice, _ hosts: Hosts) -> Pairs {
    var pairs: Pairs
    switch choice.subject {
    case .message(let kind, let from, let to):
      pairs = [
        ("message", plain(hosts.program.messageKinds[Int(kind)])), ("from", word(hosts.name(of: from))),
        ("to", word(hosts.name(of: to))), ("number", number(choice.number)),
      ]
    case .node(let node): pairs = [("node", word(hosts.name(of: node))), ("number", number(choice.number))]
    case .fault(let id): pairs = [("fault", number(id)), ("number", number(choice.number))]
    case .operation: pairs = [("operation", number(choice.number))]
    }
    let value: Tree =
      switch choice.value {
      case .truth(let truth): plain("\(truth)")
      case .number(let count): number(count)
      case .length(let length): duration(length)
      }
    return pairs + [(NamedChoice.Purposes.word(choice.purpose), value)]
  }

  /// Returns a cluster's `roles` section. Returns nil if roles cannot fully describe the nodes, or if a plain list
  /// of nodes would be no longer.
  static func roles(_ cluster: Scenario.Cluster) -> Pairs? {
    guard let program = cluster.program.processes else { return nil }
    let own = cluster.nodes.indices.map { map(program.written(ofNode: NodeID(UInt32($0)))) }
    let roles = Hosts.roles(of: cluster.nodes).map { role in
      (name: role, nodes: cluster.nodes.indices.filter { Hosts.role(of: cluster.nodes[$0]) == role })
    }
    let names = roles.flatMap { role in
      cluster.nodes[role.nodes[0]] == role.name ? [role.name] : role.nodes.indices.map { "\(role.name)\($0 + 1)" }
    }
    guard names == cluster.nodes,
      roles.allSatisfy({ role in role.nodes.allSatisfy { own[$0] == own[role.nodes[0]] } }),
      roles.allSatisfy({ ScenarioReader.isName($0.name, limit: 28) && !Grammar.reservedRoles.contains($0.name) }),
      roles.contains(where: { $0.nodes.count > 1 && own[$0.nodes[0]] != map([]) })
    else { return nil }
    return roles.map { role in
      let count: Pairs = cluster.nodes[role.nodes[0]] == role.name ? [] : [("count", number(role.nodes.count))]
      let settings: Pairs =
        own[role.nodes[0]] == map([]) ? [] : [(cluster.program.kind.section, own[role.nodes[0]])]
      return (role.name, map(count + settings))
    }
  }

  static func nodes(_ cluster: Scenario.Cluster) -> Tree {
    let program = cluster.program
    let own = cluster.nodes.indices.map { program.varied?.written(ofNode: NodeID(UInt32($0))) ?? [] }
    let numbered = cluster.nodes == program.kind.nodeNames(count: cluster.nodes.count)
    if numbered, own.allSatisfy(\.isEmpty) { return number(cluster.nodes.count) }
    return list(
      zip(cluster.nodes, own).map { name, own in
        own.isEmpty ? word(name) : map([("name", word(name)), (program.kind.section, map(own))])
      })
  }
}

// MARK: - Sweeps

extension Tree {
  static func sweep(_ plan: SweepPlan) -> Tree {
    var pairs: Pairs = []
    if let seeds = plan.seeds { pairs.append(("seeds", plain("\(seeds.lowerBound)..\(seeds.upperBound)"))) }
    if !plan.variations.isEmpty {
      pairs.append(("vary", map(plan.variations.map { ($0.key, list($0.alternatives)) })))
    }
    return map(pairs)
  }
}
