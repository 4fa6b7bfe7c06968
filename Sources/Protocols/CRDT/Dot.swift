import FaultlinePrimitives

/// Identifies a replica: one incarnation of a node. A restarted node is a new replica, because it could otherwise
/// reuse the dots of changes that it lost.
public struct ReplicaID: Hashable, Comparable, Sendable {
  /// The packed ID, with the node in the upper 32 bits and the incarnation in the lower 32 bits.
  public let rawValue: UInt64

  /// Creates a replica ID.
  ///
  /// - Parameter incarnation: must increase each time the node starts.
  public init(_ node: NodeID, incarnation: UInt32 = 0) {
    rawValue = UInt64(node.rawValue) << 32 | UInt64(incarnation)
  }

  init(rawValue: UInt64) { self.rawValue = rawValue }

  public var node: NodeID { NodeID(UInt32(rawValue >> 32)) }
  public var incarnation: UInt32 { UInt32(truncatingIfNeeded: rawValue) }

  public static func < (left: ReplicaID, right: ReplicaID) -> Bool {
    left.rawValue < right.rawValue
  }
}

extension ReplicaID: WireValue {
  public var wireSize: Int { 8 }
  public func encode(into writer: inout WireWriter) { writer.write(rawValue) }
  public static func decode(from reader: inout WireReader) throws(WireError) -> ReplicaID {
    ReplicaID(rawValue: try reader.word64())
  }
  public func fold(into digest: inout Digest) { digest.fold(rawValue) }
}

/// The unique identifier of a change: the replica that made it, and a per-replica sequence number from 1 to
/// `highest`.
public struct Dot: Hashable, Comparable, Sendable {
  /// The maximum sequence number accepted when decoding. Leaves headroom, so that a corrupted message cannot cause
  /// an overflow.
  static let highest: UInt64 = 1 << 60

  public let replica: ReplicaID
  public let number: UInt64

  public init(_ replica: ReplicaID, _ number: UInt64) {
    self.replica = replica
    self.number = number
  }

  public static func < (left: Dot, right: Dot) -> Bool {
    (left.replica, left.number) < (right.replica, right.number)
  }
}

extension Dot: WireValue {
  public var wireSize: Int { 16 }
  public func encode(into writer: inout WireWriter) {
    replica.encode(into: &writer)
    writer.write(number)
  }
  public static func decode(from reader: inout WireReader) throws(WireError) -> Dot {
    let replica = try ReplicaID.decode(from: &reader)
    let position = reader.position
    let number = try reader.word64()
    guard (1...highest).contains(number) else {
      throw WireError(position: position, expected: "a number from 1 to 2⁶⁰")
    }
    return Dot(replica, number)
  }
  public func fold(into digest: inout Digest) { digest.fold(replica.rawValue, number) }
}
