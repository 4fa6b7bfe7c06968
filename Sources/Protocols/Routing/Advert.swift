import FaultlinePrimitives

/// The advertised state of a link that is down or whose cost differs from the configured topology.
public struct LinkReport: Hashable, Sendable {
  public let neighbor: NodeID
  /// The cost of sending from the advertising node to `neighbor`, from 1 to `Topology.maxCost`. Defaults to the
  /// configured cost.
  public let cost: UInt32
  public let isDown: Bool

  public init(neighbor: NodeID, cost: UInt32, isDown: Bool) {
    self.neighbor = neighbor
    self.cost = cost
    self.isDown = isDown
  }
}

/// A link-state advertisement (RFC 2328, section 12) that lists only a node's deviations from the configured
/// topology. Replaces the node's previous advertisement.
///
/// Unlike in OSPF, advertisements do not expire. Each node's latest advertisement is kept until that node sends a
/// newer one.
public struct Advert: Hashable, Sendable {
  /// The exclusive upper bound for sequence numbers. It is far below `UInt64.max`, so that a higher number is still
  /// available to supersede a corrupted one.
  static let sequenceBound: UInt64 = 1 << 62

  public let origin: NodeID
  /// The sequence number, which starts at 1 and increases with each advertisement from the originating node. If
  /// that node restarts and then receives one of its old advertisements, it resumes numbering after that
  /// advertisement.
  public let sequence: UInt64
  /// The links whose current state differs from the configured topology, sorted by neighbor.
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

  /// Returns whether this advertisement supersedes `other`, which must have the same origin. A restarted node may
  /// reuse a sequence number, so ties are broken by fingerprint (RFC 2328, section 13.1, uses checksums). Any
  /// tiebreaker works if all nodes agree, because the origin switches to a higher number once it receives its
  /// earlier advertisement.
  func isNewer(than other: Advert) -> Bool { (sequence, fingerprint) > (other.sequence, other.fingerprint) }
}

extension LinkReport {
  var packed: UInt64 { UInt64(cost) << 1 | (isDown ? 1 : 0) }
}
