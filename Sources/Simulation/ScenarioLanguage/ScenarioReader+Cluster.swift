import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

extension ScenarioReader {
  /// The disk settings in a node's entry. They are read later, together with the other disks.
  struct NodeDisk {
    let host: NodeID
    let field: Field
  }

  /// The node names and their per-node overrides.
  private struct Nodes {
    var names: [String] = []
    var disks: [NodeDisk] = []
    /// The per-node program settings.
    var program: [(node: NodeID, field: Field)] = []
  }

  // MARK: Cluster

  static func cluster(
    _ field: Field, _ programs: [any ProgramSettings.Type]
  ) throws(ScenarioError) -> (value: Scenario.Cluster, disks: [NodeDisk]) {
    let fields = try FieldReader(field.value, name: field.name, keys: Scenario.Cluster.keys.names)
    if let roles = fields.optional("roles"), fields.optional("nodes") != nil {
      throw roles.keyError("found both 'roles' and 'nodes'; expected only one of them")
    }
    let nodes: Nodes
    if let roles = fields.optional("roles") {
      nodes = try self.nodes(ofRoles: roles)
    } else {
      nodes = try self.nodes(fields.required("nodes"), of: ownProgram(fields, programs) ?? programs[0])
    }
    var program = try program(fields, nodes: nodes.names, programs)
    if let roles = fields.optional("roles"), !program.kind.usesRealProcesses {
      throw roles.foreign(to: program.name)
    }
    for (node, field) in nodes.program {
      guard field.name.hasSuffix(program.kind.section), var settings = program.varied else {
        throw field.foreign(to: program.name)
      }
      try settings.read(field, ofNode: node)
      program.settings = settings
    }
    try readVariants(fields.optional("variants"), of: &program)
    var cluster = try Scenario.Cluster.keys.read(fields)
    cluster.nodes = nodes.names
    cluster.program = program
    cluster.zones = try domains(.zone, fields.optional("zones"), nodes: nodes.names)
    cluster.racks = try domains(.rack, fields.optional("racks"), nodes: nodes.names)
    try rejectScatteredRacks(cluster.racks, cluster.zones, fields.optional("racks"))
    return (cluster, nodes.disks)
  }

  private static let maxNodes: UInt64 = 10_000

  private static func nodes(_ field: Field, of program: any ProgramSettings.Type) throws(ScenarioError) -> Nodes {
    let expected = "a number from 1 to 10000, or a list of names"
    switch field.value.content {
    case .text(let text, plain: true):
      guard let count = try? Units.integer(text), count >= 1, count <= maxNodes else {
        throw field.mismatch(expected: expected)
      }
      return Nodes(names: program.nodeNames(count: Int(count)))
    case .list(let elements) where !elements.isEmpty && elements.count <= Int(maxNodes):
      var nodes = Nodes()
      var seen: Set<String> = []
      for element in elements {
        var name = field.element(element)
        if case .map = element.content {
          let fields = try FieldReader(element, name: field.name, keys: Grammar.node)
          name = try fields.required("name")
          let node = NodeID(UInt32(nodes.names.count))
          if let disk = fields.optional("disk") { nodes.disks.append(NodeDisk(host: node, field: disk)) }
          for section in Grammar.node.dropFirst(2) {
            if let field = fields.optional(section) { nodes.program.append((node, field)) }
          }
        }
        let text = try nodeName(name)
        guard seen.insert(text).inserted else {
          throw name.error("found the duplicate node name \(quoted(text)); give each node a unique name")
        }
        nodes.names.append(text)
      }
      return nodes
    case .list(let elements):
      throw field.error("found a list of \(elements.count); expected \(expected)")
    default:
      throw field.mismatch(expected: expected)
    }
  }

