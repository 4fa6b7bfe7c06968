import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives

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
