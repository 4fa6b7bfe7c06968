import FaultlineHealing
import FaultlinePrimitives

/// What the control loop of a live node must know besides its `raft.healing` settings.
package struct ClusterLayout: Codable, Sendable {
  package struct Zone: Codable, Sendable {
    package let name: String
    private let indices: [UInt32]

    package init(name: String, nodes: [NodeID]) {
      self.name = name
      indices = nodes.map(\.rawValue)
    }

    package var nodes: [NodeID] { indices.map { NodeID($0) } }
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
    zones = healing.nodesByZone.compactMap { hosts in
      guard let first = hosts.first, let name = healing.zones[first] else { return nil }
      return Zone(name: name, nodes: hosts.filter { $0.index < healing.loop.nodes })
    }
  }

  /// Returns the `prepared` settings, or nil if the layout does not fit the nodes.
  package func prepare(_ healing: ClusterHealingSettings, nodes: [String]) -> ClusterHealingSettings? {
    guard size > 0, zones.flatMap(\.nodes).allSatisfy({ $0.index < nodes.count }) else { return nil }
    return healing.prepared(size: size, nodes: nodes, zones: zones.map { ($0.name, $0.nodes) })
  }
}
