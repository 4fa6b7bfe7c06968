import FaultlineLanguage
import FaultlinePrimitives

/// What the language of scenarios needs to know about a program.
package struct ProgramTraits: Equatable, Sendable {
  package let name: String
  /// The words that select nodes by their tags.
  package let roles: [Role]
  /// The role words of other programs, which are not available here.
  package let otherRoles: [String]
  /// The names of the kinds of messages, by number.
  package let messageKinds: [String]
  /// The purposes for which the program's processes choose random durations.
  package let lengths: [Purpose]
  /// Whether the nodes use processor time and memory.
  package let usesResources: Bool
  /// Whether the nodes are real processes.
  package let isReal: Bool

  package struct Role: Hashable, Sendable {
    package let word: String
    package let tag: String
    /// Whether the word selects all nodes with the tag, and not only the one with the highest epoch.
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

/// A zone or a rack, with its nodes in the order of their numbers.
package struct HostGroup: Hashable, Sendable {
  package var name: String
  package var hosts: [NodeID]

  package init(name: String, hosts: [NodeID]) {
    self.name = name
    self.hosts = hosts
  }
}

/// The hosts that a scenario may name: its nodes, followed by its clients, and by what else its program needs.
package struct Hosts: Equatable, Sendable {
  package let nodes: [String]
  package let clients: Int
  /// The names of hosts that are neither.
  package let services: [String]
  /// The last of the services: the hosts on which only the companion runs.
  package let companions: [String]
  package let program: ProgramTraits
  /// The names of the program's variants. The first one is that with which every node starts.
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
    // The table has no clients, because each point of a sweep would have to enter thousands of them.
    if let client = Int(name.dropFirst()), client > 0, client <= clients, name == "c\(client)" {
      return NodeID(UInt32(nodes.count + client - 1))
    }
    return numbers[name].map(NodeID.init)
  }

  /// The role of a node is its name without the number at its end.
  package static func role(of node: String) -> String {
    String(node.dropLast(node.reversed().prefix(while: \.isNumber).count))
  }

  /// In the order of their first nodes.
  package static func roles(of nodes: [String]) -> [String] {
    var seen: Set<String> = []
    return nodes.map(role(of:)).filter { seen.insert($0).inserted }
  }

  /// nil if there is no such role. Only real programs have roles.
  package func nodes(ofRole role: String) -> [NodeID]? {
    let members = nodes.indices.filter { Self.role(of: nodes[$0]) == role }
    return members.isEmpty || !program.isReal ? nil : members.map { NodeID(UInt32($0)) }
  }

  /// The names of all hosts, in the order of their numbers.
  package var names: [String] { nodes + (0..<clients).map { "c\($0 + 1)" } + services }

  package func name(of host: NodeID) -> String {
    let client = host.index - nodes.count
    if services.indices.contains(client - clients) { return services[client - clients] }
    return client < 0 ? nodes[host.index] : "c\(client + 1)"
  }

  /// Reads one name, or a list of names without duplicates.
  package func hosts(_ field: Field, nodesOnly: Bool = false) throws(ScenarioError) -> [NodeID] {
    let expected = nodesOnly ? "the name of a node or a list of names" : "the name of a host or a list of names"
    var hosts: [NodeID] = []
    var seen: Set<NodeID> = []
    for element in try field.oneOrMore(expected) {
      let name = try element.text(expected)
      guard let host = number(of: name), !nodesOnly || host.index < nodes.count else {
        throw unknown(name, element, nodesOnly: nodesOnly)
      }
      guard seen.insert(host).inserted else {
        throw element.error("\(quoted(name)) is there twice; expected it once")
      }
      hosts.append(host)
    }
    return hosts
  }

  private func unknown(_ name: String, _ field: Field, nodesOnly: Bool) -> ScenarioError {
    let known = nodesOnly ? nodes : names
    let offer = suggestion(for: name, among: known)
    let sample = known.count > 8 ? "\(known[0]) to \(known[nodes.count - 1])" : alternatives(known)
    return field.error(
      "there is no \(nodesOnly ? "node" : "host") \(quoted(name))"
        + (offer.isEmpty ? "; expected \(sample)" : offer))
  }
}

extension Spelling {
  /// Returns the name of one host, or a list of names.
  package static func hosts(_ members: [NodeID], _ hosts: Hosts) -> String {
    let names = members.map { word(hosts.name(of: $0)) }
    return names.count == 1 ? names[0] : list(names)
  }
}

extension Format where Value == [NodeID] {
  /// The names of nodes, stored as ascending numbers. With `expected`, the value must be a list that is not empty.
  package static func nodes(_ names: [String], atLeastOne expected: String? = nil) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        if let expected, try field.list("a list of nodes").isEmpty { throw field.mismatch(expected: expected) }
        return try Hosts(nodes: names).hosts(field, nodesOnly: true).sorted()
      },
      write: { Spelling.list($0.map { Spelling.word(names[$0.index]) }) },
      schema: ScenarioSchema.reference("hosts"))
  }
}
