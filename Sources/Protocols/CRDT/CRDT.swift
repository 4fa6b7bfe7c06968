@_exported import FaultlinePrimitives

// Generic members of this module are inlinable, because the `crdt` program is seven times slower without
// specialization.

/// A value that replicas change independently and merge later: a state-based CRDT, with states that form a
/// join-semilattice.
///
/// `merge` is commutative, associative and idempotent, and its result contains the changes of both values. A method
/// that changes a value returns the change as a *delta*, a small value of the same type. Merging a delta into another
/// replica has the same effect there as the change had here. The deltas of all changes, merged in any order and any
/// number of times, yield the full state ("Delta state replicated data types", Almeida, Shoker and Baquero, 2018,
/// section 4). `VersionVector` is an exception: its delta also stands for all earlier changes of the replica. A type
/// that contains a version vector must therefore receive the deltas of each replica without gaps, as `DeltaSync` sends
/// them.
///
/// A custom type must implement `init`, `merge`, `encode` and `decode`.
public protocol CRDT: WireValue, Hashable {
  /// Creates the bottom value, the initial state of every replica. Merging it into another value changes nothing.
  init()

  /// Merges the changes of the other value into this one.
  ///
  /// - Returns: whether this value changed.
  @discardableResult
  mutating func merge(_ other: Self) -> Bool

  /// The number of tombstones: removed elements and keys that are retained until `collect` discards them.
  var tombstones: Int { get }

  /// Garbage-collects the tombstones that `stable` also contains. The observable value does not change.
  ///
  /// - Parameter stable: an earlier state of this replica that is causally stable. This means that every other
  ///   replica has merged the state, and that this replica has merged all changes that the others made before they
  ///   did so. `Replicator` finds such states.
  /// - Returns: the delta, which must reach every other replica before any later change made by this replica.
  mutating func collect(stable: Self) -> Self

  /// Writes a compact digest of this state, from which another replica can compute the changes that this one lacks.
  func encodeDigest(into writer: inout WireWriter)

  /// Reads another replica's digest and returns a delta with the changes that the other replica lacks (Enes et al.,
  /// "Join decompositions for efficient synchronization of CRDTs after a network partition", 2016).
  func difference(fromDigest reader: inout WireReader) throws(WireError) -> Self

  /// The concurrent writes that require manual resolution.
  var conflicts: [Conflict] { get }
}

extension CRDT {
  /// Returns the result of merging `other` into a copy of this value.
  @inlinable
  public func merged(with other: Self) -> Self {
    var merged = self
    merged.merge(other)
    return merged
  }

  public var tombstones: Int { 0 }
  public mutating func collect(stable: Self) -> Self { Self() }
  public var conflicts: [Conflict] { [] }

  /// Writes a hash of the state as the digest. With this default, a replica whose hash differs receives the full
  /// state.
  public func encodeDigest(into writer: inout WireWriter) { encodeHash(into: &writer) }

  public func difference(fromDigest reader: inout WireReader) throws(WireError) -> Self {
    try hasHash(in: &reader) ? Self() : self
  }

  @usableFromInline func encodeHash(into writer: inout WireWriter) {
    let (high, low) = hash
    writer.write(high)
    writer.write(low)
  }

  @usableFromInline func hasHash(in reader: inout WireReader) throws(WireError) -> Bool {
    try (reader.word64(), reader.word64()) == hash
  }

  private var hash: (UInt64, UInt64) {
    var digest = Digest()
    fold(into: &digest)
    return digest.words
  }
}

/// Concurrent writes of different values to a `ReviewedRegister`. The next write to it resolves the conflict.
public struct Conflict: Hashable, Sendable {
  /// The path to the register, as field names and map keys.
  public internal(set) var path: [String] = []
  /// The conflicting values as strings, each with the replica that wrote it.
  public let alternatives: [Sibling<String>]

  @usableFromInline func within(_ name: String) -> Conflict {
    Conflict(path: [name] + path, alternatives: alternatives)
  }
}
