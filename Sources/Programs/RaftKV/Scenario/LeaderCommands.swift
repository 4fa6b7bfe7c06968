import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

/// One part of a membership change: what to do, and with which servers.
package struct MembershipPart: Hashable, Sendable {
  package enum Wish: String, Hashable, Sendable, CaseIterable { case add, learn, remove, turn }

  package var wish: Wish
  package var who: Selector
}

/// The leader is told to change the membership. An empty list tells it to abandon a change that is in progress.
package struct MembershipCommand: Fault {
  package static let key = "membership"
  package static let blank = MembershipCommand(parts: [])
  package var parts: [MembershipPart]

  package static func keys(_ context: FaultContext) -> [Key<MembershipCommand>] {
    [
      Key(
        key, \.parts, .membership(context),
        "The leader is told to change the membership: `add` makes servers voters, `learn` makes them learners, `remove` removes them, and `turn` removes those that vote and adds those that do not. `abandon` abandons a change that waits for learners. Without a leader, the fault waits for one for at most a second."
      ).page("reference/raft.md#membership")
    ]
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    try context.refuseWithoutLeader(field)
  }

  package func name(_ hosts: Hosts) -> String {
    parts.isEmpty
      ? "abandon the change of the membership"
      : "membership: " + parts.map { "\($0.wish.rawValue) \(hosts.name($0.who))" }.joined(separator: ", ")
  }
  package var instantName: String? { "a command" }

  package func mapSelectors(_ other: (Selector) -> Selector?) -> MembershipCommand? {
    let rest = parts.compactMap { part in other(part.who).map { MembershipPart(wish: part.wish, who: $0) } }
    return rest.isEmpty && !parts.isEmpty ? nil : MembershipCommand(parts: rest)
  }

  package func resolved(by targets: TargetChoice) -> ResolvedFault? {
    guard let leader = targets.leader else { return nil }
    guard !parts.isEmpty else { return ResolvedFault(FaultAction(self), hosts: [leader]) }
    var found: [MembershipPart.Wish: [NodeID]] = [:]
    var all: [NodeID] = []
    for (place, part) in parts.enumerated() {
      // A host that was found for one part of the change is not drawn for another.
      let earlier = MembershipPart.Wish.allCases.flatMap { found[$0] ?? [] }
      guard let hosts = targets.hosts(part.who, role: place == 0 ? .first : .second, besides: earlier) else {
        return nil
      }
      found[part.wish, default: []] += hosts
      all += hosts
    }
    let resolved = MembershipPart.Wish.allCases.compactMap { wish in
      found[wish].map { MembershipPart(wish: wish, who: .hosts($0)) }
    }
    return ResolvedFault(FaultAction(MembershipCommand(parts: resolved)), hosts: Set(all).sorted())
  }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    func hosts(_ wish: MembershipPart.Wish) -> [NodeID] {
      if case .hosts(let hosts)? = parts.first(where: { $0.wish == wish })?.who { hosts } else { [] }
    }
    let command =
      parts.isEmpty
      ? AdminCommand.abandon
      : .membership(adding: hosts(.add), learning: hosts(.learn), removing: hosts(.remove), turning: hosts(.turn))
    guard let leader = simulation.targets(fault.choiceKey).leader else { return }
    simulation.give(command, to: leader, by: fault)
  }
}

