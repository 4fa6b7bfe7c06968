import FaultlineCRDT

/// How replicas exchange their changes, and when they forget tombstones.
public struct ReplicatorSettings: Hashable, Sendable {
  /// How a peer is brought up to date if it is new, has restarted, or lacks deltas that are no longer kept.
  public enum CatchUp: String, CaseIterable, Sendable {
    /// It is asked for a digest of its state, and is sent the difference.
    case digest
    /// It is sent the whole state, which saves a round trip.
    case state
  }

  /// The number of recent deltas that are kept; not negative.
  public var deltas = 64
  public var catchUp = CatchUp.digest
  /// How long `collect` waits for the other members once a majority has confirmed a tombstone. With nil it waits forever.
  public var evictAfter: Nanoseconds?
  /// With this, `collect` forgets tombstones of this age without any confirmation, as Cassandra does after `gc_grace_seconds`.
  public var collectAfter: Nanoseconds?

  /// The defaults.
  public init(evictAfter: Nanoseconds? = nil) { self.evictAfter = evictAfter }
}

/// One replica of a CRDT in a group with fixed members. It numbers the changes, decides what each peer is sent, and collects
/// tombstones. It has no clock, disk or network: you pass the time, store the deltas that it returns, and carry its messages.
///
/// If replicas can restart, store each delta before you send another message. Otherwise a peer would rely on a confirmation that a
/// crash can undo.
public struct Replicator<State: CRDT>: Sendable {
  /// A state whose tombstones can be forgotten once the members have confirmed it.
  private struct Candidate {
    let snapshot: Versioned<State>
    /// The members that have not confirmed it.
    var waiting: [NodeID]
    let since: Instant
    /// When this replica first found that a majority has confirmed it.
    var majoritySince: Instant?
  }

  /// The author of this replica's changes.
  public let id: ReplicaID
  /// The state with its version. Storing it replaces all deltas that were stored before.
  @inlinable public var snapshot: Versioned<State> { current }
  @usableFromInline var current = Versioned<State>()
  @usableFromInline let members: [NodeID]
  @usableFromInline let settings: ReplicatorSettings
  @usableFromInline var clock = HybridClock()
  @usableFromInline var sync: DeltaSync<Versioned<State>>
  private var candidate: Candidate?

  /// - Parameters:
  ///   - id: has a higher incarnation each time that the node starts.
  ///   - members: all nodes of the group, including this one.
  ///   - stored: the last snapshot that was stored and all later deltas, or a part of them without a gap.
  @inlinable public init(
    _ id: ReplicaID, members: [NodeID], settings: ReplicatorSettings = ReplicatorSettings(),
    stored: [Versioned<State>] = []
  ) {
    precondition(members.contains(id.node) && Set(members).count == members.count, "each member is listed once")
    self.id = id
    self.members = members
    self.settings = settings
    sync = DeltaSync(incarnation: id.incarnation, capacity: settings.deltas)
    for delta in stored { current.merge(delta) }
    if let latest = current.latest { clock.receive(latest) }
  }

  /// The value with all changes that this replica knows.
  @inlinable public var state: State { current.state }

  // MARK: Changes

  /// Changes the state.
  ///
  /// - Parameters:
  ///   - wall: the time of day.
  ///   - body: is given the state and the timestamp of the change, whose `replica` is `id`. It returns the delta of all that it has done.
  /// - Returns: the delta to store; nil if nothing has changed.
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
    (delta.state, delta.latest, current.latest) = (change, timestamp, timestamp ?? current.latest)
    delta.known[id] = current.known.next(id).number
    sync.record(delta)
    return delta
  }

  // MARK: Messages

  /// The next message for a peer. Send one to each peer from time to time, even if nothing has changed: it also confirms tombstones.
  @inlinable public func message(for peer: NodeID) -> SyncMessage<State> {
    let parcel = sync.parcel(for: peer, of: current)
    return message(
      to: peer, parcel.receiver == nil && settings.catchUp == .digest ? .digestRequest : .parcel(parcel))
  }

  /// Handles a peer's message. It is ignored if its sender is no member, or if it is for another node.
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

  /// The members that the next collection waits for.
  public var unconfirmed: [NodeID] { candidate?.waiting ?? [] }

  /// A member confirms a state if it knows that state, and if this replica has all changes that the member had by then. Its other
  /// changes are made after it learned of the tombstones, so that they need none (causal stability: Baquero, Almeida and Shoker, "Pure
  /// operation-based replicated data types", 2017, section 5.2).
  @usableFromInline mutating func confirm(by member: NodeID, knowing known: VersionVector) {
    guard let wanted = candidate?.snapshot.known, known.covers(wanted), current.known.covers(known) else { return }
    candidate?.waiting.removeAll { $0 == member }
  }

  /// Forgets the tombstones that all members have confirmed, and begins to collect confirmations for newer ones. Call it from time to
  /// time. No value changes.
  ///
  /// A member is *evicted* from a collection if it has not confirmed within `evictAfter` after a majority has. When it returns, it gets
  /// all changes, and all of its own are kept. But the forgotten removals can no longer win over those of its changes that were concurrent.
  ///
  /// - Parameter now: the time of a monotonic clock.
  /// - Returns: the delta to store; nil if nothing was forgotten.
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
