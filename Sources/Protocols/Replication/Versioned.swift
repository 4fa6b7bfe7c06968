@_exported import FaultlineCRDT

/// A state or a delta, with the changes that it contains. This is what a `Replicator` stores and sends.
public struct Versioned<State: CRDT>: CRDT {
  public var state = State()
  /// A replica that merges a delta must have all earlier changes of the delta's origin.
  public var known = VersionVector()
  /// The timestamp of the latest change, which a restarted replica needs even if that change has left nothing behind.
  @usableFromInline package var latest: HybridTimestamp?

  @inlinable public init() {}

  @discardableResult
  @inlinable public mutating func merge(_ other: Versioned) -> Bool {
    let isLater = other.latest.map { theirs in latest.map { $0 < theirs } ?? true } ?? false
    if isLater { latest = other.latest }
    return [state.merge(other.state), known.merge(other.known), isLater].contains(true)
  }

  @inlinable public func encode(into writer: inout WireWriter) {
    state.encode(into: &writer)
    known.encode(into: &writer)
    latest.encode(into: &writer)
  }

  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> Versioned {
    var value = Versioned()
    value.state = try State.decode(from: &reader)
    value.known = try VersionVector.decode(from: &reader)
    value.latest = try HybridTimestamp?.decode(from: &reader)
    return value
  }
}
