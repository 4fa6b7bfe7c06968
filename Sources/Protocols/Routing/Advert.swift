import FaultlinePrimitives

/// A node's report on one of its links that differs from the topology.
public struct LinkReport: Hashable, Sendable {
  public let neighbour: NodeID
  /// The cost of sending over the link from this end, from 1 to `Topology.highestCost`. It is the topology's cost
  /// unless it has changed.
  public let cost: UInt32
  public let isDown: Bool

  public init(neighbour: NodeID, cost: UInt32, isDown: Bool) {
    self.neighbour = neighbour
    self.cost = cost
    self.isDown = isDown
  }
}

/// Everything that a node reports about its links. It replaces the node's earlier advert. This is the link-state
/// advertisement of RFC 2328, section 12, without what the topology already says.
///
/// Deviation: adverts do not age. An outdated advert is kept until its origin sends a newer one. At most one is kept
/// for each node.
public struct Advert: Hashable, Sendable {
  /// Sequence numbers are below this bound. It leaves room for higher numbers after a damaged message.
  static let sequenceBound: UInt64 = 1 << 62

  public let origin: NodeID
  /// Starts at 1 and grows with each advert of the origin. After a restart, the origin continues above its earlier
  /// numbers once it has heard of them.
  public let sequence: UInt64
  /// In ascending order of neighbors.
  public let links: ContiguousArray<LinkReport>
  /// A hash of all fields above.
  let fingerprint: UInt64

  public init(origin: NodeID, sequence: UInt64, links: ContiguousArray<LinkReport>) {
    self.origin = origin
    self.sequence = sequence
    self.links = links
    var digest = Digest()
    digest.fold(UInt64(origin.rawValue), sequence)
    for link in links { digest.fold(UInt64(link.neighbour.rawValue), link.words) }
    fingerprint = digest.words.high
  }

  /// Whether this advert replaces the other one of the same origin. After a restart, a node may use a sequence number
  /// again for different content. Which of the two adverts wins matters little, as long as it is the same one on all
  /// nodes (RFC 2328, section 13.1, compares checksums): the origin uses a higher number once it hears of the earlier
  /// advert.
  func isNewer(than other: Advert) -> Bool { (sequence, fingerprint) > (other.sequence, other.fingerprint) }
}

extension LinkReport {
  var words: UInt64 { UInt64(cost) << 1 | (isDown ? 1 : 0) }
}
