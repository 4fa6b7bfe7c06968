/// The log of one server. It holds the entries after `base`; earlier ones are covered by a snapshot. `Raft` keeps track
/// of which entries are durable.
///
/// Entries are stored in fixed-size segments, so a growing log is never reallocated, and a copy shares all but the
/// last segment. Terms never decrease along a log and are run-length encoded.
public struct Log: Hashable, Sendable {
  /// All segments except the last. The last segment is the only one that is mutated, so it is kept in `tail`, even
  /// when it is full.
  private var full: ContiguousArray<ContiguousArray<Entry>> = []
  private var tail: ContiguousArray<Entry> = []
  /// The base-2 logarithm of the segment size.
  private let shift: Int
  private var terms = TermRuns()
  /// The number of entries in removed segments: a multiple of the segment size, and at most `base`.
  private var start = 0
  /// The index of the last compacted entry; 0 if there is none. Its term is still known.
  public private(set) var base: LogIndex = 0
  public private(set) var lastIndex: LogIndex = 0
  public private(set) var lastTerm: Term = 0
  /// The fingerprint of the last entry; nil if there is none after `base`.
  public private(set) var lastFingerprint: UInt64?

  /// Creates a log that contains `entries`.
  ///
  /// - Parameter segment: the number of entries per segment, 1 to 65,536; rounded up to a power of two.
  public init(_ entries: ContiguousArray<Entry> = [], segment: Int = 1024) {
    precondition((1...65_536).contains(segment), "a log segment must hold 1 to 65,536 entries")
    shift = Int.bitWidth - (segment - 1).leadingZeroBitCount
    for entry in entries { append(entry) }
  }

  /// The term at `index`; 0 at index 0.
  ///
  /// - Precondition: `base...lastIndex` contains `index`.
  public func term(at index: LogIndex) -> Term {
    precondition(index <= lastIndex && index >= base, "log index out of range")
    return terms.term(at: index)
  }

  /// Accesses the entry at `index`.
  ///
  /// - Precondition: `base + 1...lastIndex` contains `index`.
  public subscript(index: LogIndex) -> Entry {
    // Yields the entry in place, because a copy would retain it.
    _read {
      let offset = Int(index) &- 1 &- start
      let segment = offset >> shift
      if segment < full.count {
        yield full[segment][offset & ((1 << shift) - 1)]
      } else {
        yield tail[offset &- (full.count << shift)]
      }
    }
  }

  /// The AppendEntries consistency check: whether an entry with this index and term is in the log or is the last
  /// compacted entry.
  public func contains(index: LogIndex, term: Term) -> Bool {
    index <= lastIndex && index >= base && self.term(at: index) == term
  }

  /// Whether a log that ends in (index, term) is at least as up-to-date as this one (section 5.4.1).
  public func isUpToDate(lastIndex index: LogIndex, term: Term) -> Bool {
    term > lastTerm || (term == lastTerm && index >= lastIndex)
  }

  public mutating func append(_ entry: Entry) {
    let size = 1 << shift
    if tail.count == size {
      full.append(tail)
      tail = []
      // The first segment grows like any array, because most logs are short.
      tail.reserveCapacity(size)
    }
    tail.append(entry)
    lastIndex += 1
    lastTerm = entry.term
    lastFingerprint = entry.fingerprint
    terms.append(lastTerm, at: lastIndex)
  }

  /// Removes all entries after `index`.
  public mutating func truncate(after index: LogIndex) {
    // Entries that a snapshot covers are never truncated.
    let index = max(index, base)
    guard index < lastIndex else { return }
    let kept = Int(index) - start
    // Find the last segment to keep.
    let segment = max(0, kept - 1) >> shift
    if segment < full.count {
      tail = full[segment]
      full.removeLast(full.count - segment)
    }
    tail.removeLast(tail.count - (kept - (segment << shift)))
    terms.truncate(after: index)
    lastIndex = index
    lastTerm = terms.lastTerm
    lastFingerprint = index > base ? tail.last?.fingerprint : nil
  }

