import FaultlineConfiguration
import FaultlineNode
import FaultlinePrimitives

/// Which directed links a partition cuts.
package enum PartitionShape: Hashable, Sendable {
  /// Separates ⌊n/2⌋ random nodes from the other nodes.
  case halves
  /// Separates the selected nodes from all other nodes, in both directions. The selected nodes can still reach each
  /// other.
  case isolate(Selector)
  /// Cuts the links from `from` to `to`, but not the reverse direction.
  case oneWay(from: Selector, to: Selector)
  /// Splits the nodes into two random halves and one bridge node that both halves can reach.
  case bridge
  /// Arranges the nodes in a random ring in which each can reach only its two neighbors.
  case ring
  /// Arranges the nodes in the given order in a ring in which each can reach only its two neighbors.
  case circle([NodeID])
  /// Separates the hosts of different groups. A host in no group keeps all its links.
  case groups([[NodeID]])
  /// Separates all zones, or all racks, from each other. An unassigned node keeps all its links.
  case domains(FailureDomain)
}

/// The durations for which flapping links are alternately down and up. The links start down, and each phase's
/// duration is sampled separately.
package struct Flap: Hashable, Sendable {
  package var up: Distribution
  package var down: Distribution

  package init(up: Distribution, down: Distribution) {
    self.up = up
    self.down = down
  }
}

/// A network partition: a fault that cuts links.
package struct Partition: Fault {
  package static let key = "partition"
  package static let blank = Partition(shape: .halves, holds: false)
  package var shape: PartitionShape
  /// Whether messages on a cut link, including those in flight, are delivered after the partition heals instead of
  /// being dropped.
  package var holds: Bool
  /// The flapping schedule; nil if the links stay down for the whole fault.
  package var flap: Flap?
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<Partition>] {
    [
      Key(
        key, \.shape, .shape(context),
        "Partitions the network: `halves`, `bridge`, `ring`, `zones`, `racks`, or a map with `isolate`, `groups`, `ring`, or `from` and `to`."
      ).page("reference/scenarios.md#partitions"),
      Key(
        "hold", \.holds, .flag,
        "Whether a `partition` delays messages until it heals instead of dropping them. Also applies to "
          + "messages already in flight."
      ),
      Key(
        "flap", \.flap, Flap.keys.format,
        "Makes the links cut by a `partition` alternate between down and up until the fault ends."
      ).listing(Flap.keys),
    ]
  }

  package func name(_ hosts: Hosts) -> String {
    "\(flap == nil ? "partition" : "flapping partition") \(hosts.name(shape))"
  }
  package var makesChoices: Bool { flap != nil }
  package var cut: LinkCut? { holds ? .held : .lost }
  package var effects: [FaultRecord.Effect] { [holds ? .messagesHeld : .messagesCut] }

  package func mapSelectors(_ transform: (Selector) -> Selector?) -> Partition? {
    var fault = self
    switch shape {
    case .isolate(let selector):
      guard let selector = transform(selector) else { return nil }
      fault.shape = .isolate(selector)
    case .oneWay(let from, let to):
      guard let from = transform(from), let to = transform(to) else { return nil }
      fault.shape = .oneWay(from: from, to: to)
    default: break
    }
    return fault
  }

  package func mapNamedHosts(_ transform: (NodeID) -> NodeID?) -> Partition? {
    var fault = self
    switch shape {
    case .groups(let groups):
      let rest = groups.map { $0.compactMap(transform) }.filter { !$0.isEmpty }
      guard rest.count >= 2 else { return nil }
      fault.shape = .groups(rest)
    case .circle(let order):
      let rest = order.compactMap(transform)
      guard rest.count >= 4 else { return nil }
      fault.shape = .circle(rest)
    default: break
    }
    return fault
  }

  package func resolved(by targets: TargetResolver) -> ResolvedFault? {
    guard let links = targets.pattern(shape) else { return nil }
    return ResolvedFault(
      FaultAction(Partition(shape: links.shape, holds: holds, flap: flap)), hosts: links.hosts, links: links)
  }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    simulation.endConnections(cutBy: fault)
    simulation.schedulePhase(of: fault, flap)
  }

  package func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    let next = simulation.changeFault(fault.number) {
      $0.phases += 1
      $0.isIdle.toggle()
    }
    guard let fault = next else { return }
    simulation.endConnections(cutBy: fault)
    simulation.update(fault)
    simulation.schedulePhase(of: fault, flap)
  }
}

