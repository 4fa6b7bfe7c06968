import FaultlinePrimitives

/// A counter that only grows. Each replica increases its own count ("A comprehensive study of convergent and
/// commutative replicated data types", Shapiro et al., 2011, specification 6).
public struct GCounter: Sendable {
  private var counts = AscendingMap<ReplicaID, UInt64>()

  public init() {}

  /// The counter's value: the sum of all per-replica counts. Saturates at `UInt64.max`.
  public var value: UInt64 { counts.entries.reduce(0) { $0.addingSaturated($1.value) } }

  /// Increments the counter by `amount`.
  ///
  /// - Returns: the delta, which is empty if `amount` is 0.
  @discardableResult
  public mutating func add(_ amount: UInt64, by replica: ReplicaID) -> GCounter {
    var delta = GCounter()
    guard amount > 0 else { return delta }
    let count = (counts[replica] ?? 0).addingSaturated(amount)
    counts[replica] = count
    delta.counts[replica] = count
    return delta
  }

  /// Returns a delta with the changes in this counter that `known` lacks.
  package func subtracting(_ known: GCounter) -> GCounter {
    var delta = GCounter()
    delta.counts = counts.exceeding(known.counts)
    return delta
  }
}

extension GCounter: CRDT {
  @discardableResult
  public mutating func merge(_ other: GCounter) -> Bool {
    // A delta of a larger state usually changes one object only, and is empty for all others.
    guard !other.counts.isEmpty else { return false }
    return counts.join(other.counts) { max($1 ?? 0, $2 ?? 0) }
  }

  public var wireSize: Int { counts.wireSize }
  public func encode(into writer: inout WireWriter) { counts.encode(into: &writer) }
  public static func decode(from reader: inout WireReader) throws(WireError) -> GCounter {
    let position = reader.position
    var counter = GCounter()
    counter.counts = try AscendingMap.decode(from: &reader)
    guard counter.counts.entries.allSatisfy({ $0.value > 0 }) else {
      throw WireError(position: position, expected: "counts above zero")
    }
    return counter
  }
  public func fold(into digest: inout Digest) { counts.fold(into: &digest) }
}

/// A counter that supports increments and decrements, built from two grow-only counters (Shapiro et al.,
/// specification 7).
public struct PNCounter: Sendable {
  private var up = GCounter()
  private var down = GCounter()

  public init() {}

  /// The sum of increments minus the sum of decrements. Saturates at `Int64.min` and `Int64.max`.
  public var value: Int64 {
    let rises = up.value
    let falls = down.value
    return rises >= falls
      ? Int64(clamping: rises - falls) : falls - rises > UInt64(Int64.max) ? .min : -Int64(falls - rises)
  }

  /// Adds `amount`, which may be negative, to the counter.
  ///
  /// - Returns: the delta.
  @discardableResult
  public mutating func add(_ amount: Int64, by replica: ReplicaID) -> PNCounter {
    var delta = PNCounter()
    if amount >= 0 {
      delta.up = up.add(amount.magnitude, by: replica)
    } else {
      delta.down = down.add(amount.magnitude, by: replica)
    }
    return delta
  }

  /// Returns a delta with the changes in this counter that `known` lacks.
  package func subtracting(_ known: PNCounter) -> PNCounter {
    var delta = PNCounter()
    delta.up = up.subtracting(known.up)
    delta.down = down.subtracting(known.down)
    return delta
  }
}

extension PNCounter: CRDT {
  @discardableResult
  public mutating func merge(_ other: PNCounter) -> Bool {
    let rises = up.merge(other.up)
    return down.merge(other.down) || rises
  }

  public var wireSize: Int { up.wireSize + down.wireSize }
  public func encode(into writer: inout WireWriter) {
    up.encode(into: &writer)
    down.encode(into: &writer)
  }
  public static func decode(from reader: inout WireReader) throws(WireError) -> PNCounter {
    var counter = PNCounter()
    counter.up = try GCounter.decode(from: &reader)
    counter.down = try GCounter.decode(from: &reader)
    return counter
  }
  public func fold(into digest: inout Digest) {
    up.fold(into: &digest)
    down.fold(into: &digest)
  }
}

extension UInt64 {
  fileprivate func addingSaturated(_ other: UInt64) -> UInt64 {
    let (sum, isOver) = addingReportingOverflow(other)
    return isOver ? .max : sum
  }
}
