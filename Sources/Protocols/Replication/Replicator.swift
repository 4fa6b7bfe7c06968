import FaultlineCRDT

/// Settings for synchronization between replicas and for tombstone garbage collection.
public struct ReplicatorSettings: Hashable, Sendable {
  /// How a peer is brought up to date if it is new, has restarted, or lacks deltas that are no longer kept.
  public enum CatchUp: String, CaseIterable, Sendable {
    /// Requests a digest of the peer's state, then sends the difference.
    case digest
    /// Sends the full state without first requesting a digest, which saves a round trip.
    case state
  }

  /// The number of recent deltas to retain. Must not be negative.
  public var deltas = 64
  public var catchUp = CatchUp.digest
  /// How long `collect` waits for the remaining members after a majority confirms receipt of a tombstone; nil to
  /// wait indefinitely.
  public var evictAfter: Nanoseconds?
  /// The age at which `collect` discards a tombstone even if some replicas have not confirmed receiving it, like
  /// Cassandra's `gc_grace_seconds`. If nil, tombstones are kept until they are confirmed.
  public var collectAfter: Nanoseconds?

  /// Creates the default settings with an optional eviction timeout.
  public init(evictAfter: Nanoseconds? = nil) { self.evictAfter = evictAfter }
}

/// One replica of a CRDT in a group with fixed membership. The replicator numbers changes, decides what to send to
/// each peer, and collects tombstones. It performs no I/O: the caller supplies the time, persists the returned
/// deltas, and delivers the messages.
///
/// If replicas can restart, persist each delta before sending another message. Otherwise a peer could rely on a
/// confirmation that a crash undoes.
public struct Replicator<State: CRDT>: Sendable {
  /// A snapshot whose tombstones can be discarded once the group members confirm that they received it.
  private struct Candidate {
    let snapshot: Versioned<State>
    /// The members that have not confirmed the snapshot yet.
    var waiting: [NodeID]
    let since: Instant
    /// The time at which this replica first saw that a majority confirmed the snapshot.
    var majoritySince: Instant?
  }

  /// The replica ID that local changes are attributed to.
  public let id: ReplicaID
  /// The full state with its version. A persisted snapshot supersedes all previously persisted deltas.
  @inlinable public var snapshot: Versioned<State> { current }
  @usableFromInline var current = Versioned<State>()
  @usableFromInline let members: [NodeID]
  @usableFromInline let settings: ReplicatorSettings
  @usableFromInline var clock = HybridClock()
  @usableFromInline var sync: DeltaSync<Versioned<State>>
  private var candidate: Candidate?

  /// Creates a replica and restores its persisted state.
  ///
  /// - Parameters:
  ///   - id: the replica ID. Its incarnation must increase each time the node starts.
  ///   - members: all nodes of the group, including this one.
  ///   - stored: the last persisted snapshot and all later deltas, or a prefix of them.
  @inlinable public init(
    _ id: ReplicaID, members: [NodeID], settings: ReplicatorSettings = ReplicatorSettings(),
    stored: [Versioned<State>] = []
  ) {
    precondition(
      members.contains(id.node) && Set(members).count == members.count,
      "members must be unique and include this node")
    self.id = id
    self.members = members
    self.settings = settings
    sync = DeltaSync(incarnation: id.incarnation, capacity: settings.deltas)
    for delta in stored { current.merge(delta) }
    if let latest = current.latest { clock.receive(latest) }
  }

  /// The current value, including all changes that this replica has observed.
  @inlinable public var state: State { current.state }

  // MARK: Changes

  /// Applies a local change to the state and queues it for replication.
  ///
  /// - Parameters:
  ///   - wall: the wall-clock time.
  ///   - body: a closure that receives the state and the change's timestamp, whose `replica` is `id`. It must
  ///     return a delta that covers all of its mutations.
  /// - Returns: the delta to store; nil if nothing changed.
  @discardableResult
  @inlinable public mutating func change(at wall: Instant, _ body: (inout State, HybridTimestamp) -> State)
    -> Versioned<
      State
    >?
  {
    let timestamp = clock.tick(wall, id)
    return record(body(&current.state, timestamp), at: timestamp)
  }

  /// Changes one field of a document. `body` returns the field's delta.
  @discardableResult
  public mutating func change<Value: CRDT>(
    _ field: WritableKeyPath<State, Value>, at wall: Instant, _ body: (inout Value, HybridTimestamp) -> Value
  ) -> Versioned<State>? where State: Document {
    change(at: wall) { state, timestamp in state.update(field) { body(&$0, timestamp) } }
  }