extension Simulation {
  /// Closes the connections that the fault cuts, dropping in-flight messages. Senders are notified if the reverse
  /// link is open.
  fileprivate mutating func endConnections(cutBy fault: ActiveFault) {
    guard fault.action.fault.cut == .lost else { return }
    for number in links.links.indices
    where fault.acts(from: links.links[number].from, to: links.links[number].to) {
      links.links[number].end(.cut, by: Int32(fault.index))
      close(number, .cut)
      closeReverse(of: number, .cut)
    }
  }

  /// Schedules when flapping links next go up or down.
  fileprivate mutating func schedulePhase(of fault: ActiveFault, _ flap: Flap?) {
    guard let flap else { return }
    let entities = Entities(UInt64(fault.choiceKey.fault), UInt64(fault.choiceKey.number))
    let time = choices.choose(.flap, entities, UInt64(fault.phases), from: fault.isIdle ? flap.up : flap.down)
    queue.push(.faultPhaseEnds(fault.number), at: now + time)
  }
}

// MARK: - Scenarios

extension Hosts {
  fileprivate func name(_ shape: PartitionShape) -> String {
    switch shape {
    case .halves: "halves"
    case .bridge: "bridge"
    case .ring, .circle: "ring"
    case .domains(let domain): "\(domain.rawValue)s"
    case .isolate(let selector): "around \(name(selector))"
    case .oneWay(let from, let to): "\(name(from))→\(name(to))"
    case .groups(let groups): groups.prefix(4).map(name).joined(separator: " | ") + (groups.count > 4 ? " | …" : "")
    }
  }
}

extension Flap {
  fileprivate static let keys = Section(
    "The durations of the alternating up and down phases.",
    Flap(up: .constant(.milliseconds(1)), down: .constant(.milliseconds(1)))
  ) {
    Key("up", \.up, turn, "How long the flapping links stay up each time; at least 1 ms.").required
    Key(
      "down", \.down, turn, "How long the flapping links stay down each time; at least 1 ms. The links start down."
    ).required
  }

  /// The format of the up and down durations of a flapping link. Each must be at least 1 ms so that virtual time
  /// advances.
  private static let turn = Format<Distribution>.distribution.checked { distribution, field throws(ScenarioError) in
    guard distribution.minimum < .milliseconds(1) else { return }
    throw field.error("the shortest phase is \(Units.text(distribution.minimum)); expected at least 1ms")
  }
}

extension Format<PartitionShape> {
  /// The partition shapes that a scenario can select by keyword, with the minimum number of nodes for each.
  private static let words: [(word: String, shape: PartitionShape, nodes: Int)] = [
    ("halves", .halves, 2), ("bridge", .bridge, 3), ("ring", .ring, 4), ("zones", .domains(.zone), 0),
    ("racks", .domains(.rack), 0),
  ]

  fileprivate static func shape(_ context: FaultContext) -> Format {
    let hosts = context.hosts
    return Format(
      read: { field throws(ScenarioError) in
        if case .map = field.value.content { return try map(field, context) }
        let names = words.map(\.word)
        let expected = "\(alternatives(names)), or a map with isolate, groups, or from and to"
        let word = try field.text(expected)
        guard let (_, shape, nodes) = words.first(where: { $0.word == word }) else {
          throw field.mismatch(expected: expected + suggestion(for: word, among: names))
        }
        try hosts.rejectFewerNodes(than: nodes, field)
        if case .domains(let domain) = shape { try hosts.requireDomains(domain, field, atLeast: 2) }
        return shape
      },
      write: { shape in
        switch shape {
        case .circle(let order):
          .map("ring", .list(order.map { .word(hosts.name(of: $0)) }))
        case .isolate(let selector): .map("isolate", .selector(selector, hosts))
        case .oneWay(let from, let to):
          Tree.map([
            ("from", Tree.selector(from, hosts)), ("to", Tree.selector(to, hosts)),
          ])
        case .groups(let groups):
          .map("groups", .list(groups.map { .list($0.map { .word(hosts.name(of: $0)) }) }))
        default: .plain(words.first { $0.shape == shape }?.word ?? "")
        }
      },
      schema: schema)
  }

