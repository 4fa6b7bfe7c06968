import FaultlineHealing
import FaultlinePrimitives

/// What the control loop of a live node must know besides its `raft.healing` settings.
package struct ClusterLayout: Sendable {
  package struct Zone: Sendable {
    package let name: String
    package let nodes: [NodeID]

    package init(name: String, nodes: [NodeID]) {
      self.name = name
      self.nodes = nodes
    }
  }

  /// The number of voters to maintain.
  package let size: Int
  package let zones: [Zone]

  package init(size: Int, zones: [Zone]) {
    self.size = size
    self.zones = zones
  }

  /// Extracts the layout from settings that are `prepared`.
  package init(of healing: ClusterHealingSettings) {
    size = healing.size
    zones = healing.nodesByDomain.dropLast().filter { !$0.hosts.isEmpty }.map {
      Zone(name: $0.name, nodes: $0.hosts)
    }
  }

  /// Returns the `prepared` settings, or nil if the layout does not fit the nodes.
  package func prepare(_ healing: ClusterHealingSettings, nodes: [String]) -> ClusterHealingSettings? {
    guard size > 0, zones.flatMap(\.nodes).allSatisfy({ $0.index < nodes.count }) else { return nil }
    let domains = FailureDomains(zones: zones.map { HostGroup(name: $0.name, hosts: $0.nodes) })
    return healing.prepared(size: size, nodes: nodes, domains: domains)
  }
}