  @inlinable mutating func record(_ change: State, at timestamp: HybridTimestamp?) -> Versioned<State>? {
    guard change != State() else { return nil }
    var delta = Versioned<State>()
    delta.state = change
    delta.latest = timestamp
    current.latest = timestamp ?? current.latest
    delta.known[id] = current.known.next(id).number
    sync.record(delta)
    return delta
  }

  // MARK: Messages

  /// Returns the next synchronization message for a peer. Send one to each peer periodically, even if nothing
  /// changed, because garbage collection relies on the version vector in each message.
  @inlinable public func message(for peer: NodeID) -> SyncMessage<State> {
    let parcel = sync.parcel(for: peer, of: current)
    return message(
      to: peer, parcel.receiver == nil && settings.catchUp == .digest ? .digestRequest : .parcel(parcel))
  }

  /// Handles a peer's message. Ignores messages from nonmembers and messages addressed to another node.
  ///
  /// - Returns: the delta to store if the state has changed, and the message to send back if there is one.
  @discardableResult
  @inlinable public mutating func receive(_ message: SyncMessage<State>) -> (
    delta: Versioned<State>?, reply: SyncMessage<State>?
  ) {
    let sender = message.sender
    guard members.contains(sender.node), message.receiver == id.node else { return (nil, nil) }
    sync.observe(sender.node, in: sender.incarnation)
    defer { confirm(by: sender.node, knowing: message.known) }
    switch message.content {
    case .parcel(let parcel):
      guard sync.canMerge(parcel) else { return (nil, nil) }
      let isNew = current.merge(parcel.state)
      if isNew { sync.record(parcel.state, from: sender) }
      if let latest = parcel.state.latest { clock.receive(latest) }
      return (
        isNew ? parcel.state : nil,
        self.message(to: sender.node, .acknowledgement(number: parcel.number, of: parcel.incarnation))
      )
    case .acknowledgement(let number, let incarnation):
      sync.acknowledge(number, of: incarnation, by: sender.node, in: sender.incarnation)
      return (nil, nil)
    case .digestRequest:
      var writer = WireWriter()
      state.encodeDigest(into: &writer)
      return (nil, self.message(to: sender.node, .digest(writer.bytes)))
    case .digest(let digest):
      var reader = WireReader(digest)
      var difference = current
      difference.state = (try? state.difference(fromDigest: &reader)) ?? state
      return (
        nil, self.message(to: sender.node, .parcel(sync.parcel(completing: sender.incarnation, with: difference)))
      )
    }
  }

  @inlinable func message(to peer: NodeID, _ content: SyncMessage<State>.Content) -> SyncMessage<State> {
    SyncMessage(from: id, to: peer, known: current.known, content)
  }

  // MARK: Garbage collection

  /// The members that still have to confirm before the next garbage collection can run.
  public var unconfirmed: [NodeID] { candidate?.waiting ?? [] }

  /// Records that a member confirms the snapshot whose tombstones are to be collected. The confirmation counts only
  /// if the member has observed the snapshot and this replica has all of the member's changes so far.
  ///
  /// Any later change by the member then causally follows the snapshot's removals, so merging it does not require
  /// their tombstones (causal stability: Baquero, Almeida and Shoker, "Pure operation-based replicated data types",
  /// 2017, section 5.2).
  @usableFromInline mutating func confirm(by member: NodeID, knowing known: VersionVector) {
    guard let wanted = candidate?.snapshot.known, known.covers(wanted), current.known.covers(known) else { return }
    candidate?.waiting.removeAll { $0 == member }
  }

  /// Discards the tombstones that all members confirmed, and starts gathering confirmations for newer ones. Call
  /// this method periodically. The observable value does not change.
  ///
  /// A member is *evicted* from a collection if it does not confirm within `evictAfter` of the majority. When the
  /// member returns, it receives all changes and keeps its own. However, the collected removals no longer win over
  /// its concurrent changes.
  ///
  /// - Parameter now: the time of a monotonic clock.
  /// - Returns: the delta to persist; nil if nothing was collected.
  @discardableResult
  public mutating func collect(at now: Instant) -> Versioned<State>? {
    var delta: Versioned<State>?
    if let age = settings.collectAfter, let candidate {
      guard now - candidate.since >= age else { return nil }
      delta = record(current.state.collect(stable: candidate.snapshot.state), at: nil)
    } else if let waiting = candidate?.waiting, let stable = candidate?.snapshot.state {
      guard waiting.count * 2 < members.count else { return nil }
      let since = candidate?.majoritySince ?? now
      candidate?.majoritySince = since
      guard waiting.isEmpty || settings.evictAfter.map({ now - since >= $0 }) == true else { return nil }
      delta = record(current.state.collect(stable: stable), at: nil)
    }
    candidate =
      state.tombstones > 0
      ? Candidate(snapshot: current, waiting: members.filter { $0 != id.node }, since: now) : nil
    return delta
  }
}
