// MARK: - Adding entries

extension TimingWheel {
  @inlinable
  @inline(__always)
  mutating func enter(_ entry: Entry) {
    if entry.time >= readyEnd {
      buckets.append(entry, to: Buckets.number(of: entry.time, from: cursor))
    } else {
      enterReady(entry)
    }
  }

  /// Inserts an entry into the ready run, behind those of the same time. If this would move more than `shortRun`
  /// entries, the run is put back into buckets, relative to the cursor. O(shortRun) amortized: a run is only longer if
  /// the additional entries were pushed into it, or if all of its entries have the same time and none has to move.
  @usableFromInline mutating func enterReady(_ entry: Entry) {
    if enterAtFront(entry) { return }
    forgetPassed()
    var position = ready.count
    let lowest = Swift.max(readyHead, position - TimingWheel.shortRun)
    while position > lowest, ready[position - 1].time > entry.time { position -= 1 }
    if position > readyHead, ready[position - 1].time > entry.time {
      readyEnd = 0
      for position in readyHead..<ready.count { enter(ready[position]) }
      ready.removeAll()
      readyHead = 0
      enter(entry)
    } else {
      ready.insert(entry, at: position)
    }
  }

  /// A message is due before most timers. It takes the room of an entry that has left, so that the timers need not move. Returns false
  /// if there is no such room, or if the entry belongs into the later half of the run.
  private mutating func enterAtFront(_ entry: Entry) -> Bool {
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

  /// Removes entries that have left. Otherwise a run that is refilled as fast as it empties would grow forever.
  @inlinable
  mutating func forgetPassed() {
    if readyHead == ready.count {
      ready.removeAll()
      readyHead = 0
    } else if readyHead > 64, readyHead > ready.count / 2 {
      ready.removeFirst(readyHead)
      readyHead = 0
    }
  }
}

// MARK: - Taking entries

extension TimingWheel {
  /// The first entry of the ready run, which is refilled if necessary; nil if the entry is after `limit`.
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

  /// Moves the first buckets to the ready run. Returns true if the run may have an entry, even if that is not due, and
  /// false if nothing is due. The cursor only moves to an event that is due and leaves now.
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
        spread(number, from: time)
      }
    }
    guard !ready.isEmpty else { return false }
    // In a large queue this is useful in any case: it loads the nodes into the cache, and the misses overlap.
    if staleCount > 0 || nodes.count >= TimingWheel.large { dropStaleReady() }
    return true
  }

  /// Distributes the entries of a bucket over the levels below, relative to the `time` of its first event, which is due
  /// and leaves at once; nil if all entries are stale.
  @inlinable
  mutating func spread(_ number: Int, from time: UInt64?) {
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
    var left = Int(bucket.count)
    var chunk = bucket.head
    while left > 0 {
      let start = Int(chunk) &<< Buckets.chunkBits
      for index in start..<(start &+ Swift.min(left, Buckets.chunkSize)) { body(&self, buckets.pool[index]) }
      left &-= Buckets.chunkSize
      chunk = buckets.giveBack(chunk)
    }
  }

  /// Sorts an entry into the part from `start` on, which is short or has one time, behind those of the same time.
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
  /// Counts an entry that has become stale. If most entries are stale, all stale ones are removed.
  @inlinable
  mutating func leaveStale() {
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
