import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

extension Spelling {
  static func choice(_ choice: NamedChoice, _ hosts: Hosts) -> Pairs {
    var pairs: Pairs
    switch choice.subject {
    case .message(let kind, let from, let to):
      pairs = [
        ("message", hosts.program.messageKinds[Int(kind)]), ("from", word(hosts.name(of: from))),
        ("to", word(hosts.name(of: to))), ("number", "\(choice.number)"),
      ]
    case .node(let node): pairs = [("node", word(hosts.name(of: node))), ("number", "\(choice.number)")]
    case .fault(let id): pairs = [("fault", "\(id)"), ("number", "\(choice.number)")]
    case .operation: pairs = [("operation", "\(choice.number)")]
    }
    let value =
      switch choice.value {
      case .truth(let truth): "\(truth)"
      case .number(let number): "\(number)"
      case .length(let length): Units.text(length)
      }
    return pairs + [(NamedChoice.Words.word(choice.purpose), value)]
  }

  static func nodes(_ cluster: Scenario.Cluster) -> String {
    let program = cluster.program
    let own = cluster.nodes.indices.map { program.varied?.written(ofNode: NodeID(UInt32($0))) ?? [] }
    let numbered = cluster.nodes == program.kind.nodeNames(count: cluster.nodes.count)
    if numbered, own.allSatisfy(\.isEmpty) { return "\(cluster.nodes.count)" }
    return list(
      zip(cluster.nodes, own).map { name, own in
        own.isEmpty ? word(name) : map([("name", word(name)), (program.kind.section, map(own))])
      })
  }
}
