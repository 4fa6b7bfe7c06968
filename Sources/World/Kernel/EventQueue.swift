import FaultlinePrimitives

/// Pending events in the order of (time, sequence), which drive the virtual clock. The queue numbers events from 0 as
/// they are pushed, so events of the same instant leave in that order.
///
/// A payload stays in its slot from push to pop; only entries of a `TimingWheel` move. The queue has value semantics: a
/// copy is a fork, and the storage is copied when one of the two is next changed. Times begin at `Instant.zero`.
@usableFromInline package struct EventQueue<Payload> {
  @usableFromInline package typealias Event = (time: Instant, sequence: UInt64, payload: Payload)

  @usableFromInline var storage = EventStorage<Payload>()

  @inlinable
  package init() {}

  @inlinable
  package var count: Int { storage.wheel.count }

  /// The largest number of slots in use so far, which determines the memory and the cost of a fork.
  @inlinable
  package var slotCount: Int { storage.wheel.nodes.count }

  /// Makes the storage unique to this queue. The first change after a fork copies it here.
  @inlinable
  @inline(__always)
  mutating func own() {
    if !isKnownUniquelyReferenced(&storage) { storage = storage.copy() }
  }
}

extension EventQueue: Sendable where Payload: Sendable {}

/// Identifies a pending event in the queue that returned it and in its forks. It is stale once the event has left.
@usableFromInline package struct EventHandle: Hashable, Sendable {
  @usableFromInline let slot: UInt32
  @usableFromInline let generation: UInt32

  @inlinable
  init(slot: UInt32, generation: UInt32) {
    self.slot = slot
    self.generation = generation
  }
}

/// A pending event and its place in the order. It is stale once the event has left or has moved to another time.
@usableFromInline package struct EventPosition: Hashable, Sendable {
  @usableFromInline package let handle: EventHandle
  @usableFromInline package let time: Instant
  @usableFromInline package let sequence: UInt64

  @inlinable
  @inline(__always)
  init(_ node: TimingWheel.Node, slot: UInt32) {
    handle = EventHandle(slot: slot, generation: node.generation)
    time = Instant(nanoseconds: Int64(bitPattern: node.time))
    sequence = node.sequence
  }
}

extension EventPosition: Comparable {
  @inlinable
  package static func < (left: EventPosition, right: EventPosition) -> Bool {
    (left.time, left.sequence) < (right.time, right.sequence)
  }
}

// MARK: - Adding, canceling and moving

extension EventQueue {
  /// Adds an event at `time`, which is not before the last time popped. O(1) amortized.
  @inlinable
  @inline(__always)
  @discardableResult
  package mutating func push(_ payload: consuming Payload, at time: Instant) -> EventHandle {
    precondition(time.nanoseconds >= 0, "virtual time begins at zero")
    own()
    let slot = storage.wheel.insert(at: UInt64(bitPattern: time.nanoseconds))
    if Int(slot) >= storage.capacity { storage.grow() }
    (storage.payloads + Int(slot)).initialize(to: payload)
    return EventHandle(slot: slot, generation: storage.wheel.nodes[Int(slot)].generation)
  }

  /// Removes an event and returns its payload; nil if the event has already left. O(1) amortized.
  @inlinable
  @discardableResult
  package mutating func cancel(_ handle: EventHandle) -> Payload? {
    guard isPending(handle) else { return nil }
    own()
    storage.wheel.remove(handle.slot)
    return (storage.payloads + Int(handle.slot)).move()
  }

  /// Moves a pending event to `time`, not before the last time popped, as if it had been canceled and pushed again. The
  /// handle remains valid and is returned; nil if the event has already left. O(1) amortized.
  @inlinable
  @discardableResult
  package mutating func rearm(_ handle: EventHandle, at time: Instant) -> EventHandle? {
    guard isPending(handle) else { return nil }
    precondition(time.nanoseconds >= 0, "virtual time begins at zero")
    own()
    storage.wheel.move(handle.slot, to: UInt64(bitPattern: time.nanoseconds))
    return handle
  }

  /// The time of a pending event; nil if it has already left.
  package func time(of handle: EventHandle) -> Instant? {
    isPending(handle) ? Instant(nanoseconds: Int64(bitPattern: storage.wheel.nodes[Int(handle.slot)].time)) : nil
  }

  @inlinable
  package func isPending(_ handle: EventHandle) -> Bool {
    let wheel = storage.wheel
    return Int(handle.slot) < wheel.nodes.count && wheel.nodes[Int(handle.slot)].isPending
      && wheel.nodes[Int(handle.slot)].generation == handle.generation
  }
}

// MARK: - Taking the next event

extension EventQueue {
  /// The time of the earliest event. O(1) if it is in the ready run, otherwise O(events in its bucket).
  @inlinable
  package var nextTime: Instant? { storage.wheel.firstTime.map { Instant(nanoseconds: Int64(bitPattern: $0)) } }