  private static func nodes(ofRoles field: Field) throws(ScenarioError) -> Nodes {
    guard let roles = field.entries, !roles.isEmpty else {
      throw field.mismatch(expected: "a map of names and roles, such as {db: {count: 3, server: {command: etcd}}}")
    }
    var nodes = Nodes()
    for (name, role) in roles {
      guard isName(name, limit: 28), Hosts.role(of: name) == name, !Grammar.reservedRoles.contains(name) else {
        throw role.keyError(
          "expected a name of lowercase letters, digits and hyphens that does not end with a digit, and is not "
            + alternatives(Grammar.reservedRoles))
      }
      let sections = Grammar.node.dropFirst(2)
      let fields = try FieldReader(role.value, name: role.name, keys: ["count"] + sections)
      let count = try fields.optional("count")?.integer(in: 1...250)
      for node in count.map({ (1...$0).map { "\(name)\($0)" } }) ?? [name] {
        nodes.program += sections.compactMap(fields.optional).map { (NodeID(UInt32(nodes.names.count)), $0) }
        nodes.names.append(node)
      }
    }
    return nodes
  }

  private static func nodeName(_ field: Field) throws(ScenarioError) -> String {
    let expected = "at most 32 lowercase letters, digits and hyphens, with no leading hyphen"
    let name = try field.text(expected)
    guard isName(name, limit: 32) else { throw field.mismatch(expected: expected) }
    if name.utf8.first == UInt8(ascii: "c"), name.utf8.count > 1,
      name.utf8.dropFirst().allSatisfy({ (48...57).contains($0) })
    {
      throw field.mismatch(expected: "another name: 'c' followed by a number is reserved for clients")
    }
    guard !Grammar.selectorWords.contains(name) else {
      throw field.mismatch(expected: "a name that is not a reserved selector")
    }
    return name
  }

  // MARK: Programs

  /// Returns the program type for an inline `program` map; nil if the program is given by name.
  private static func ownProgram(_ fields: FieldReader, _ programs: [any ProgramSettings.Type])
    -> (any ProgramSettings.Type)?
  {
    guard case .map? = fields.optional("program")?.value.content else { return nil }
    return programs.first { $0.replacesName }
  }

  private static func program(
    _ fields: FieldReader, nodes: [String], _ programs: [any ProgramSettings.Type]
  ) throws(ScenarioError) -> Scenario.ProgramChoice {
    let named = programs.filter { !$0.replacesName }
    let field = fields.optional("program")
    if let kind = ownProgram(fields, programs) { return try kind.read(fields, nodes: nodes) }
    let words = named.map { $0.name }
    let word = try field?.text(alternatives(words)) ?? words[0]
    if let field, !words.contains(word) {
      throw field.mismatch(
        expected: "\(alternatives(words)), or your own program: {command: [./node]}"
          + suggestion(for: word, among: words))
    }
    var kind = named[0]
    for program in named {
      if program.name == word {
        kind = program
      } else if let field = fields.optional(program.section) {
        throw field.foreign(to: word)
      }
    }
    return try kind.read(fields, nodes: nodes)
  }
}

extension Field {
  /// Returns the error for a section that belongs to a different program.
  fileprivate func foreign(to program: String) -> ScenarioError {
    ScenarioError(
      at: keyLocation, "\(name) does not belong to the program '\(program)'; remove it or change the program")
  }
}

// MARK: - Hosts

extension ScenarioReader {
  /// Parses a list of per-host overrides, such as `- {nodes: [n2], sync: 20ms}`.
  static func exceptions<Settings>(
    _ field: Field?, _ section: Section<Settings>, over base: Settings, _ hosts: Hosts, nodesOnly: Bool,
    _ expected: String
  ) throws(ScenarioError) -> [(hosts: [NodeID], settings: Settings)] {
    var exceptions: [([NodeID], Settings)] = []
    for element in try field?.list(expected) ?? [] {
      let fields = try FieldReader(element.value, name: element.name, keys: ["nodes"] + section.names)
      let members = try hosts.hosts(fields.required("nodes"), nodesOnly: nodesOnly)
      exceptions.append((members, try section.read(fields, over: base)))
    }
    return exceptions
  }

