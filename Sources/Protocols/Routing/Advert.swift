import FaultlinePrimitives

/// A node's report on one of its links that differs from the topology.
public struct LinkReport: Hashable, Sendable {
  public let neighbor: NodeID
  /// The cost of sending over the link from this end, from 1 to `Topology.maxCost`. It is the topology's cost
  /// unless it changed.
  public let cost: UInt32
  public let isDown: Bool

  public init(neighbor: NodeID, cost: UInt32, isDown: Bool) {
    self.neighbor = neighbor
    self.cost = cost
    self.isDown = isDown
  }
}

/// A link-state advertisement (RFC 2328, section 12) that lists only a node's deviations from the configured
/// topology. Replaces the node's previous advert.
///
/// Deviation: adverts do not age. An outdated advert is kept until its origin sends a newer one. At most one is kept
/// for each node.
public struct Advert: Hashable, Sendable {
  /// The exclusive upper bound for sequence numbers. Leaves headroom to supersede a corrupted message.
  static let sequenceBound: UInt64 = 1 << 62

  public let origin: NodeID
  /// The sequence number, which starts at 1 and increases with each advert from the origin. After a restart, the
  /// origin continues above its earlier numbers once it receives one of its old adverts.
  public let sequence: UInt64
  /// The links that deviate from the topology, sorted by neighbor.
  public let links: ContiguousArray<LinkReport>
  /// A hash of `origin`, `sequence` and `links`.
  let fingerprint: UInt64

  public init(origin: NodeID, sequence: UInt64, links: ContiguousArray<LinkReport>) {
    self.origin = origin
    self.sequence = sequence
    self.links = links
    var digest = Digest()
    digest.fold(UInt64(origin.rawValue), sequence)
    for link in links { digest.fold(UInt64(link.neighbor.rawValue), link.packed) }
    fingerprint = digest.words.high
  }

  /// Whether this advert replaces the other one of the same origin. After a restart, a node may use a sequence number
  /// again for different content. Which of the two adverts wins matters little, as long as it is the same one on all
  /// nodes (RFC 2328, section 13.1, compares checksums): the origin uses a higher number once it hears of the earlier
  /// advert.
  func isNewer(than other: Advert) -> Bool { (sequence, fingerprint) > (other.sequence, other.fingerprint) }
}

extension LinkReport {
  var packed: UInt64 { UInt64(cost) << 1 | (isDown ? 1 : 0) }
}
