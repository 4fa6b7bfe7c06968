/// Orders the slots of pending events by time. The wheel stores times and slot numbers, but no payloads.
///
/// This is a 256-ary radix timing wheel, monotone like the radix heap of Ahuja, Mehlhorn, Orlin and Tarjan (J. ACM 37,
/// 1990). The level of an event is the highest byte in which its time differs from the cursor, and the value of that
/// byte is its bucket. The next event is always in the lowest bucket in use. A bucket with many events is distributed
/// over the levels below it. A bucket with few events is sorted into the `ready` buffer for dequeuing, which
/// corresponds to the bottom of a ladder queue (Tang, Goh and Thng, ACM TOMACS 15, 2005).
///
/// Buckets store 16-byte entries in small contiguous chunks, which are read sequentially; a linked list of slots
/// would cause a cache miss at every step. When an event is removed or rescheduled, its old entry is recognized by
/// its stamp and dropped lazily.
///
/// Simultaneous events always share a bucket or the `ready` buffer, and their entries never overtake each other, so
/// they are dequeued in FIFO order. The owner must copy and free the wheel explicitly.
@usableFromInline package struct TimingWheel: Sendable {
  /// The scheduling state of one event slot. The struct is small enough for two instances to fit in a cache line.
  @usableFromInline package struct Node: BitwiseCopyable, Sendable {
    @usableFromInline package var time: UInt64
    @usableFromInline package var sequence: UInt64
    /// The number of times the slot was released, used to detect stale handles.
    @usableFromInline package var generation: UInt32 = 0
    /// The number of times the slot's entry was invalidated, used to detect stale entries.
    @usableFromInline package var stamp: UInt32 = 0
    @usableFromInline package var nextFree: UInt32 = TimingWheel.none
    @usableFromInline package var isPending = true

    @inlinable
    init(time: UInt64, sequence: UInt64) {
      self.time = time
      self.sequence = sequence
    }

    // Nodes are mutated in place, because copying a whole node would stall on recent stores to its fields.

    @inlinable
    @inline(__always)
    mutating func reuse(at time: UInt64, sequence: UInt64) -> (nextFree: UInt32, stamp: UInt32) {
      self.time = time
      self.sequence = sequence
      isPending = true
      return (nextFree, stamp)
    }

    /// Frees the slot. Returns false if its generation counter is exhausted, in which case it is never reused.
    @inlinable
    @inline(__always)
    mutating func free(before next: UInt32) -> Bool {
      isPending = false
      generation &+= 1
      guard generation != .max else { return false }
      nextFree = next
      return true
    }
  }

  /// A reference to an event slot, stored in a bucket or the `ready` buffer. The entry is stale if its stamp
  /// differs from the slot's stamp.
  @usableFromInline struct Entry: BitwiseCopyable, Sendable {
    @usableFromInline var time: UInt64
    @usableFromInline var slot: UInt32
    @usableFromInline var stamp: UInt32

    @inlinable
    init(time: UInt64, slot: UInt32, stamp: UInt32) {
      self.time = time
      self.slot = slot
      self.stamp = stamp
    }
  }

  /// The number of slots at which the wheel counts as large, because its nodes and event payloads no longer fit in
  /// the faster CPU caches.
  @usableFromInline static var large: Int { @inlinable get { 16_384 } }
  @usableFromInline static var none: UInt32 { @inlinable get { .max } }
  /// The size of the largest bucket that is sorted directly instead of cascaded to a lower level. Also limits how
  /// many entries one insertion may shift.
  @usableFromInline static var shortRun: Int { @inlinable get { 64 } }

  @usableFromInline var nodes = Buffer<Node>()
  @usableFromInline var buckets = Buckets()
  /// The sorted buffer of upcoming entries, whose times are before `readyEnd`. Entries before index `readyHead` are
  /// already dequeued.
  @usableFromInline var ready = Buffer<Entry>()
  @usableFromInline var readyHead = 0
  @usableFromInline var readyEnd: UInt64 = 0
  /// The time of the last dequeued slot. No pending slot is earlier.
  @usableFromInline var cursor: UInt64 = 0
  @usableFromInline var nextSequence: UInt64 = 0
  @usableFromInline var firstFree: UInt32 = TimingWheel.none
  @usableFromInline package var count = 0
  /// A sink for the bytes that `EventQueue.prefetch` reads. The value is never used.
  @usableFromInline var prefetchSink: UInt8 = 0
  /// The number of stale entries left behind by removed or rescheduled slots.
  @usableFromInline var staleCount = 0

  func copy() -> TimingWheel {
    var copy = self
    copy.nodes = nodes.copy()
    copy.ready = ready.copy()
    copy.buckets = buckets.copy()
    return copy
  }

  func free() {
    nodes.free()
    ready.free()
    buckets.free()
  }
}

