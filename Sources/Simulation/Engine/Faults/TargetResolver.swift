import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage

/// Resolves selectors against the current cluster state. Random choices are keyed by the fault, its occurrence and
/// the selector's `Role`.
package struct TargetResolver {
  /// The current state of each process: nodes first, then clients, then services.
  let processes: [(isUp: Bool, status: Status)]
  let nodes: Int
  let clients: Int
  let tags: [Tag]
  let domains: FailureDomains
  let choices: Choices
  let fault: UInt32
  let occurrence: UInt32
  let hasRealPrograms: Bool
  /// The nodes that selectors skip: absent nodes and nodes outside the selected role.
  var excluded: Set<NodeID>
  var nodesByState: [Selector.State: NodeID] = [:]

  package enum Role: UInt64 { case first, second, shape }

  /// Returns the hosts that `selector` currently matches, or nil if there are none.
  ///
  /// `other` holds the nodes at the opposite end of a link fault. They are excluded from the `others` selector and,
  /// unless `role` is `first`, from the `random` and `several` selectors. Hosts in `avoided` are never picked at
  /// random.
  package func hosts(
    _ selector: Selector, role: Role = .first, besides other: [NodeID] = [], avoiding avoided: [NodeID] = []
  ) -> [NodeID]? {
    func drawn(_ count: Int) -> [NodeID] {
      Array(shuffledNodes(role).filter { !avoided.contains($0) }.prefix(count)).sorted()
    }
    func mayDraw(_ node: NodeID) -> Bool { !avoided.contains(node) && (role == .first || !other.contains(node)) }
    let found: [NodeID]
    switch selector {
    case .hosts(let hosts): found = hosts
    case .tagged(let tag): found = leader(tagged: tag).map { [$0] } ?? []
    case .allTagged(let tag): found = live.filter { has(tag, $0) }
    case .random:
      let live = live.filter(mayDraw)
      guard !live.isEmpty else { return nil }
      found = [live[draw(role, below: live.count)]]
    case .several(let count):
      let order = shuffledNodes(role).filter { processes[$0.index].isUp && mayDraw($0) }
      guard order.count >= count else { return nil }
      found = order.prefix(count).sorted()
    case .majority: found = drawn(members / 2 + 1)
    case .minority: found = drawn((members - 1) / 2)
    case .some: found = drawn(draw(role, below: max(1, (members - 1) / 2)) + 1)
    case .among(let group, let selector):
      var within = self
      within.excluded.formUnion(allNodes.filter { !group.contains($0) })
      return within.hosts(selector, role: role, besides: other, avoiding: avoided)
    case .state(let state): found = allNodes.filter { $0 == nodesByState[state] }
    case .all: found = allNodes
    case .others: found = allNodes.filter { !other.contains($0) }
    case .clients: found = (nodes..<(nodes + clients)).map { NodeID(UInt32($0)) }
    case .domain(let domain, let choice): found = members(of: domain, choice, role, avoiding: avoided)
    }
    return found.isEmpty ? nil : found
  }

  private func members(
    of domain: FailureDomain, _ choice: DomainChoice, _ role: Role, avoiding avoided: [NodeID]
  ) -> [NodeID] {
    switch choice {
    case .number(let number): return domains[domain][number]
    case .random:
      let live = domains[domain].filter {
        $0.contains { processes[$0.index].isUp } && !$0.allSatisfy(avoided.contains)
      }
      return live.isEmpty ? [] : live[draw(role, below: live.count)]
    case .ofTagged(let tag):
      guard let leader = leader(tagged: tag) else { return [] }
      return domains[domain].first { $0.contains(leader) } ?? []
    }
  }

  /// Resolves a link fault's `from` and `to` selectors to hosts. If both selectors randomly pick the same host, one
  /// of them picks again. Returns nil if no link connects the resulting hosts.
  package func sides(_ from: Selector, _ to: Selector) -> (from: [NodeID], to: [NodeID])? {
    func linked(_ from: [NodeID]?, _ to: [NodeID]?) -> (from: [NodeID], to: [NodeID])? {
      guard let from, let to, from.contains(where: { one in to.contains { $0 != one } }) else { return nil }
      return (from, to)
    }
    if case .others = from {
      guard let to = hosts(to, role: .second) else { return nil }
      return linked(hosts(from, besides: to), to)
    }
    guard let first = hosts(from) else { return nil }
    if let sides = linked(first, hosts(to, role: .second, besides: first)) { return sides }
    // If the first side contains all nodes, a random node cannot be outside of it, and may be one of them.
    guard let second = hosts(to, role: .second) else { return nil }
    return linked(first, second) ?? linked(first, hosts(to, role: .second, avoiding: first))
      ?? linked(hosts(from, avoiding: second), second)
  }

  /// A random choice of which unsynced changes survive a power loss in real programs; nil for simulated programs.
  var survival: Survival? {
    guard hasRealPrograms else { return nil }
    let number = choices.choose(.survival, Entities(UInt64(fault)), UInt64(occurrence), below: 80_000)
    return number % 8 < 3 ? .nothing : number % 8 == 3 ? .everything : .part(UInt32(number / 8))
  }

  // MARK: Nodes

  private func has(_ tag: String, _ node: NodeID) -> Bool {
    tags.contains { $0.name.description == tag && processes[node.index].status.has($0.bit) }
  }

  /// Returns the live node with the given tag, choosing the highest epoch if there are several. Ties need no
  /// special handling here, because the checker reports them as an invariant violation.
  private func leader(tagged tag: String) -> NodeID? {
    let tagged = live.filter { has(tag, $0) }
    let highest = tagged.map { processes[$0.index].status.epoch }.max()
    return tagged.first { processes[$0.index].status.epoch == highest }
  }

  /// The number of nodes that selectors can match.
  var members: Int { nodes - excluded.count }
  private var allNodes: [NodeID] { (0..<nodes).map { NodeID(UInt32($0)) }.filter { !excluded.contains($0) } }
  private var live: [NodeID] { allNodes.filter { processes[$0.index].isUp } }

  private func draw(_ role: Role, below bound: Int) -> Int {
    let entities = Entities(UInt64(fault), role.rawValue)
    return Int(choices.choose(.faultTarget, entities, UInt64(occurrence), below: UInt64(bound)))
  }

  func shuffledNodes(_ role: Role) -> [NodeID] {
    choices.permutation(nodes, .faultShape, UInt64(occurrence)) { last in
      Entities(UInt64(fault) << 32 | last, role.rawValue)
    }.map { NodeID(UInt32($0)) }.filter { !excluded.contains($0) }
  }
}

extension Choices {
  /// Returns a random permutation of `0..<count` (Fisher–Yates shuffle). `key` maps each position to the identifier
  /// of the random choice made for that position.
  func permutation(
    _ count: Int, _ purpose: Purpose, _ occurrence: UInt64, key: (_ last: UInt64) -> Entities
  ) -> [Int] {
    var order = Array(0..<count)
    for last in stride(from: count - 1, to: 0, by: -1) {
      order.swapAt(last, Int(choose(purpose, key(UInt64(last)), occurrence, below: UInt64(last + 1))))
    }
    return order
  }
}

extension Simulation {
  package func targets(_ choiceKey: PlannedFault.ChoiceKey) -> TargetResolver {
    TargetResolver(
      processes: processes.map { ($0.state != .down, $0.status) }
        + repeatElement((true, Status(tags: 0, epoch: 0)), count: hostCount - processes.count),
      nodes: plan.nodes, clients: processes.count - plan.nodes - plan.services, tags: plan.interface.tags,
      domains: plan.domains, choices: choices, fault: choiceKey.fault,
      occurrence: choiceKey.number, hasRealPrograms: hasSystem, excluded: Set(absent),
      nodesByState: nodesByState())
  }
}
