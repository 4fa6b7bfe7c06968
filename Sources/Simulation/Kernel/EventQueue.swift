import FaultlinePrimitives

/// The priority queue of pending events that drives the virtual clock, ordered by (time, sequence). Sequence
/// numbers are assigned from 0 on push, so simultaneous events are dequeued in FIFO order.
///
/// A payload stays in its slot from push to pop; only `TimingWheel` entries move. The queue is a copy-on-write
/// value, so copying it forks it. Time starts at `Instant.zero`.
@usableFromInline package struct EventQueue<Payload> {
  @usableFromInline package typealias Event = (time: Instant, sequence: UInt64, payload: Payload)

  @usableFromInline var storage = EventStorage<Payload>()

  @inlinable
  package init() {}

  @inlinable
  package var count: Int { storage.wheel.count }

  /// The peak number of event slots in use. It determines the queue's memory usage and the cost of copying it.
  @inlinable
  package var slotCount: Int { storage.wheel.nodes.count }

  /// Ensures that the storage is uniquely referenced, copying it on the first mutation after a fork.
  @inlinable
  @inline(__always)
  mutating func ensureUnique() {
    if !isKnownUniquelyReferenced(&storage) { storage = storage.copy() }
  }
}

extension EventQueue: Sendable where Payload: Sendable {}

/// Identifies a pending event in a queue and its forks. The handle becomes stale when the event is dequeued or
/// canceled.
@usableFromInline package struct EventHandle: Hashable, Sendable {
  @usableFromInline let slot: UInt32
  @usableFromInline let generation: UInt32

  @inlinable
  init(slot: UInt32, generation: UInt32) {
    self.slot = slot
    self.generation = generation
  }
}

/// A pending event's handle and sort key. The position becomes stale when the event is removed or rescheduled.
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

// MARK: - Adding, canceling and rescheduling

extension EventQueue {
  /// Adds an event at `time`, which must not precede the last popped event. O(1) amortized.
  @inlinable
  @inline(__always)
  @discardableResult
  package mutating func push(_ payload: consuming Payload, at time: Instant) -> EventHandle {
    precondition(time.nanoseconds >= 0, "virtual time must not be negative")
    ensureUnique()
    let slot = storage.wheel.insert(at: UInt64(bitPattern: time.nanoseconds))
    if Int(slot) >= storage.capacity { storage.grow() }
    (storage.payloads + Int(slot)).initialize(to: payload)
    return EventHandle(slot: slot, generation: storage.wheel.nodes[Int(slot)].generation)
  }

  /// Removes an event and returns its payload, or nil if the event is no longer pending. O(1) amortized.
  @inlinable
  @discardableResult
  package mutating func cancel(_ handle: EventHandle) -> Payload? {
    guard isPending(handle) else { return nil }
    ensureUnique()
    storage.wheel.remove(handle.slot)
    return (storage.payloads + Int(handle.slot)).move()
  }

  /// Reschedules an event as if it were canceled and pushed again. `time` must not precede the last popped event.
  /// Returns the same handle, or nil if the event is no longer pending. O(1) amortized.
  @inlinable
  @discardableResult
  package mutating func rearm(_ handle: EventHandle, at time: Instant) -> EventHandle? {
    guard isPending(handle) else { return nil }
    precondition(time.nanoseconds >= 0, "virtual time must not be negative")
    ensureUnique()
    storage.wheel.move(handle.slot, to: UInt64(bitPattern: time.nanoseconds))
    return handle
  }

  /// Returns an event's scheduled time, or nil if the event is no longer pending.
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

// MARK: - Dequeuing the next event

extension EventQueue {
  /// The time of the earliest event. O(1) if the event is in the wheel's `ready` buffer, otherwise O(events in its
  /// bucket).
  @inlinable
  package var nextTime: Instant? { storage.wheel.firstTime.map { Instant(nanoseconds: Int64(bitPattern: $0)) } }

  /// Dequeues the earliest event. If it is after `limit`, returns nil and leaves the queue unchanged, so earlier
  /// events may still be pushed. Amortized O(levels).
  @inlinable
  @inline(__always)
  package mutating func popFirst(notAfter limit: Instant = .never) -> Event? {
    guard limit.nanoseconds >= 0 else { return nil }
    ensureUnique()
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

  /// Returns the event that is currently `distance` positions from the front of the queue, or nil if that part of
  /// the queue is not sorted yet. O(1).
  @inlinable
  @inline(__always)
  package func peek(ahead distance: Int) -> Payload? {
    let position = storage.wheel.readyHead &+ distance
    guard position < storage.wheel.ready.count else { return nil }
    let entry = storage.wheel.ready[position]
    return storage.wheel.isLive(entry) ? storage.payloads[Int(entry.slot)] : nil
  }

  /// Reads the first and last byte of the upcoming payloads, so that their cache misses overlap. The result is
  /// stored to keep the compiler from eliminating the reads.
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
    storage.wheel.prefetchSink = seen
  }
}

// MARK: - Dequeuing out of order

extension EventQueue {
  /// Dequeues a specific event, leaving earlier events in the queue. Returns nil if it is no longer pending. O(1)
  /// amortized.
  @inlinable
  package mutating func take(_ handle: EventHandle) -> Event? {
    guard isPending(handle) else { return nil }
    ensureUnique()
    let node = storage.wheel.nodes[Int(handle.slot)]
    storage.wheel.remove(handle.slot)
    return (
      Instant(nanoseconds: Int64(bitPattern: node.time)), node.sequence,
      (storage.payloads + Int(handle.slot)).move()
    )
  }

  /// Returns the earliest event, or nil if it is due after `limit`. Events that are pushed later must not be
  /// scheduled earlier than the returned event. Amortized O(levels).
  @inlinable
  package mutating func first(notAfter limit: Instant) -> EventPosition? {
    guard limit.nanoseconds >= 0 else { return nil }
    ensureUnique()
    guard let entry = storage.wheel.firstReady(notAfter: UInt64(bitPattern: limit.nanoseconds)) else { return nil }
    return EventPosition(storage.wheel.nodes[Int(entry.slot)], slot: entry.slot)
  }

  /// Calls `body` for every pending event up to `limit`. The order is unspecified but deterministic: it depends
  /// only on the operations performed on the queue.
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
  /// Calls `body` for every pending event, in storage order rather than time order. The order is deterministic,
  /// because it depends only on earlier queue operations. Takes time proportional to the number of slots.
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