  /// Takes the earliest event, unless it is after `limit`. In that case the queue does not change, and events may still
  /// be pushed before that one. Amortized O(levels).
  @inlinable
  @inline(__always)
  package mutating func popFirst(notAfter limit: Instant = .never) -> Event? {
    guard limit.nanoseconds >= 0 else { return nil }
    own()
    if storage.wheel.isRunEmpty {
      guard storage.wheel.refill(notAfter: UInt64(bitPattern: limit.nanoseconds)) else { return nil }
      if storage.capacity >= TimingWheel.large { prefetch() }
    }
    guard let slot = storage.wheel.popFirst(notAfter: UInt64(bitPattern: limit.nanoseconds)) else { return nil }
    return (
      Instant(nanoseconds: Int64(bitPattern: storage.wheel.cursor)), storage.wheel.nodes[Int(slot)].sequence,
      (storage.payloads + Int(slot)).move()
    )
  }

  /// The event that will probably leave after `distance` others; nil if that is not known yet. O(1).
  @inlinable
  @inline(__always)
  package func peek(ahead distance: Int) -> Payload? {
    let position = storage.wheel.readyHead &+ distance
    guard position < storage.wheel.ready.count else { return nil }
    let entry = storage.wheel.ready[position]
    return storage.wheel.isLive(entry) ? storage.payloads[Int(entry.slot)] : nil
  }

  /// Reads the first and last byte of the payloads that will leave next, so that their cache misses overlap instead of
  /// occurring one after the other. The result is stored because the compiler would remove unused reads.
  @inlinable
  mutating func prefetch() {
    let bytes = UnsafeRawPointer(storage.payloads)
    let stride = MemoryLayout<Payload>.stride
    let last = Swift.max(MemoryLayout<Payload>.size, 1) &- 1
    var seen: UInt8 = 0
    for position in storage.wheel.ready.indices {
      let start = Int(storage.wheel.ready[position].slot) &* stride
      seen ^= bytes.load(fromByteOffset: start, as: UInt8.self)
      seen ^= bytes.load(fromByteOffset: start &+ last, as: UInt8.self)
    }
    storage.wheel.lastSeen = seen
  }
}

// MARK: - Taking events out of order

extension EventQueue {
  /// Takes any pending event; nil if it has already left. Earlier events stay in the queue. O(1) amortized.
  @inlinable
  package mutating func take(_ handle: EventHandle) -> Event? {
    guard isPending(handle) else { return nil }
    own()
    let node = storage.wheel.nodes[Int(handle.slot)]
    storage.wheel.remove(handle.slot)
    return (
      Instant(nanoseconds: Int64(bitPattern: node.time)), node.sequence,
      (storage.payloads + Int(handle.slot)).move()
    )
  }

  /// The earliest event, unless it is after `limit`. From then on, no event may be pushed before it. Amortized
  /// O(levels).
  @inlinable
  package mutating func first(notAfter limit: Instant) -> EventPosition? {
    guard limit.nanoseconds >= 0 else { return nil }
    own()
    guard let entry = storage.wheel.firstReady(notAfter: UInt64(bitPattern: limit.nanoseconds)) else { return nil }
    return EventPosition(storage.wheel.nodes[Int(entry.slot)], slot: entry.slot)
  }

  /// Takes a pending event out of the order. It keeps its time and stays pending, but only `take` returns it, and only
  /// `pendingInOrder` and `forEachPending` without a limit show it. `rearm` puts it back. O(1) amortized.
  @inlinable
  package mutating func setAside(_ handle: EventHandle) {
    guard isPending(handle) else { return }
    own()
    storage.wheel.setAside(handle.slot)
  }

  /// Whether an event is still pending and has not moved since.
  @inlinable
  package func isPending(_ position: EventPosition) -> Bool {
    isPending(position.handle) && storage.wheel.nodes[Int(position.handle.slot)].sequence == position.sequence
  }

  /// - Precondition: the event is pending.
  @inlinable
  package func withPayload<Result>(of handle: EventHandle, _ body: (borrowing Payload) -> Result) -> Result {
    body(storage.payloads[Int(handle.slot)])
  }

  /// Calls `body` for every pending event up to `limit`, in an order that depends only on the history of the queue.
  @inlinable
  package func forEachPending(notAfter limit: Instant, _ body: (EventPosition, borrowing Payload) -> Void) {
    let wheel = storage.wheel
    wheel.forEachLive(notAfter: UInt64(bitPattern: limit.nanoseconds)) { slot in
      body(EventPosition(wheel.nodes[Int(slot)], slot: slot), storage.payloads[Int(slot)])
    }
  }
}

// MARK: - Iterating over all events

extension EventQueue {
  /// Calls `body` for every pending event, in the order of slots, which depends only on the queue's history. O(slots).
  @inlinable
  package func forEachPending(_ body: (EventPosition, borrowing Payload) -> Void) {
    let nodes = storage.wheel.nodes
    for slot in nodes.indices where nodes[slot].isPending {
      body(EventPosition(nodes[slot], slot: UInt32(truncatingIfNeeded: slot)), storage.payloads[slot])
    }
  }

  /// Calls `body` for every pending event in the order of (time, sequence). O(n log n).
  @inlinable
  package func pendingInOrder(_ body: (EventPosition, borrowing Payload) -> Void) {
    var events: [EventPosition] = []
    forEachPending { event, _ in events.append(event) }
    for event in events.sorted() { body(event, storage.payloads[Int(event.handle.slot)]) }
  }
}
