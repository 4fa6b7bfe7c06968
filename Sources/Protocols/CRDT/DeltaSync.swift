import FaultlinePrimitives

/// Decides what a replica sends to each peer: the deltas since the last one that the peer has acknowledged, or the
/// full state if some of these deltas are no longer kept (Almeida et al., section 5.1, algorithm 2).
///
/// A peer never receives a delta without all earlier ones, so its knowledge has no gaps. Deltas that came from a peer
/// are not sent back to it while it stays in the same incarnation.
@usableFromInline package struct DeltaSync<State: CRDT>: Hashable, Sendable {
  /// A batch of merged deltas, or the full state, for one peer.
  @usableFromInline package struct Parcel: Hashable, Sendable {
    /// The sender's incarnation. Delta sequence numbers are comparable only within one incarnation.
    @usableFromInline package let incarnation: UInt32
    /// The sequence number of the last delta included in this batch.
    @usableFromInline package let number: UInt64
    /// The incarnation of the receiver that this batch is intended for. Only that incarnation may merge the batch,
    /// because it has all earlier deltas. The value is nil if the batch contains the sender's full state.
    @usableFromInline package let receiver: UInt32?
    @usableFromInline package let state: State

    @inlinable
    package init(incarnation: UInt32, number: UInt64, receiver: UInt32?, state: State) {
      self.incarnation = incarnation
      self.number = number
      self.receiver = receiver
      self.state = state
    }
  }

  @usableFromInline struct Entry: Hashable, Sendable {
    @usableFromInline let delta: State
    /// The replica that sent this delta; nil for a local change. Includes the incarnation, because the sender may
    /// lose the delta when it restarts.
    @usableFromInline let from: ReplicaID?

    @inlinable
    init(delta: State, from: ReplicaID?) {
      self.delta = delta
      self.from = from
    }
  }

  @usableFromInline struct Peer: Hashable, Sendable {
    @usableFromInline var incarnation: UInt32
    /// The sequence number of the last delta that the peer acknowledged; nil if its current incarnation has
    /// acknowledged none.
    @usableFromInline var acknowledged: UInt64?

    @inlinable
    init(incarnation: UInt32, acknowledged: UInt64?) {
      self.incarnation = incarnation
      self.acknowledged = acknowledged
    }
  }

  @usableFromInline package let incarnation: UInt32
  @usableFromInline let capacity: Int
  @usableFromInline var entries: ContiguousArray<Entry> = []
  /// The total number of deltas recorded, including deltas evicted from the buffer.
  @usableFromInline var count: UInt64 = 0
  @usableFromInline var peers = AscendingMap<NodeID, Peer>()

  /// Creates an empty delta buffer.
  ///
  /// - Parameter capacity: the number of deltas to keep.
  /// - Precondition: `capacity >= 0`.
  @inlinable
  package init(incarnation: UInt32, capacity: Int) {
    precondition(capacity >= 0, "the delta capacity must not be negative")
    self.incarnation = incarnation
    self.capacity = capacity
  }

  /// Records a change of the local state.
  ///
  /// - Parameter sender: the ID and incarnation of the peer that sent the change, or nil if the change was made
  ///   locally.
  @inlinable
  package mutating func record(_ delta: State, from sender: ReplicaID? = nil) {
    count += 1
    entries.append(Entry(delta: delta, from: sender))
    if entries.count > capacity { entries.removeFirst(entries.count - capacity) }
  }

  /// Returns the deltas that `peer` has not acknowledged, merged into one batch. Falls back to the full state if
  /// the buffered deltas are insufficient.
  ///
  /// - Parameter state: the full state of this replica.
  @inlinable
  package func parcel(for peer: NodeID, of state: State) -> Parcel {
    guard let known = peers[peer], let acknowledged = known.acknowledged,
      acknowledged + UInt64(entries.count) >= count
    else { return Parcel(incarnation: incarnation, number: count, receiver: nil, state: state) }
    let receiver = ReplicaID(peer, incarnation: known.incarnation)
    let unsentIndices = entries.indices.suffix(Int(count - acknowledged)).filter { entries[$0].from != receiver }
    var deltas = unsentIndices.map { entries[$0].delta }
    // Merges the deltas pairwise, neighbors first. Each change is then copied O(log n) times for n deltas, instead of
    // O(n) times.
    var distance = 1
    while distance < deltas.count {
      for index in stride(from: 0, to: deltas.count - distance, by: 2 * distance) {
        deltas[index].merge(deltas[index + distance])
      }
      distance *= 2
    }
    return Parcel(
      incarnation: incarnation, number: count, receiver: known.incarnation, state: deltas.first ?? State())
  }

  /// Returns a batch that brings a peer up to date after a digest exchange. `receiver` is the peer's incarnation,
  /// and `difference` must contain everything that the peer lacked at some point in that incarnation.
  @inlinable
  package func parcel(completing receiver: UInt32, with difference: State) -> Parcel {
    Parcel(incarnation: incarnation, number: count, receiver: receiver, state: difference)
  }

  /// Returns whether `peer` has yet to acknowledge the latest delta. Always true for an unknown peer.
  @inlinable
  package func mayLackDeltas(_ peer: NodeID) -> Bool { peers[peer]?.acknowledged != count }

  /// Returns whether this replica has all earlier deltas that `parcel` depends on.
  @inlinable
  package func canMerge(_ parcel: Parcel) -> Bool { parcel.receiver.map { $0 == incarnation } ?? true }

  /// Records a peer's acknowledgment of all deltas up to `number`. The acknowledgment is valid until the peer
  /// restarts.
  ///
  /// - Parameters:
  ///   - theirs: the peer's incarnation when it sent the acknowledgment. Acknowledgments from earlier incarnations
  ///     are ignored, because the peer may have lost those deltas.
  ///   - ours: this replica's incarnation when it sent the deltas.
  @inlinable
  package mutating func acknowledge(_ number: UInt64, of ours: UInt32, by peer: NodeID, in theirs: UInt32) {
    guard ours == incarnation, number <= count else { return }
    observe(peer, in: theirs)
    guard let known = peers[peer], known.incarnation == theirs, known.acknowledged.map({ $0 < number }) ?? true
    else { return }
    peers[peer]?.acknowledged = number
  }

  /// Records the incarnation of a peer. A new incarnation may have lost its state, and is sent everything.
  @inlinable
  package mutating func observe(_ peer: NodeID, in theirs: UInt32) {
    if peers[peer].map({ $0.incarnation < theirs }) ?? true {
      peers[peer] = Peer(incarnation: theirs, acknowledged: nil)
    }
  }
}

/// The wire format of a `Parcel`. The separately encoded message kind indicates whether it contains deltas or the
/// full state.
extension DeltaSync.Parcel {
  @inlinable
  package var wireSize: Int { 12 + (receiver == nil ? 0 : 4) + state.wireSize }

  @inlinable
  package func encode(into writer: inout WireWriter) {
    writer.write(incarnation)
    writer.write(number)
    if let receiver { writer.write(receiver) }
    state.encode(into: &writer)
  }

  /// Decodes a batch of deltas or a full state.
  ///
  /// - Parameter isFullState: whether the parcel contains the sender's full state and therefore does not depend on
  ///   earlier parcels.
  @inlinable
  package static func decode(isFullState: Bool, from reader: inout WireReader) throws(WireError) -> Self {
    let incarnation = try reader.word32()
    let number = try reader.word64()
    let receiver: UInt32? = isFullState ? nil : try reader.word32()
    return Self(
      incarnation: incarnation, number: number, receiver: receiver, state: try State.decode(from: &reader))
  }

  @inlinable
  package func fold(into digest: inout Digest) {
    digest.fold(UInt64(incarnation), number)
    digest.fold(receiver.map { UInt64($0) + 1 } ?? 0)
    state.fold(into: &digest)
  }
}