/// The leader is told to transfer leadership to the selected server. If several are selected, it chooses the voter with
/// the longest log.
package struct LeadershipTransfer: HostFault {
  package static let key = "transfer_leadership"
  package static let blank = LeadershipTransfer(hosts: .random)
  package var hosts: Selector

  package static func keys(_ context: FaultContext) -> [Key<LeadershipTransfer>] {
    [
      Key(
        key, \.hosts, .selector(context),
        "The leader is told to transfer leadership to this server. If several are selected, the one with the longest log takes over."
      ).page("reference/raft.md#leadership-transfer")
    ]
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    try context.refuseWithoutLeader(field)
  }

  package func name(_ hosts: Hosts) -> String { "leadership transfer to \(hosts.name(self.hosts))" }
  package var instantName: String? { "a command" }

  package func resolved(by targets: TargetChoice) -> ResolvedFault? {
    guard targets.leader != nil, let hosts = targets.hosts(hosts) else { return nil }
    return ResolvedFault(FaultAction(LeadershipTransfer(hosts: .hosts(hosts))), hosts: hosts)
  }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    guard let leader = simulation.targets(fault.choiceKey).leader else { return }
    // A leadership transfer to the leader itself has no effect.
    simulation.give(
      AdminCommand.transferLeadership(to: fault.hosts), to: leader, by: fault, hasEffect: fault.hosts != [leader])
  }
}

extension TargetChoice {
  fileprivate var leader: NodeID? { hosts(.tagged("leader"))?.first }
}

extension FaultContext {
  fileprivate func refuseWithoutLeader(_ field: Field) throws(ScenarioError) {
    guard !hosts.program.roles.contains(where: { $0.tag == "leader" }) else { return }
    throw field.keyError("nodes of '\(hosts.program.name)' have no leader to tell; expected program: raft-kv")
  }
}

extension Format<[MembershipPart]> {
  /// `{add: n6, remove: n1}`, or the word `abandon`.
  fileprivate static func membership(_ context: FaultContext) -> Format {
    let wishes = MembershipPart.Wish.allCases.map(\.rawValue)
    let selector = Format<Selector>.selector(context)
    return Format(
      read: { field throws(ScenarioError) in
        guard case .map = field.value.content else {
          let expected = "a map with \(alternatives(wishes)), or the word abandon"
          guard try field.text(expected) == "abandon" else { throw field.mismatch(expected: expected) }
          return []
        }
        let fields = try FieldReader(field.value, name: field.name, keys: wishes)
        var parts: [MembershipPart] = []
        var named: Set<NodeID> = []
        for wish in MembershipPart.Wish.allCases {
          guard let who = fields.optional(wish.rawValue) else { continue }
          let part = MembershipPart(wish: wish, who: try selector.read(who))
          try check(part, who, context.hosts, &named)
          parts.append(part)
        }
        guard !parts.isEmpty else { throw field.error("nobody is named; expected \(alternatives(wishes))") }
        return parts
      },
      write: { parts in
        parts.isEmpty ? "abandon" : Spelling.map(parts.map { ($0.wish.rawValue, selector.write($0.who)) })
      },
      schema: [
        "anyOf": [
          ["const": "abandon"],
          ScenarioSchema.map("The changes, each with its servers.", wishes.map { ($0, selector.schema) }),
        ]
      ])
  }

  private static func check(
    _ part: MembershipPart, _ who: Field, _ hosts: Hosts, _ named: inout Set<NodeID>
  ) throws(ScenarioError) {
    if part.who == .clients { throw who.mismatch(expected: "nodes: clients are no members") }
    guard case .hosts(let nodes) = part.who else { return }
    for node in nodes where node.index >= hosts.nodes.count {
      throw who.mismatch(expected: "nodes: '\(hosts.name(of: node))' is a client")
    }
    for node in nodes where !named.insert(node).inserted {
      throw who.mismatch(expected: "other nodes: '\(hosts.name(of: node))' is named twice")
    }
  }
}

extension FaultAction {
  package static func membership(_ parts: [MembershipPart]) -> FaultAction {
    FaultAction(MembershipCommand(parts: parts))
  }
  package static func transferLeadership(_ hosts: Selector) -> FaultAction {
    FaultAction(LeadershipTransfer(hosts: hosts))
  }
}

extension Scenario {
  /// Whether the members of the group may differ from the nodes of the cluster, because the group begins with only some
  /// of them, or because a fault changes its membership.
  package var changesMembership: Bool {
    cluster.raft?.voters != nil || faults.contains { $0.actions.contains { $0.fault is MembershipCommand } }
  }
}
