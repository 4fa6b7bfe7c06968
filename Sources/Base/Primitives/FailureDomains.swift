/// A zone or a rack, with its nodes sorted by ID.
package struct HostGroup: Hashable, Sendable {
  package var name: String
  package var hosts: [NodeID]

  package init(name: String, hosts: [NodeID]) {
    self.name = name
    self.hosts = hosts
  }
}

/// The groups of nodes that can fail together. A node need not belong to one.
@usableFromInline package struct FailureDomains: Hashable, Sendable {
  package let zones: [HostGroup]
  /// Each rack lies within one zone, or outside of all.
  package let racks: [HostGroup]
  package let all: [HostGroup]
  /// The positions in `all` of the domains of each node. Never iterated.
  private var positions: [NodeID: [Int]] = [:]

  package init(zones: [HostGroup] = [], racks: [HostGroup] = []) {
    self.zones = zones
    self.racks = racks
    all = zones + racks
    for (position, domain) in all.enumerated() {
      for node in domain.hosts { positions[node, default: []].append(position) }
    }
  }

  /// Returns the names of a node's domains, the largest first.
  package func names(of node: NodeID) -> [String] { positions[node]?.map { all[$0].name } ?? [] }

  /// Divides the nodes by their smallest domains. The last group has those without a domain, and no name.
  package func partition(nodes: Int) -> [HostGroup] {
    var groups = (all.map(\.name) + [""]).map { HostGroup(name: $0, hosts: []) }
    for node in (0..<UInt32(nodes)).map({ NodeID($0) }) {
      groups[positions[node]?.last ?? all.count].hosts.append(node)
    }
    return groups
  }

  /// Returns the number of `voters` in each domain of a node, added up.
  package func neighbors(of node: NodeID, among voters: [NodeID]) -> Int {
    positions[node]?.reduce(0) { $0 + count(voters, in: $1) } ?? 0
  }

  /// Returns whether a domain would gain a majority if `node` took the place of one of the voters in `lost`.
  package func wouldConcentrate(_ voters: [NodeID], adding node: NodeID, replacing lost: [NodeID], size: Int)
    -> Bool
  {
    positions[node, default: []].contains { domain in
      let neighbors = count(voters, in: domain)
      return neighbors > 0 && (neighbors + 1) * 2 > size && count(lost, in: domain) == 0
    }
  }

  private func count(_ nodes: [NodeID], in domain: Int) -> Int {
    nodes.count { positions[$0]?.contains(domain) == true }
  }
}