// MARK: - Adding, removing and moving slots

extension TimingWheel {
  /// Adds a slot for an event at `time`, with the next sequence number. O(1).
  @inlinable
  @inline(__always)
  package mutating func insert(at time: UInt64) -> UInt32 {
    precondition(time >= cursor, "an event must not precede the last dequeued event")
    let slot: UInt32
    var stamp: UInt32 = 0
    if firstFree != TimingWheel.none {
      slot = firstFree
      (firstFree, stamp) = nodes[Int(slot)].reuse(at: time, sequence: nextSequence)
    } else {
      precondition(nodes.count < Int(Int32.max), "too many pending events")
      slot = UInt32(truncatingIfNeeded: nodes.count)
      nodes.append(Node(time: time, sequence: nextSequence))
    }
    nextSequence &+= 1
    count &+= 1
    enqueue(Entry(time: time, slot: slot, stamp: stamp))
    return slot
  }

  /// Unschedules a pending slot and frees it. O(1) amortized.
  @inlinable
  package mutating func remove(_ slot: UInt32) {
    nodes[Int(slot)].stamp &+= 1
    release(slot)
    recordStale()
  }

  /// Reschedules a pending slot to `time`, after all slots that already have that time. O(1) amortized.
  @inlinable
  package mutating func move(_ slot: UInt32, to time: UInt64) {
    precondition(time >= cursor, "an event must not precede the last dequeued event")
    nodes[Int(slot)].stamp &+= 1
    nodes[Int(slot)].time = time
    nodes[Int(slot)].sequence = nextSequence
    nextSequence &+= 1
    recordStale()
    enqueue(Entry(time: time, slot: slot, stamp: nodes[Int(slot)].stamp))
  }

  /// Removes and returns the slot of the earliest event, unless that event is due after `limit`. In that case the
  /// wheel's cursor does not advance, so that an earlier event can still be inserted.
  ///
  /// The removed slot's node stays readable until the next insertion.
  @inlinable
  @inline(__always)
  package mutating func popFirst(notAfter limit: UInt64) -> UInt32? {
    guard let entry = firstReady(notAfter: limit) else { return nil }
    readyHead &+= 1
    cursor = entry.time
    release(entry.slot)
    return entry.slot
  }

  /// Frees a slot for reuse. A slot whose generation counter is exhausted is retired instead, so that no two events
  /// ever share a handle.
  @inlinable
  @inline(__always)
  mutating func release(_ slot: UInt32) {
    count &-= 1
    if nodes[Int(slot)].free(before: firstFree) { firstFree = slot }
  }
}

// MARK: - Queries

extension TimingWheel {
  @inlinable
  @inline(__always)
  var isRunEmpty: Bool { readyHead == ready.count }

  @inlinable
  @inline(__always)
  func isLive(_ entry: Entry) -> Bool { nodes[Int(entry.slot)].stamp == entry.stamp }

  /// The time of the earliest pending slot. O(1) if that slot is in the `ready` buffer, otherwise O(entries in its
  /// bucket).
  @inlinable
  package var firstTime: UInt64? {
    guard count > 0 else { return nil }
    for position in readyHead..<ready.count where isLive(ready[position]) { return ready[position].time }
    var number = buckets.first
    while let bucket = number {
      if let time = earliest(in: bucket) { return time }
      number = buckets.first(after: bucket)
    }
    return nil
  }

