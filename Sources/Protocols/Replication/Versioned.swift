@_exported import FaultlineCRDT

/// A state or delta together with its version vector. A `Replicator` stores and sends values of this type.
public struct Versioned<State: CRDT>: CRDT {
  public var state = State()
  /// The version vector of the changes included in this value. Before a replica merges a delta, it must have all
  /// earlier changes made by the replica that created the delta.
  public var known = VersionVector()
  /// The timestamp of the latest change. A restarted replica needs it to restore its clock, even if the change left
  /// no trace in the state.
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