  static func clocks(_ field: Field?, _ hosts: Hosts) throws(ScenarioError) -> Scenario.PerHost<ClockProfile> {
    var clocks = Scenario.PerHost(base: ClockProfile.exact)
    guard let field else { return clocks }
    let fields = try FieldReader(field.value, name: field.name, keys: ClockProfile.keys.names + ["start", "hosts"])
    clocks.base = try ClockProfile.keys.read(fields)
    for exception in try exceptions(
      fields.optional("hosts"), ClockProfile.hostKeys, over: clocks.base, hosts, nodesOnly: false,
      "a list of maps with 'nodes' and clock settings")
    {
      clocks.exceptions.append(.init(hosts: exception.hosts, profile: exception.settings))
    }
    return clocks
  }

  /// Parses the `disks` section and applies per-node overrides.
  ///
  /// - Parameter nodeDisks: the disk settings in the entries of `cluster.nodes`.
  static func disks(
    _ field: Field?, nodeDisks: [NodeDisk], _ hosts: Hosts
  ) throws(ScenarioError) -> (disks: Scenario.PerHost<DiskProfile>, budget: DiskBudget) {
    var disks = Scenario.PerHost(base: DiskProfile.standard)
    var budget = DiskBudget.recoverable
    if let field {
      let fields = try FieldReader(
        field.value, name: field.name, keys: DiskChange.keys.names + ["budget", "filesystem", "hosts"])
      disks.base = try DiskChange.keys.read(fields, over: DiskChange()).applied(to: .standard)
      budget = try fields.optional("budget")?.word(DiskBudget.self) ?? budget
      for exception in try exceptions(
        fields.optional("hosts"), DiskChange.keys, over: DiskChange(), hosts, nodesOnly: true,
        "a list of maps with 'nodes' and the settings to override")
      {
        disks.exceptions.append(.init(hosts: exception.hosts, profile: exception.settings.applied(to: disks.base)))
      }
    }
    for disk in nodeDisks {
      let change = try DiskChange.keys.read(disk.field, over: DiskChange())
      disks.exceptions.append(.init(hosts: [disk.host], profile: change.applied(to: disks.base)))
    }
    return (disks, budget)
  }
}

// MARK: - Zones and racks

/// Reads zones and racks, which are groups of nodes that can fail together.
extension ScenarioReader {
  static func domains(
    _ domain: FailureDomain, _ field: Field?, nodes: [String]
  ) throws(ScenarioError) -> [HostGroup] {
    guard let field else { return [] }
    let expected = "a map of names and their nodes, such as {east: [n1, n2], west: [n3]}"
    guard case .map(let entries) = field.value.content, !entries.isEmpty else {
      throw field.mismatch(expected: expected)
    }
    let hosts = Hosts(nodes: nodes)
    var domains: [HostGroup] = []
    var homes: [NodeID: String] = [:]
    for entry in entries {
      guard isName(entry.key, limit: 32) else {
        throw ScenarioError(
          at: entry.location,
          "\(field.name): found the name \(quoted(entry.key)); expected at most 32 lowercase letters, "
            + "digits and hyphens, with no leading hyphen")
      }
      guard !Grammar.domainWords.contains(entry.key) else {
        throw ScenarioError(
          at: entry.location,
          "\(field.name): found the name \(quoted(entry.key)); expected a name that is not a reserved selector"
        )
      }
      let members = Field(name: "\(field.name).\(entry.key)", keyLocation: entry.location, value: entry.value)
      let found = try hosts.hosts(members, nodesOnly: true)
      for host in found {
        if let other = homes.updateValue(entry.key, forKey: host) {
          throw members.error(
            "\(quoted(nodes[host.index])) is also in the \(domain.rawValue) \(quoted(other)); "
              + "list it in only one")
        }
      }
      domains.append(HostGroup(name: entry.key, hosts: found.sorted()))
    }
    return domains
  }