  private static func map(_ field: Field, _ context: FaultContext) throws(ScenarioError) -> PartitionShape {
    let hosts = context.hosts
    let fields = try FieldReader(field.value, name: field.name, keys: ["isolate", "from", "to", "groups", "ring"])
    let (key, inner) = try fields.exactlyOne(of: ["isolate", "groups", "ring", "from"])
    if key != "from", let to = fields.optional("to") {
      throw ScenarioError(at: to.keyLocation, "\(to.name) requires 'from'; found it with '\(key)'")
    }
    switch key {
    case "isolate":
      try hosts.rejectFewerNodes(than: 2, inner)
      return .isolate(try Format<Selector>.selector(context).read(inner))
    case "groups": return .groups(try hosts.partitionGroups(inner))
    case "ring":
      let order = try hosts.hosts(inner, nodesOnly: true)
      guard order.count == hosts.nodes.count, order.count >= 4 else {
        throw inner.mismatch(expected: "every node exactly once, and at least 4 nodes")
      }
      return .circle(order)
    default:
      let side = Format<Selector>.selector(context, hasOtherSide: true)
      let from = try side.read(inner)
      let to = try side.read(fields.required("to"))
      try fields.checkSides(from, to)
      return .oneWay(from: from, to: to)
    }
  }

  private static var schema: SchemaValue {
    let selector = ScenarioSchema.reference("selector")
    let names: SchemaValue = ["type": "array", "minItems": 1, "items": ScenarioSchema.reference("hostName")]
    return [
      "anyOf": [
        [
          "enum": .words(words.map(\.word)),
          "description": "The partition shape: random halves, halves that share one node, a ring, zones, or racks.",
        ],
        ScenarioSchema.map(
          "Separates some nodes from all others, in both directions.", required: ["isolate"],
          [("isolate", selector)]),
        ScenarioSchema.map(
          "Cuts the links in one direction.", required: ["from", "to"], [("from", selector), ("to", selector)]),
        ScenarioSchema.map(
          "Arranges all nodes in a ring in which each node can reach only its two neighbors.", required: ["ring"],
          [("ring", names)]),
        ScenarioSchema.map(
          "Separates hosts of different groups. An unlisted host keeps all its links.", required: ["groups"],
          [("groups", ["type": "array", "minItems": 2, "items": names])]),
      ]
    ]
  }
}

extension Hosts {
  fileprivate func rejectFewerNodes(than minNodes: Int, _ field: Field) throws(ScenarioError) {
    guard nodes.count < minNodes else { return }
    throw field.error(
      "this partition needs at least \(minNodes) nodes, and there "
        + (nodes.count == 1 ? "is 1" : "are \(nodes.count)"))
  }

  fileprivate func partitionGroups(_ field: Field) throws(ScenarioError) -> [[NodeID]] {
    let expected = "a list of at least two lists of hosts"
    let elements = try field.list(expected)
    guard elements.count >= 2 else { throw field.error("found a list of \(elements.count); expected \(expected)") }
    var groups: [[NodeID]] = []
    var seen: Set<NodeID> = []
    for element in elements {
      guard case .list(let members) = element.value.content else {
        throw element.mismatch(expected: "a list of hosts")
      }
      let group = try hosts(element)
      for (host, member) in zip(group, members) where !seen.insert(host).inserted {
        throw ScenarioError(
          at: member.location, "\(field.name): \(quoted(name(of: host))) is in two groups; expected it in one")
      }
      groups.append(group)
    }
    return groups
  }
}

extension FaultAction {
  package static func partition(_ shape: PartitionShape, hold: Bool = false, flap: Flap? = nil) -> FaultAction {
    FaultAction(Partition(shape: shape, holds: hold, flap: flap))
  }
}

// MARK: - Hunts

extension Partition: HuntedFault {
  package static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    guard target.testsRecovery else { return [] }
    let partition = FaultAction.partition(.groups([target.callers, [target.node]]))
    return [
      Experiment("partition", .common, partition),
      Experiment("repeated partitions", .variation, partition, course: .repeated),
      Experiment("long partition", .variation, partition, course: .long),
    ]
  }

  package static func traits(in space: FaultSpace) -> HuntTraits? { HuntTraits(weight: space.isSingleNode ? 1 : 5) }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    let (from, to) = source.links(of: target)
    let nodes = source.space.hosts.nodes.count
    var shapes: [PartitionShape] = [.oneWay(from: from, to: to), .oneWay(from: from, to: to)]
    if nodes > 1 { shapes += [.isolate(target), .isolate(target)] }
    if source.space.targetsMinority {
      shapes.append(.isolate(.hosts(source.victims)))
    } else {
      shapes += (nodes > 1 ? [.halves] : []) + (nodes > 2 ? [.bridge] : []) + (nodes > 3 ? [.ring] : [])
    }
    return [
      FaultAction(Partition(shape: source.draws.one(of: shapes), holds: source.draws.happens(.partitionHolds)))
    ]
  }

  package func mutated(_ draws: Draws) -> Partition { Partition(shape: shape, holds: !holds, flap: flap) }

  package var simplified: [Partition] { holds || flap != nil ? [Partition(shape: shape, holds: false)] : [] }
}
