/// The buckets of a `TimingWheel`: 256 for each byte of a timestamp. Lower-numbered buckets are due first.
///
/// A bucket is a linked list of chunks from a shared pool. Entries are appended at the tail and removed all at
/// once.
@usableFromInline struct Buckets: Sendable {
  @usableFromInline typealias Entry = TimingWheel.Entry

  @usableFromInline struct Bucket: BitwiseCopyable, Sendable {
    @usableFromInline var head: UInt32 = 0
    @usableFromInline var tail: UInt32 = 0
    @usableFromInline var count: UInt32 = 0

    @inlinable
    init() {}
  }

  /// The base-2 logarithm of the number of entries per chunk. A chunk spans four cache lines.
  @usableFromInline static var chunkBits: Int { @inlinable get { 4 } }
  @usableFromInline static var chunkSize: Int { @inlinable get { 1 &<< chunkBits } }

  @usableFromInline var buckets = Buffer(repeating: Bucket(), count: 256 * 8)
  /// The occupancy bitmap: bit n of word w is set if bucket 64 w + n is non-empty.
  @usableFromInline var occupancy = InlineArray<32, UInt64>(repeating: 0)
  /// A summary bitmap: bit w is set if word w of `occupancy` is nonzero.
  @usableFromInline var words: UInt32 = 0
  @usableFromInline var pool = Buffer<Entry>()
  /// For each chunk, the index of the next chunk in the same bucket or in the free list.
  @usableFromInline var nextChunk = Buffer<UInt32>()
  @usableFromInline var firstFree: UInt32 = .max

  func copy() -> Buckets {
    var copy = self
    copy.buckets = buckets.copy()
    copy.pool = pool.copy()
    copy.nextChunk = nextChunk.copy()
    return copy
  }

  func free() {
    buckets.free()
    pool.free()
    nextChunk.free()
  }

  /// Returns the index of the bucket that holds `time` when the wheel is at `cursor`.
  @inlinable
  @inline(__always)
  static func number(of time: UInt64, from cursor: UInt64) -> Int {
    let level = (63 &- ((time ^ cursor) | 1).leadingZeroBitCount) &>> 3
    return level &<< 8 | Int(truncatingIfNeeded: (time &>> UInt64(truncatingIfNeeded: level &<< 3)) & 255)
  }

  /// Returns the exclusive end of the time range of bucket `number`, which contains `time`.
  @inlinable
  static func end(of number: Int, holding time: UInt64) -> UInt64 {
    let shift = UInt64(truncatingIfNeeded: (number &>> 8) &<< 3)
    return ((time &>> shift) &+ 1) &<< shift
  }

  /// The index of the first non-empty bucket; nil if all buckets are empty.
  @inlinable
  var first: Int? {
    guard words != 0 else { return nil }
    let word = words.trailingZeroBitCount
    return word &<< 6 | occupancy[word].trailingZeroBitCount
  }

  @inlinable
  func first(after number: Int) -> Int? {
    var word = (number &+ 1) &>> 6
    guard word < 32 else { return nil }
    var bits = occupancy[word] & (.max &<< UInt64(truncatingIfNeeded: (number &+ 1) & 63))
    while bits == 0 {
      word &+= 1
      guard word < 32 else { return nil }
      bits = occupancy[word]
    }
    return word &<< 6 | bits.trailingZeroBitCount
  }

  @inlinable
  func count(in number: Int) -> Int { Int(buckets[number].count) }

  @inlinable
  @inline(__always)
  mutating func append(_ entry: Entry, to number: Int) {
    var bucket = buckets[number]
    let offset = Int(bucket.count) & (Buckets.chunkSize &- 1)
    if offset == 0 {
      let chunk = allocateChunk()
      if bucket.count == 0 {
        bucket.head = chunk
        occupancy[number &>> 6] |= 1 &<< UInt64(truncatingIfNeeded: number & 63)
        words |= 1 &<< UInt32(truncatingIfNeeded: number &>> 6)
      } else {
        nextChunk[Int(bucket.tail)] = chunk
      }
      bucket.tail = chunk
    }
    bucket.count &+= 1
    buckets[number] = bucket
    pool[Int(bucket.tail) &<< Buckets.chunkBits &+ offset] = entry
  }

  @inlinable
  @inline(__always)
  mutating func allocateChunk() -> UInt32 {
    let chunk = firstFree
    guard chunk != .max else { return growPool() }
    firstFree = nextChunk[Int(chunk)]
    return chunk
  }

  @usableFromInline mutating func growPool() -> UInt32 {
    let chunk = UInt32(nextChunk.count)
    nextChunk.append(.max)
    for _ in 0..<Buckets.chunkSize { pool.append(Entry(time: 0, slot: 0, stamp: 0)) }
    return chunk
  }

  /// Marks a bucket as empty and returns its previous content. The caller must read and then release the chunks.
  @inlinable
  mutating func detach(_ number: Int) -> Bucket {
    let bucket = buckets[number]
    buckets[number] = Bucket()
    let word = number &>> 6
    occupancy[word] &= ~(1 &<< UInt64(truncatingIfNeeded: number & 63))
    if occupancy[word] == 0 { words &= ~(1 &<< UInt32(truncatingIfNeeded: word)) }
    return bucket
  }

  /// Releases a chunk of a detached bucket to the pool and returns the bucket's next chunk.
  @inlinable
  mutating func releaseChunk(_ chunk: UInt32) -> UInt32 {
    let next = nextChunk[Int(chunk)]
    nextChunk[Int(chunk)] = firstFree
    firstFree = chunk
    return next
  }

  @inlinable
  @inline(__always)
  func forEach(in number: Int, _ body: (Entry) -> Void) {
    var remaining = Int(buckets[number].count)
    var chunk = buckets[number].head
    while remaining > 0 {
      let start = Int(chunk) &<< Buckets.chunkBits
      for index in start..<(start &+ Swift.min(remaining, Buckets.chunkSize)) { body(pool[index]) }
      remaining &-= Buckets.chunkSize
      chunk = nextChunk[Int(chunk)]
    }
  }
}
