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
