import FaultlinePrimitives

/// Records, for each replica, how many consecutive changes from that replica have been observed ("Detection of
/// mutual inconsistency in distributed systems", Parker et al., 1983).
public struct VersionVector: Sendable {
  @usableFromInline var counts = AscendingMap<ReplicaID, UInt64>()

  public init() {}

  /// The number of changes observed from `replica`; 0 if there are none.
  public subscript(replica: ReplicaID) -> UInt64 {
    get { counts[replica] ?? 0 }
    set { counts[replica] = newValue == 0 ? nil : newValue }
  }

  public func contains(_ dot: Dot) -> Bool { dot.number <= self[dot.replica] }

  /// The replicas with at least one known change, in ascending order.
  public var entries: some RandomAccessCollection<(replica: ReplicaID, count: UInt64)> {
    counts.entries.lazy.map { (replica: $0.key, count: $0.value) }
  }

  /// Increments the replica's counter and returns the new dot.
  public mutating func next(_ replica: ReplicaID) -> Dot {
    let dot = Dot(replica, self[replica] + 1)
    self[replica] = dot.number
    return dot
  }

  /// Whether this vector contains all changes that the other one contains.
  public func covers(_ other: VersionVector) -> Bool {
    var index = 0
    for entry in other.counts.entries {
      while index < counts.count, counts.entries[index].key < entry.key { index += 1 }
      guard counts.holds(entry.key, at: index), entry.value <= counts.entries[index].value else { return false }
    }
    return true
  }

  /// Returns a delta with the entries of this vector that are ahead of `known`.
  package func subtracting(_ known: VersionVector) -> VersionVector {
    var delta = VersionVector()
    delta.counts = counts.exceeding(known.counts)
    return delta
  }
}

extension VersionVector: CRDT {
  @discardableResult
  public mutating func merge(_ other: VersionVector) -> Bool {
    !covers(other) && counts.join(other.counts) { max($1 ?? 0, $2 ?? 0) }
  }

  public var wireSize: Int { counts.wireSize }
  public func encode(into writer: inout WireWriter) { counts.encode(into: &writer) }

  public static func decode(from reader: inout WireReader) throws(WireError) -> VersionVector {
    let position = reader.position
    var vector = VersionVector()
    vector.counts = try AscendingMap.decode(from: &reader)
    guard vector.counts.entries.allSatisfy({ (1...Dot.highest).contains($0.value) }) else {
      throw WireError(position: position, expected: "counts from 1 to 2⁶⁰")
    }
    return vector
  }

  public func fold(into digest: inout Digest) { counts.fold(into: &digest) }
}