  /// Removes the entries up to `index`, which a snapshot covers.
  ///
  /// - Precondition: `index <= lastIndex`.
  public mutating func compact(to index: LogIndex) {
    guard index > base else { return }
    precondition(index <= lastIndex, "cannot compact past the end of the log")
    terms.forget(before: index)
    base = index
    if index == lastIndex { lastFingerprint = nil }
    let whole = min(full.count, (Int(index) - start) >> shift)
    full.removeFirst(whole)
    start += whole << shift
  }

  /// Removes all entries, and resets the log as if it had been compacted up to the given index and term. The next
  /// entry is appended at `index + 1`.
  public mutating func reset(to index: LogIndex, term: Term) {
    full = []
    tail = []
    terms = TermRuns(base: index, term: term)
    start = Int(index)
    base = index
    lastIndex = index
    lastTerm = term
    lastFingerprint = nil
  }

  /// Returns up to `limit` entries starting at `first`, with at most `bytes` bytes of commands. The first entry is
  /// included regardless of its size.
  ///
  /// - Precondition: `first > base`.
  public func slice(from first: LogIndex, limit: Int, bytes: Int = .max) -> ContiguousArray<Entry> {
    guard first <= lastIndex else { return [] }
    let last = min(lastIndex, first + LogIndex(limit) - 1)
    var slice = ContiguousArray<Entry>()
    slice.reserveCapacity(Int(last - first) + 1)
    var size = 0
    for index in first...last {
      let entry = self[index]
      size += entry.count
      if size > bytes, !slice.isEmpty { break }
      slice.append(entry)
    }
    return slice
  }

  /// The total size in bytes of the commands after `first` up to and including `last`, excluding compacted entries.
  ///
  /// - Precondition: `last <= lastIndex`, or `first >= last`.
  public func bytes(after first: LogIndex, through last: LogIndex) -> Int {
    // The loop below reads memory without bounds checks.
    precondition(last <= lastIndex || first >= last, "the range extends past the end of the log")
    var size = 0
    var offset = Int(max(first, base)) - start
    let stop = Int(last) - start
    while offset < stop {
      // One segment at a time.
      let segment = offset >> shift
      let begin = segment << shift
      let end = min(stop, begin + (1 << shift))
      let range = offset &- begin..<end &- begin
      // Borrows the segment, because a copy would retain it.
      size &+= segment < full.count ? Self.bytes(full[segment], range) : Self.bytes(tail, range)
      offset = end
    }
    return size
  }

  private static func bytes(_ entries: borrowing ContiguousArray<Entry>, _ range: Range<Int>) -> Int {
    entries.withUnsafeBufferPointer { entries in
      var size = 0
      for offset in range { size &+= entries[offset].count }
      return size
    }
  }

  /// Returns the index of the first entry that has the same term as the entry at `index`. If the log was compacted,
  /// the term may have begun before the returned index.
  public func firstIndexOfTerm(at index: LogIndex) -> LogIndex {
    index == 0 ? 0 : terms.runs[terms.runIndex(of: index)].first
  }

  /// The last index with `term` at or before `limit`; nil if there is none.
  public func lastIndex(ofTerm term: Term, notAfter limit: LogIndex) -> LogIndex? {
    let runs = terms.runs
    guard let run = runs.lastIndex(where: { $0.term <= term }), runs[run].term == term, runs[run].first <= limit
    else { return nil }
    return min(limit, run + 1 < runs.count ? runs[run + 1].first - 1 : lastIndex)
  }

  /// All entries after `base`, for tests and recovery.
  public var entries: ContiguousArray<Entry> {
    ContiguousArray((ContiguousArray(full.joined()) + tail).dropFirst(Int(base) - start))
  }

  /// Returns whether two logs contain the same entries, regardless of their segment sizes.
  public static func == (left: Log, right: Log) -> Bool {
    left.lastIndex == right.lastIndex && left.base == right.base && left.terms == right.terms
      && left.entries == right.entries
  }
  public func hash(into hasher: inout Hasher) { hasher.combine(lastIndex) }
}
