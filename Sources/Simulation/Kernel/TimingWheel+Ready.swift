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