  /// Calls `body` for each pending slot that is due by `limit`, without scanning later buckets.
  @inlinable
  func forEachLive(notAfter limit: UInt64, _ body: (UInt32) -> Void) {
    for position in readyHead..<ready.count {
      let entry = ready[position]
      guard entry.time <= limit else { return }
      if isLive(entry) { body(entry.slot) }
    }
    guard limit >= cursor else { return }
    let last = Buckets.number(of: limit, from: cursor)
    var number = buckets.first
    while let bucket = number, bucket <= last {
      buckets.forEach(in: bucket) { entry in
        if entry.time <= limit, isLive(entry) { body(entry.slot) }
      }
      number = buckets.first(after: bucket)
    }
  }

  /// The earliest time in a bucket; nil if all entries are stale.
  @usableFromInline func earliest(in number: Int) -> UInt64? {
    var earliest = UInt64.max
    buckets.forEach(in: number) { entry in
      // Compare times first, because `isLive` is likely to cause a cache miss.
      if entry.time < earliest, isLive(entry) { earliest = entry.time }
    }
    return earliest == .max ? nil : earliest
  }
}

// MARK: - Adding entries

extension TimingWheel {
  @inlinable
  @inline(__always)
  mutating func enqueue(_ entry: Entry) {
    if entry.time >= readyEnd {
      buckets.append(entry, to: Buckets.number(of: entry.time, from: cursor))
    } else {
      enqueueReady(entry)
    }
  }

  /// Inserts an entry into the `ready` buffer, after entries with the same time. If that would shift more than
  /// `shortRun` entries, the buffer is redistributed into buckets instead.
  ///
  /// O(shortRun) amortized. The buffer exceeds `shortRun` entries only through earlier insertions, or when all
  /// entries have the same time and none needs to move.
  @usableFromInline mutating func enqueueReady(_ entry: Entry) {
    if enqueueAtFront(entry) { return }
    compactReady()
    var position = ready.count
    let lowest = Swift.max(readyHead, position - TimingWheel.shortRun)
    while position > lowest, ready[position - 1].time > entry.time { position -= 1 }
    if position > readyHead, ready[position - 1].time > entry.time {
      readyEnd = 0
      for position in readyHead..<ready.count { enqueue(ready[position]) }
      ready.removeAll()
      readyHead = 0
      enqueue(entry)
    } else {
      ready.insert(entry, at: position)
    }
  }

  /// Inserts an entry near the front of the `ready` buffer by reusing the space of a dequeued entry. Messages are
  /// due before most timers, so this avoids shifting the timers. Returns false if there is no free space or the
  /// entry belongs in the second half of the buffer.
  private mutating func enqueueAtFront(_ entry: Entry) -> Bool {
    let middle = readyHead + Swift.min((ready.count - readyHead) / 2, TimingWheel.shortRun)
    guard readyHead > 0, middle < ready.count, entry.time < ready[middle].time else { return false }
    readyHead -= 1
    var position = readyHead
    while ready[position + 1].time <= entry.time {
      ready[position] = ready[position + 1]
      position += 1
    }
    ready[position] = entry
    return true
  }

  /// Removes dequeued entries from the `ready` buffer, so that it cannot grow without bound when it is refilled as
  /// fast as it drains.
  @inlinable
  mutating func compactReady() {
    if readyHead == ready.count {
      ready.removeAll()
      readyHead = 0
    } else if readyHead > 64, readyHead > ready.count / 2 {
      ready.removeFirst(readyHead)
      readyHead = 0
    }
  }
}

// MARK: - Dequeuing entries

extension TimingWheel {
  /// Returns the first entry of the `ready` buffer, refilling the buffer if necessary. Returns nil if no entry is
  /// due by `limit`.
  @inlinable
  @inline(__always)
  mutating func firstReady(notAfter limit: UInt64) -> Entry? {
    repeat {
      while readyHead < ready.count {
        let entry = ready[readyHead]
        if isLive(entry) { return entry.time <= limit ? entry : nil }
        readyHead &+= 1
        staleCount &-= 1
      }
    } while refill(notAfter: limit)
    return nil
  }

