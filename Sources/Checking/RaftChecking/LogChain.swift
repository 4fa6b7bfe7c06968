import FaultlinePrimitives
import FaultlineRaft

/// A log in which each entry is reduced to a hash of itself and all entries before it. Two logs are equal up to an
/// index if and only if their hashes at that index are equal (except for collisions of 64-bit hashes).
package struct LogChain: Sendable {
  struct Link: Hashable, Sendable {
    let term: Term
    let hash: UInt64
  }

  private var hashes = ContiguousArray<UInt64>()
  private var terms = TermRuns()

  package var count: LogIndex { LogIndex(hashes.count) }

  /// The term at `index`; 0 at index 0.
  ///
  /// - Precondition: `index <= count`.
  package func term(at index: LogIndex) -> Term { terms.term(at: index) }

  /// The hash of all entries up to `index`; 0 at index 0.
  ///
  /// - Precondition: `index <= count`.
  func hash(at index: LogIndex) -> UInt64 { index == 0 ? 0 : hashes[Int(index) - 1] }

  /// Returns whether this log has an entry at `index` with the given chain hash.
  func contains(hash: UInt64, at index: LogIndex) -> Bool { count >= index && self.hash(at: index) == hash }

  /// Appends a log entry to the hash chain, and returns the new chain link.
  mutating func append(term: Term, fingerprint: UInt64) -> Link {
    let link = Link(term: term, hash: Self.hash(hashes.last ?? 0, fingerprint))
    append(link)
    return link
  }

  mutating func append(_ link: Link) {
    hashes.append(link.hash)
    terms.append(link.term, at: count)
  }

  /// Returns a copy of the log that ends at index `last`.
  ///
  /// - Precondition: `last <= count`.
  func prefix(upTo last: LogIndex) -> LogChain {
    var prefix = self
    prefix.truncate(keeping: last)
    return prefix
  }

  mutating func truncate(keeping count: LogIndex) {
    guard count < self.count else { return }
    hashes.removeLast(hashes.count - Int(count))
    terms.truncate(after: count)
  }

  /// Whether the last entry has this fingerprint.
  func endsIn(fingerprint: UInt64) -> Bool {
    guard count > 0 else { return false }
    return hash(at: count) == Self.hash(hash(at: count - 1), fingerprint)
  }

  /// The first index up to `last` at which this log has no entry or differs from `other`. Uses binary search,
  /// because logs that differ at one index have different hashes at all later indices.
  ///
  /// - Precondition: there is such an index, and `other` reaches `last`.
  func firstDifference(from other: borrowing LogChain, upTo last: LogIndex) -> LogIndex {
    var low: LogIndex = 1
    var high = last
    while low < high {
      let middle = (low + high) / 2
      if contains(hash: other.hash(at: middle), at: middle) { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// The last index up to which both logs are equal.
  func shared(with other: borrowing LogChain) -> LogIndex {
    let last = min(count, other.count)
    return other.contains(hash: hash(at: last), at: last) ? last : other.firstDifference(from: self, upTo: last) - 1
  }

  /// Returns the index of the last entry whose term is below `term`, or 0 if there is none.
  func lastIndex(before term: Term) -> LogIndex {
    var last = count
    for run in terms.runs.reversed() {
      guard run.term >= term else { break }
      last = run.first - 1
    }
    return last
  }

  private static func hash(_ before: UInt64, _ fingerprint: UInt64) -> UInt64 {
    avalanche(before &* MixingConstant.c &+ fingerprint)
  }
}
