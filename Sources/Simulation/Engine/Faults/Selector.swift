import FaultlineConfiguration
import FaultlinePrimitives

/// Selects the hosts that a fault affects. It is resolved when the fault begins, and the hosts are fixed from then on.
package enum Selector: Hashable, Sendable {
  /// An explicit list of nodes or clients.
  case hosts([NodeID])
  /// The running node that reports the given status tag. If several do, the one with the highest epoch is selected.
  case tagged(String)
  /// Every live node that carries the tag.
  case allTagged(String)
  case random
  /// The given number of randomly chosen live nodes.
  case several(Int)
  /// A random majority of ⌊n/2⌋ + 1 nodes.
  case majority
  /// A random minority of ⌊(n − 1)/2⌋ nodes.
  case minority
  /// Between one and ⌊(n − 1)/2⌋ randomly chosen nodes, so that the remaining nodes still form a quorum.
  case some
  case all
  /// In a fault with `from` and `to` selectors, every node that the other selector does not match.
  case others
  case clients
  /// The nodes of a zone or a rack.
  case domain(FailureDomain, DomainChoice)
  /// A selector restricted to the nodes of one role.
  indirect case among([NodeID], Selector)
  case state(State)

  /// A selector that depends on what has happened in the run.
  package enum State: String, CaseIterable, Sendable {
    /// The node that was elected most recently, apart from the current leader.
    case previousLeader = "previous_leader"
    /// The running node with the shortest log, or with the longest one. See `ValueName.logPositions`.
    case furthestBehind = "furthest_behind"
    case furthestAhead = "furthest_ahead"
    /// The node on which the fault's trigger fired.
    case eventNode = "event_node"
    /// The nodes that the previous step has targeted.
    case previousTarget = "previous_target"
  }

  var dependsOnState: Bool {
    switch self {
    case .state: true
    case .among(_, let inner): inner.dependsOnState
    default: false
    }
  }

  /// The scenario keywords for selectors that take no argument.
  package static let words: KeyValuePairs<String, Selector> = [
    "random": .random, "majority": .majority, "minority": .minority, "some": .some, "all": .all,
    "clients": .clients,
    "others": .others,
  ]
}

/// A group of hosts that can fail together.
@usableFromInline package enum FailureDomain: String, Sendable, CaseIterable {
  case zone, rack
}

/// Selects a zone or a rack.
package enum DomainChoice: Hashable, Sendable {
  /// The zone or rack with this index in the plan.
  case number(Int)
  /// A random zone or rack that has a live node.
  case random
  /// The zone or rack of the live node with the given tag. If several nodes have the tag, the one with the highest
  /// epoch is used.
  case ofTagged(String)
}

extension FailureDomains {
  package subscript(domain: FailureDomain) -> [[NodeID]] { (domain == .zone ? zones : racks).map(\.hosts) }
}

// MARK: - Scenarios

extension Format<Selector> {
  /// Returns the format of a host selector. Set `hasOtherSide` for `from` and `to`, which also accept `others`.
  package static func selector(_ context: FaultContext, hasOtherSide: Bool = false) -> Format {
    let hosts = context.hosts
    return Format(
      read: { field throws(ScenarioError) in try hosts.selector(field, hasOtherSide: hasOtherSide) },
      write: { Tree.selector($0, hosts) }, schema: ScenarioSchema.reference("selector"))
  }

  package func ofNodes(_ context: FaultContext, unless allowsClients: Bool = false) -> Format {
    checked { selector, field throws(ScenarioError) in
      guard !allowsClients, context.hosts.hasClients(selector) else { return }
      throw field.mismatch(expected: "nodes, because clients do not run a server")
    }
  }
}

extension Tree {
  package static func selector(_ selector: Selector, _ hosts: Hosts) -> Tree {
    switch selector {
    case .hosts(let members): self.hosts(members, hosts)
    case .domain(let domain, let choice): map([(domain.rawValue, word(hosts.name(of: choice, in: domain)))])
    case .several(let count): map("random", number(count))
    case .among(let group, .all): word(Hosts.role(of: hosts.name(of: group[0])))
    case .among(let group, let inner):
      map([("role", word(Hosts.role(of: hosts.name(of: group[0])))), ("select", self.selector(inner, hosts))])
    default: hosts.word(for: selector).map(plain) ?? list([])
    }
  }
}

extension Hosts {
  /// The selector keywords that are valid for this program.
  private var words: [String] {
    program.roles.map(\.word) + Selector.words.map(\.key).filter { $0 != "clients" || clients > 0 }
  }

  fileprivate func word(for selector: Selector) -> String? {
    if case .state(let state) = selector { return state.rawValue }
    let role = program.roles.first {
      selector == ($0.selectsAll ? .allTagged($0.tag) : .tagged($0.tag))
    }
    return role?.word ?? Selector.words.first { $0.value == selector }?.key
  }

  fileprivate func selector(_ field: Field, hasOtherSide: Bool) throws(ScenarioError) -> Selector {
    let words = hasOtherSide ? words : words.filter { $0 != "others" }
    if case .list = field.value.content { return .hosts(try hosts(field)) }
    if field.inner("role") != nil { return try selector(inRole: field, hasOtherSide: hasOtherSide) }
    if case .map = field.value.content { return try group(field) }
    let word = try field.text("a host, a list of hosts, or \(alternatives(words))")
    if let host = number(of: word) { return .hosts([host]) }
    if let state = Selector.State(rawValue: word) { return .state(state) }
    if !words.contains(word), let group = nodes(ofRole: word) { return .among(group, .all) }
    guard words.contains(word) else { throw rejection(of: word, field, words) }
    if let role = program.roles.first(where: { $0.word == word }) {
      return role.selectsAll ? .allTagged(role.tag) : .tagged(role.tag)
    }
    if word == "minority", nodes.count < 3 {
      throw field.mismatch(expected: "another selector: a minority requires at least 3 nodes")
    }
    return Selector.words.first { $0.key == word }?.value ?? .random
  }