  /// Moves the earliest buckets to the `ready` buffer. Returns false if nothing is due by `limit`; a true result
  /// does not guarantee that an entry is due. The cursor advances only to an event that is about to be dequeued.
  ///
  /// Several short buckets are moved at once, so that the cache misses of `dropStaleReady` and `EventQueue.prefetch`
  /// overlap.
  @usableFromInline mutating func refill(notAfter limit: UInt64) -> Bool {
    ready.removeAll()
    readyHead = 0
    while let number = buckets.first {
      let size = buckets.count(in: number)
      if size <= TimingWheel.shortRun || number < 256 {
        if !ready.isEmpty, ready.count &+ size > TimingWheel.shortRun { break }
        let start = ready.count
        drain(number) { wheel, entry in wheel.appendSorted(entry, from: start) }
        readyEnd = Buckets.end(of: number, holding: ready[start].time)
      } else {
        if !ready.isEmpty { break }
        let time = earliest(in: number)
        if let time, time > limit { return false }
        cascade(number, from: time)
      }
    }
    guard !ready.isEmpty else { return false }
    // In a large queue, this pass also prefetches the nodes, with overlapping cache misses.
    if staleCount > 0 || nodes.count >= TimingWheel.large { dropStaleReady() }
    return true
  }

  /// Moves a bucket's entries to lower levels of the wheel. `time` is the time of the bucket's earliest event,
  /// which is about to be dequeued. Pass nil if the bucket contains only stale entries.
  @inlinable
  mutating func cascade(_ number: Int, from time: UInt64?) {
    if let time { cursor = time }
    drain(number) { wheel, entry in
      if let time, entry.time >= time {
        wheel.buckets.append(entry, to: Buckets.number(of: entry.time, from: time))
      } else {
        wheel.staleCount -= 1
      }
    }
  }

  @inlinable
  mutating func dropStaleReady() {
    var kept = 0
    for index in ready.indices {
      let entry = ready[index]
      if isLive(entry) {
        if kept != index { ready[kept] = entry }
        kept &+= 1
      }
    }
    staleCount &-= ready.count &- kept
    ready.removeLast(ready.count &- kept)
  }

  @inlinable
  @inline(__always)
  mutating func drain(_ number: Int, _ body: (inout TimingWheel, Entry) -> Void) {
    let bucket = buckets.detach(number)
    var remaining = Int(bucket.count)
    var chunk = bucket.head
    while remaining > 0 {
      let start = Int(chunk) &<< Buckets.chunkBits
      for index in start..<(start &+ Swift.min(remaining, Buckets.chunkSize)) { body(&self, buckets.pool[index]) }
      remaining &-= Buckets.chunkSize
      chunk = buckets.releaseChunk(chunk)
    }
  }

  /// Inserts `entry` into `ready[start...]` in time order, after any entries with the same time. A linear scan is
  /// fast enough, because that range is either short or contains only entries with the same time.
  @inlinable
  @inline(__always)
  mutating func appendSorted(_ entry: Entry, from start: Int) {
    ready.append(entry)
    let entries = ready.base
    var position = ready.count &- 1
    while position > start, entries[position &- 1].time > entry.time {
      entries[position] = entries[position &- 1]
      position &-= 1
    }
    entries[position] = entry
  }
}

// MARK: - Stale entries

extension TimingWheel {
  /// Records that one more entry has become stale. Purges the stale entries once they outnumber the valid ones.
  @inlinable
  mutating func recordStale() {
    staleCount &+= 1
    if staleCount > count &+ 64 { dropStale() }
  }

  /// Removes all stale entries. O(buckets + entries).
  @usableFromInline mutating func dropStale() {
    ready.removeFirst(readyHead)
    readyHead = 0
    dropStaleReady()
    var next = buckets.first
    while let number = next {
      next = buckets.first(after: number)
      var live: [Entry] = []
      drain(number) { wheel, entry in if wheel.isLive(entry) { live.append(entry) } }
      for entry in live { buckets.append(entry, to: number) }
    }
    staleCount = 0
  }
}
