import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

/// One part of a membership change: an action and the servers that it applies to.
package struct MembershipPart: Hashable, Sendable {
  package enum Kind: String, Hashable, Sendable, CaseIterable { case add, learn, remove, turn }

  package var kind: Kind
  package var servers: Selector
}

/// A fault that tells the leader to change the membership. Empty `parts` cancel the change in progress.
package struct MembershipCommand: Fault {
  package static let key = "membership"
  package static let blank = MembershipCommand(parts: [])
  package var parts: [MembershipPart]

  package static func keys(_ context: FaultContext) -> [Key<MembershipCommand>] {
    [
      Key(
        key, \.parts, .membership(context),
        "Tells the leader to change the membership: `add` makes servers voters, `learn` makes them learners, `remove` removes them, and `turn` removes voters and adds non-voters. `abandon` cancels a change that is waiting for learners. If there is no leader, the fault waits up to one second for one."
      ).page("reference/raft.md#membership")
    ]
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    try context.requireRaftKV(field)
  }

  package func name(_ hosts: Hosts) -> String {
    parts.isEmpty
      ? "abandon the change of the membership"
      : "membership: " + parts.map { "\($0.kind.rawValue) \(hosts.name($0.servers))" }.joined(separator: ", ")
  }
  package var instantName: String? { "a command" }

  package func mapSelectors(_ other: (Selector) -> Selector?) -> MembershipCommand? {
    let rest = parts.compactMap { part in other(part.servers).map { MembershipPart(kind: part.kind, servers: $0) } }
    return rest.isEmpty && !parts.isEmpty ? nil : MembershipCommand(parts: rest)
  }

  package func resolved(by targets: TargetResolver) -> ResolvedFault? {
    guard let leader = targets.leader else { return nil }
    guard !parts.isEmpty else { return ResolvedFault(FaultAction(self), hosts: [leader]) }
    var found: [MembershipPart.Kind: [NodeID]] = [:]
    var all: [NodeID] = []
    for (position, part) in parts.enumerated() {
      // A host selected for one part of the change is excluded from the others.
      let earlier = MembershipPart.Kind.allCases.flatMap { found[$0] ?? [] }
      guard let hosts = targets.hosts(part.servers, role: position == 0 ? .first : .second, besides: earlier) else {
        return nil
      }
      found[part.kind, default: []] += hosts
      all += hosts
    }
    let resolved = MembershipPart.Kind.allCases.compactMap { kind in
      found[kind].map { MembershipPart(kind: kind, servers: .hosts($0)) }
    }
    return ResolvedFault(FaultAction(MembershipCommand(parts: resolved)), hosts: Set(all).sorted())
  }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    func hosts(_ kind: MembershipPart.Kind) -> [NodeID] {
      if case .hosts(let hosts)? = parts.first(where: { $0.kind == kind })?.servers { hosts } else { [] }
    }
    let command =
      parts.isEmpty
      ? AdminCommand.abandon
      : .membership(adding: hosts(.add), learning: hosts(.learn), removing: hosts(.remove), turning: hosts(.turn))
    guard let leader = simulation.targets(fault.choiceKey).leader else { return }
    simulation.dispatch(command, to: leader, by: fault)
  }
}

/// A fault that tells the leader to transfer leadership to the selected server. If several are selected, the leader
/// chooses the voter with the longest log.
package struct LeadershipTransfer: HostFault {
  package static let key = "transfer_leadership"
  package static let blank = LeadershipTransfer(hosts: .random)
  package var hosts: Selector

  package static func keys(_ context: FaultContext) -> [Key<LeadershipTransfer>] {
    [
      Key(
        key, \.hosts, .selector(context),
        "Tells the leader to transfer leadership to this server. If several are selected, the one with the longest log takes over."
      ).page("reference/raft.md#leadership-transfer")
    ]
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    try context.requireRaftKV(field)
  }

  package func name(_ hosts: Hosts) -> String { "leadership transfer to \(hosts.name(self.hosts))" }
  package var instantName: String? { "a command" }

  package func resolved(by targets: TargetResolver) -> ResolvedFault? {
    guard targets.leader != nil, let hosts = targets.hosts(hosts) else { return nil }
    return ResolvedFault(FaultAction(LeadershipTransfer(hosts: .hosts(hosts))), hosts: hosts)
  }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    guard let leader = simulation.targets(fault.choiceKey).leader else { return }
    // A leadership transfer to the leader itself has no effect.
    simulation.dispatch(
      AdminCommand.transferLeadership(to: fault.hosts), to: leader, by: fault, hasEffect: fault.hosts != [leader])
  }
}

extension TargetResolver {
  fileprivate var leader: NodeID? { hosts(.tagged("leader"))?.first }
}

extension FaultContext {
  fileprivate func requireRaftKV(_ field: Field) throws(ScenarioError) {
    guard hosts.program.name != RaftSettings.name else { return }
    let problem =
      hosts.program.roles.contains { $0.tag == "leader" } ? "do not accept this command" : "have no leader"
    throw field.keyError("nodes of '\(hosts.program.name)' \(problem); expected program: raft-kv")
  }
}

extension Format<[MembershipPart]> {
  /// The format of a membership change: a map such as `{add: n6, remove: n1}`, or `abandon`.
  fileprivate static func membership(_ context: FaultContext) -> Format {
    let kinds = MembershipPart.Kind.allCases.map(\.rawValue)
    let selector = Format<Selector>.selector(context)
    return Format(
      read: { field throws(ScenarioError) in
        guard case .map = field.value.content else {
          let expected = "a map with \(alternatives(kinds)), or the word abandon"
          guard try field.text(expected) == "abandon" else { throw field.mismatch(expected: expected) }
          return []
        }
        let fields = try FieldReader(field.value, name: field.name, keys: kinds)
        var parts: [MembershipPart] = []
        var named: Set<NodeID> = []
        for kind in MembershipPart.Kind.allCases {
          guard let servers = fields.optional(kind.rawValue) else { continue }
          let part = MembershipPart(kind: kind, servers: try selector.read(servers))
          try check(part, servers, context.hosts, &named)
          parts.append(part)
        }
        guard !parts.isEmpty else { throw field.error("found no servers; expected \(alternatives(kinds))") }
        return parts
      },
      write: { parts in
        parts.isEmpty ? .plain("abandon") : Tree.map(parts.map { ($0.kind.rawValue, selector.write($0.servers)) })
      },
      schema: [
        "anyOf": [
          ["const": "abandon"],
          ScenarioSchema.map(
            "The membership changes to make, and the servers that each applies to.",
            kinds.map { ($0, selector.schema) }),
        ]
      ])
  }

  private static func check(
    _ part: MembershipPart, _ servers: Field, _ hosts: Hosts, _ named: inout Set<NodeID>
  ) throws(ScenarioError) {
    if part.servers == .clients { throw servers.mismatch(expected: "nodes: clients cannot be members") }
    guard case .hosts(let nodes) = part.servers else { return }
    for node in nodes where node.index >= hosts.nodes.count {
      throw servers.mismatch(expected: "nodes: '\(hosts.name(of: node))' is a client")
    }
    for node in nodes where !named.insert(node).inserted {
      throw servers.mismatch(expected: "other nodes: '\(hosts.name(of: node))' is named twice")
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
  /// Whether the Raft group's members may differ from the cluster's nodes. True if the scenario sets the initial
  /// voters or contains a membership fault.
  package var changesMembership: Bool {
    cluster.raft?.voters != nil || hasMembershipCommands
  }

  var hasMembershipCommands: Bool {
    faults.contains { $0.actions.contains { $0.fault is MembershipCommand } }
  }
}