  /// Parses a role-restricted selector, such as `{role: db, select: leader}`.
  private func selector(inRole field: Field, hasOtherSide: Bool) throws(ScenarioError) -> Selector {
    let fields = try FieldReader(field.value, name: field.name, keys: ["role", "select"])
    let name = try fields.required("role")
    guard program.isReal else { throw name.keyError("the nodes of '\(program.name)' have no roles") }
    let group = nodes(ofRole: try name.word(of: Self.roles(of: nodes))) ?? []
    guard let select = fields.optional("select") else { return .among(group, .all) }
    switch try selector(select, hasOtherSide: hasOtherSide) {
    case .hosts, .clients, .among, .state(.eventNode), .state(.previousTarget):
      throw select.mismatch(expected: "a selector such as leader, random or minority")
    case .minority where group.count < 3:
      throw select.mismatch(expected: "another selector: a minority requires at least 3 nodes")
    case let inner: return .among(group, inner)
    }
  }

  private func rejection(of word: String, _ field: Field, _ words: [String]) -> ScenarioError {
    let expected = "a host name or \(alternatives(words))"
    if word == "others" {
      return field.mismatch(expected: "\(expected): 'others' is valid only in 'from' or 'to'")
    }
    if word == "clients" { return field.mismatch(expected: "\(expected): without a workload there are no clients") }
    if program.otherRoles.contains(word) {
      return field.mismatch(expected: "\(expected): '\(word)' is not supported by '\(program.name)'")
    }
    return field.mismatch(
      expected: expected + suggestion(for: word, among: words + names + Selector.State.allCases.map(\.rawValue)))
  }

  /// Parses `{random: 3}`, or a zone or rack selector such as `{zone: east}`, `{rack: random}` or `{zone: leader}`.
  private func group(_ field: Field) throws(ScenarioError) -> Selector {
    let keys = FailureDomain.allCases.map(\.rawValue) + ["random"]
    let fields = try FieldReader(field.value, name: field.name, keys: keys)
    let (key, inner) = try fields.exactlyOne(of: keys)
    guard let domain = FailureDomain(rawValue: key) else {
      return .several(Int(try inner.integer(in: 1...UInt64(max(1, nodes.count)))))
    }
    try requireDomains(domain, inner)
    let role = program.roles.first
    var words: [String] { groups(domain).map(\.name) + ["random"] + (role.map { [$0.word] } ?? []) }
    let name = try inner.text(alternatives(words))
    if name == "random" { return .domain(domain, .random) }
    if let role, name == role.word { return .domain(domain, .ofTagged(role.tag)) }
    guard let number = groups(domain).firstIndex(where: { $0.name == name }) else {
      throw inner.mismatch(expected: alternatives(words) + suggestion(for: name, among: words))
    }
    return .domain(domain, .number(number))
  }

  /// Throws if the cluster has fewer than `minimum` zones or racks.
  func requireDomains(_ domain: FailureDomain, _ field: Field, atLeast minimum: Int = 1) throws(ScenarioError) {
    let count = groups(domain).count
    guard count < minimum else { return }
    let there = count == 0 ? "no \(domain.rawValue)s" : "one \(domain.rawValue)"
    let number = minimum == 1 ? "at least one" : "several"
    throw field.keyError("the cluster has \(there); expected \(number) in 'cluster.\(domain.rawValue)s'")
  }

  /// Returns the maximum number of hosts that a selector can match.
  func maxHosts(_ selector: Selector) -> Int {
    let count = nodes.count
    switch selector {
    case .hosts(let members): return members.count
    case .state(.previousTarget): return count
    case .tagged, .random, .state: return 1
    case .several(let number): return number
    case .majority: return count / 2 + 1
    case .minority, .some: return max(1, (count - 1) / 2)
    case .allTagged, .all, .others: return count
    case .among(let group, let inner): return min(group.count, maxHosts(inner))
    case .clients: return clients
    case .domain(let domain, .number(let number)): return groups(domain)[number].hosts.count
    case .domain(let domain, _): return groups(domain).map(\.hosts.count).max() ?? 0
    }
  }

  // MARK: Descriptions

  /// Returns a selector's display name for reports.
  package func name(_ selector: Selector) -> String {
    switch selector {
    case .hosts(let members): name(members)
    case .domain(let domain, let choice): "\(domain.rawValue) \(name(of: choice, in: domain))"
    case .several(let count): "\(count) random"
    case .among(let group, let inner):
      (inner == .all ? "" : "\(name(inner)) of ") + Self.role(of: name(of: group[0]))
    default: word(for: selector) ?? "[]"
    }
  }

  package func name(_ members: [NodeID]) -> String {
    members.prefix(4).map(name).joined(separator: ",") + (members.count > 4 ? ",…" : "")
  }

  fileprivate func name(of choice: DomainChoice, in domain: FailureDomain) -> String {
    switch choice {
    case .number(let number): groups(domain)[number].name
    case .random: "random"
    case .ofTagged(let tag): program.roles.first { $0.tag == tag }?.word ?? tag
    }
  }
}
