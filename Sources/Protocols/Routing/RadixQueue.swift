/// A monotone priority queue of nodes: no inserted key may be less than the last popped key. Implements the
/// one-level radix heap of Ahuja, Mehlhorn, Orlin and Tarjan, "Faster algorithms for the shortest path problem",
/// 1990. A node's bucket is the highest bit in which its key differs from the last popped key, so a node moves to a
/// lower bucket at most once per bit. The buckets are doubly linked lists stored in arrays, so decreasing a key
/// takes O(1).
struct RadixQueue {
  private static let none = UInt16.max
  private static let buckets = 33

  /// The key of each node; `UInt32.max` if the node was never in the queue. Only the queue writes to it.
  private let keys: UnsafeMutableBufferPointer<UInt32>
  private let next: UnsafeMutableBufferPointer<UInt16>
  private let previous: UnsafeMutableBufferPointer<UInt16>
  /// The first node of each bucket.
  private let heads: UnsafeMutableBufferPointer<UInt16>
  /// One bit for each bucket, set if the bucket is not empty.
  private var filled: UInt64 = 0
  private var last: UInt32 = 0

  /// Calls `body` with an empty queue that uses these keys, all of which must be `UInt32.max`.
  static func with(keys: UnsafeMutableBufferPointer<UInt32>, _ body: (RadixQueue) -> Void) {
    withUnsafeTemporaryAllocation(of: UInt16.self, capacity: 2 * keys.count + buckets) { buffer in
      buffer.initialize(repeating: none)
      body(
        RadixQueue(
          keys: keys, next: .init(rebasing: buffer[..<keys.count]),
          previous: .init(rebasing: buffer[keys.count..<(2 * keys.count)]),
          heads: .init(rebasing: buffer[(2 * keys.count)...])))
    }
  }

  /// Adds the node, or lowers its key if it is already in the queue.
  ///
  /// - Precondition: `key` is at least the last popped key and less than the node's current key.
  @inline(__always)
  mutating func insert(_ node: Int, key: UInt32) {
    if keys[node] != .max { unlink(node, bucket: bucket(of: keys[node])) }
    keys[node] = key
    link(node)
  }

  /// Removes all nodes with the lowest key and returns the first one, or nil if the queue is empty. Use `following`
  /// to iterate over the other removed nodes. Removed nodes must not be reinserted.
  mutating func popLowest() -> UInt16? {
    guard filled != 0 else { return nil }
    let bucket = filled.trailingZeroBitCount
    if bucket > 0 { spread(bucket) }
    let first = heads[0]
    heads[0] = Self.none
    filled &= ~1
    return first
  }

  /// Returns the next node that has the same key as `node`, or `UInt16.max` if there is none.
  @inline(__always)
  func following(_ node: UInt16) -> UInt16 { next[Int(node)] }

  @inline(__always)
  private func bucket(of key: UInt32) -> Int { 32 &- (key ^ last).leadingZeroBitCount }

  /// Sets `last` to the bucket's lowest key and redistributes the bucket's nodes to lower buckets. Their keys now
  /// share at least one more leading bit with `last`.
  private mutating func spread(_ bucket: Int) {
    let first = heads[bucket]
    var lowest = UInt32.max
    var node = first
    while node != Self.none {
      lowest = min(lowest, keys[Int(node)])
      node = next[Int(node)]
    }
    last = lowest
    heads[bucket] = Self.none
    filled &= ~(1 << UInt64(bucket))
    node = first
    while node != Self.none {
      let following = next[Int(node)]
      link(Int(node))
      node = following
    }
  }

  @inline(__always)
  private mutating func link(_ node: Int) {
    let bucket = bucket(of: keys[node])
    let head = heads[bucket]
    next[node] = head
    previous[node] = Self.none
    if head != Self.none { previous[Int(head)] = UInt16(truncatingIfNeeded: node) }
    heads[bucket] = UInt16(truncatingIfNeeded: node)
    filled |= 1 << UInt64(bucket)
  }

  @inline(__always)
  private mutating func unlink(_ node: Int, bucket: Int) {
    let before = previous[node]
    let after = next[node]
    if before == Self.none { heads[bucket] = after } else { next[Int(before)] = after }
    if after != Self.none { previous[Int(after)] = before }
    if heads[bucket] == Self.none { filled &= ~(1 << UInt64(bucket)) }
  }
}