  /// Rejects a rack that spans several zones or is only partly in a zone.
  static func rejectScatteredRacks(
    _ racks: [HostGroup], _ zones: [HostGroup], _ field: Field?
  ) throws(ScenarioError) {
    guard let field, !zones.isEmpty else { return }
    var homes: [NodeID: Int] = [:]
    for (number, zone) in zones.enumerated() { for host in zone.hosts { homes[host] = number } }
    for rack in racks {
      let found = Set(rack.hosts.map { homes[$0] })
      guard found.count > 1, let home = found.compactMap(\.self).min() else { continue }
      throw field.error(
        "the rack \(quoted(rack.name)) is only partly in \(quoted(zones[home].name)); "
          + "expected all of its nodes in one zone")
    }
  }
}

extension Tree {
  static func domains(_ domains: [HostGroup], _ hosts: Hosts) -> Tree {
    map(
      domains.map { ($0.name, list($0.hosts.map { word(hosts.name(of: $0)) })) }, quoting: CanonicalYAML.isAmbiguous
    )
  }
}

// MARK: - Network

extension ScenarioReader {
  static func network(_ field: Field?, _ hosts: Hosts) throws(ScenarioError) -> NetworkPlan {
    var plan = NetworkPlan()
    guard let field else { return plan }
    let fields = try FieldReader(field.value, name: field.name, keys: LinkChange.networkKeys.names)
    let change = try LinkChange.keys.read(fields, over: LinkChange())
    plan.base = change.applied(to: .standard)
    try change.rejectContradiction(fields, over: [.standard])
    plan.encodesMessages = try fields.optional("codec")?.word(of: ["typed", "wire"]) == "wire"
    var profiles = LinkKinds(plan)
    for element in try fields.optional("links")?.list(
      "a list of maps with 'from', 'to' and the settings to override")
      ?? []
    {
      plan.exceptions.append(try exception(element, hosts, over: profiles.all))
      profiles.insert(plan.exceptions[plan.exceptions.count - 1].change.applied(to: plan.base))
    }
    return plan
  }

  /// The link profiles against which a link override is validated. Profiles that `rejectContradiction` treats as
  /// equivalent are stored only once, to keep validation fast.
  package struct LinkKinds {
    private struct Traits: Hashable {
      var transport: Transport
      var duplicates, reorders, hasSetup, failsSetup, isLimited: Bool

      init(_ profile: LinkProfile) {
        transport = profile.transport
        duplicates = !profile.duplication.isZero
        reorders = !profile.reordering.isZero
        hasSetup = profile.setup != .constant(.zero)
        failsSetup = !profile.setupFailure.isZero
        isLimited = profile.bandwidth != nil
      }
    }

    package private(set) var all: [LinkProfile] = []
    private var seen: Set<Traits> = []

    mutating func insert(_ profile: LinkProfile) {
      if seen.insert(Traits(profile)).inserted { all.append(profile) }
    }

    package init(_ plan: NetworkPlan) {
      insert(plan.base)
      for exception in plan.exceptions { insert(exception.change.applied(to: plan.base)) }
    }
  }

  private static func exception(
    _ element: Field, _ hosts: Hosts, over profiles: [LinkProfile]
  ) throws(ScenarioError) -> NetworkPlan.Exception {
    let fields = try FieldReader(element.value, name: element.name, keys: ["from", "to"] + LinkChange.keys.names)
    let from = try hosts.hosts(fields.required("from"))
    let to = try hosts.hosts(fields.required("to"))
    let change = try LinkChange.keys.read(fields, over: LinkChange())
    try change.rejectEmpty(fields)
    try change.rejectContradiction(fields, over: profiles)
    return NetworkPlan.Exception(from: from, to: to, change: change)
  }
}
