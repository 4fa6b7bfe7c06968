import FaultlinePrimitives

/// A timestamp of a hybrid logical clock: close to the wall clock, and later than the timestamps of all events that
/// causally precede it ("Logical physical clocks", Kulkarni et al., 2014).
public struct HybridTimestamp: Hashable, Comparable, Sendable {
  /// The physical component: the latest wall-clock time that the replica read or received, in nanoseconds since
  /// 1970.
  public let wall: Int64
  /// The logical counter, which orders timestamps that have the same `wall` value.
  public let logical: UInt32
  /// The replica that issued the timestamp, used as the final tiebreaker.
  public let replica: ReplicaID

  public init(wall: Int64, logical: UInt32, replica: ReplicaID) {
    self.wall = wall
    self.logical = logical
    self.replica = replica
  }

  public static func < (left: HybridTimestamp, right: HybridTimestamp) -> Bool {
    (left.wall, left.logical, left.replica) < (right.wall, right.logical, right.replica)
  }
}

extension HybridTimestamp: WireValue {
  public var wireSize: Int { 20 }

  public func encode(into writer: inout WireWriter) {
    writer.write(UInt64(bitPattern: wall))
    writer.write(logical)
    replica.encode(into: &writer)
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> HybridTimestamp {
    let position = reader.position
    let wall = Int64(bitPattern: try reader.word64())
    // No real clock is that late, and a replica that receives a time just below the bound can still advance its own
    // clock.
    guard wall < 1 << 62 else { throw WireError(position: position, expected: "a time before the year 2116") }
    return HybridTimestamp(wall: wall, logical: try reader.word32(), replica: try ReplicaID.decode(from: &reader))
  }

  public func fold(into digest: inout Digest) {
    digest.fold(UInt64(bitPattern: wall), UInt64(logical))
    digest.fold(replica.rawValue)
  }
}

/// One replica's hybrid logical clock.
public struct HybridClock: Hashable, Sendable {
  @usableFromInline var wall = Int64.min
  @usableFromInline var logical: UInt32 = 0

  public init() {}

  /// Returns the timestamp of a local event. It is later than all timestamps that this clock has issued or received,
  /// even if the wall clock runs backwards.
  public mutating func tick(_ now: Instant, _ replica: ReplicaID) -> HybridTimestamp {
    if now.nanoseconds > wall {
      wall = now.nanoseconds
      logical = 0
    } else {
      // After about four billion events at the same wall-clock time, `logical` overflows into `wall`.
      (logical, wall) = logical == .max ? (0, wall + 1) : (logical + 1, wall)
    }
    return HybridTimestamp(wall: wall, logical: logical, replica: replica)
  }

  /// Advances the clock to a received timestamp, so that the timestamps of later local events are higher.
  public mutating func receive(_ timestamp: HybridTimestamp) {
    guard (timestamp.wall, timestamp.logical) > (wall, logical) else { return }
    wall = timestamp.wall
    logical = timestamp.logical
  }
}
