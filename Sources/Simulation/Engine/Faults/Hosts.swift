import FaultlineConfiguration
import FaultlinePrimitives

/// The properties of a program that the scenario parser depends on.
package struct ProgramTraits: Equatable, Sendable {
  package let name: String
  /// The program's roles, such as `leader`. A scenario uses a role's keyword to select the nodes that have its tag.
  package let roles: [Role]
  /// The role keywords, such as `leader`, that other programs support but this program does not.
  package let otherRoles: [String]
  /// The names of the message kinds, indexed by kind.
  package let messageKinds: [String]
  /// The `Purpose` labels of the random choices with which the program's processes pick a duration.
  package let lengths: [Purpose]
  /// Whether the nodes consume simulated CPU time and memory.
  package let usesResources: Bool
  /// Whether the nodes are real processes.
  package let isReal: Bool

  package struct Role: Hashable, Sendable {
    package let word: String
    package let tag: String
    /// Whether the role selects every node that has its tag. If false, it selects only the tagged node with the
    /// highest epoch, such as the leader of the latest term.
    package let selectsAll: Bool

    package init(_ word: String, tag: String, selectsAll: Bool = false) {
      self.word = word
      self.tag = tag
      self.selectsAll = selectsAll
    }
  }

  package init(
    name: String, roles: [Role] = [], otherRoles: [String] = [], messageKinds: [String] = [],
    lengths: [Purpose] = [], usesResources: Bool = false, isReal: Bool = false
  ) {
    self.name = name
    self.roles = roles
    self.otherRoles = otherRoles
    self.messageKinds = messageKinds
    self.lengths = lengths
    self.usesResources = usesResources
    self.isReal = isReal
  }
}

/// The hosts that a scenario can reference: nodes, then clients, then auxiliary services.
package struct Hosts: Equatable, Sendable {
  package let nodes: [String]
  package let clients: Int
  /// The names of the hosts that are neither nodes nor clients.
  package let services: [String]
  /// The names of the hosts that run only the companion simulation. They come last in `services`.
  package let companions: [String]
  package let program: ProgramTraits
  /// The names of the program's variants. Every node starts with the first variant.
  package let variants: [String]
  private let groups: [FailureDomain: [HostGroup]]
  private let numbers: [String: UInt32]

  package init(
    nodes: [String], clients: Int = 0, services: [String] = [], companions: [String] = [],
    program: ProgramTraits = ProgramTraits(name: ""),
    variants: [String] = [],
    groups: [FailureDomain: [HostGroup]] = [:]
  ) {
    self.nodes = nodes
    self.clients = clients
    self.services = services + companions
    self.companions = companions
    self.program = program
    self.variants = variants
    self.groups = groups
    var numbers: [String: UInt32] = [:]
    for (number, name) in nodes.enumerated() { numbers[name] = UInt32(number) }
    for (number, name) in self.services.enumerated() { numbers[name] = UInt32(nodes.count + clients + number) }
    self.numbers = numbers
  }

  package func groups(_ domain: FailureDomain) -> [HostGroup] { groups[domain] ?? [] }

  package func number(of name: String) -> NodeID? {
    // Clients are not in the table, because every sweep point would have to insert thousands of them.
    if let client = Int(name.dropFirst()), client > 0, client <= clients, name == "c\(client)" {
      return NodeID(UInt32(nodes.count + client - 1))
    }
    return numbers[name].map(NodeID.init)
  }

  /// Returns a node's role, which is its name without the trailing number.
  package static func role(of node: String) -> String {
    String(node.dropLast(node.reversed().prefix(while: \.isNumber).count))
  }

  /// Returns the distinct roles of `nodes` in order of first appearance.
  package static func roles(of nodes: [String]) -> [String] {
    var seen: Set<String> = []
    return nodes.map(role(of:)).filter { seen.insert($0).inserted }
  }

  /// Returns the nodes with `role`, or nil if there are none. Only real programs have roles.
  package func nodes(ofRole role: String) -> [NodeID]? {
    let members = nodes.indices.filter { Self.role(of: nodes[$0]) == role }
    return members.isEmpty || !program.isReal ? nil : members.map { NodeID(UInt32($0)) }
  }

  /// The names of all hosts, indexed by ID.
  package var names: [String] { nodes + (0..<clients).map { "c\($0 + 1)" } + services }

  package func name(of host: NodeID) -> String {
    let client = host.index - nodes.count
    if services.indices.contains(client - clients) { return services[client - clients] }
    return client < 0 ? nodes[host.index] : "c\(client + 1)"
  }

  /// Parses a host name or a list of distinct host names.
  package func hosts(_ field: Field, nodesOnly: Bool = false) throws(ScenarioError) -> [NodeID] {
    let expected = nodesOnly ? "a node name or a list of names" : "a host name or a list of names"
    var hosts: [NodeID] = []
    var seen: Set<NodeID> = []
    for element in try field.oneOrMore(expected) {
      let name = try element.text(expected)
      guard let host = number(of: name), !nodesOnly || host.index < nodes.count else {
        throw unknown(name, element, nodesOnly: nodesOnly)
      }
      guard seen.insert(host).inserted else {
        throw element.error("\(quoted(name)) is listed twice; expected it once")
      }
      hosts.append(host)
    }
    return hosts
  }

  private func unknown(_ name: String, _ field: Field, nodesOnly: Bool) -> ScenarioError {
    let known = nodesOnly ? nodes : names
    let hint = suggestion(for: name, among: known)
    let sample = known.count > 8 ? "\(known[0]) to \(known[nodes.count - 1])" : alternatives(known)
    return field.error(
      "unknown \(nodesOnly ? "node" : "host") \(quoted(name))"
        + (hint.isEmpty ? "; expected \(sample)" : hint))
  }
}

extension Tree {
  /// Hosts as a single name or a list of names.
  package static func hosts(_ members: [NodeID], _ hosts: Hosts) -> Tree {
    let names = members.map { word(hosts.name(of: $0)) }
    return names.count == 1 ? names[0] : list(names)
  }
}

extension Format where Value == [NodeID] {
  /// Returns the format of a list of node names, which are parsed into sorted node IDs. If `expected` is not nil,
  /// an empty list is rejected, and the error message uses `expected` to describe a valid value.
  package static func nodes(_ names: [String], atLeastOne expected: String? = nil) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        if let expected, try field.list("a list of nodes").isEmpty { throw field.mismatch(expected: expected) }
        return try Hosts(nodes: names).hosts(field, nodesOnly: true).sorted()
      },
      write: { Tree.list($0.map { Tree.word(names[$0.index]) }) },
      schema: ScenarioSchema.reference("hosts"))
  }
}
