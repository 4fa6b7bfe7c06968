import FaultlineRaft

/// The leader of each term.
struct Leaderships: Sendable {
  struct Leadership: Hashable, Sendable {
    let term: Term
    let process: Int
    let incarnation: Int
  }

  /// The observed leaderships, one per term, in ascending term order.
  private(set) var known = ContiguousArray<Leadership>()

  /// Records the leader of a term. Returns the conflicting leadership if a different server or incarnation already
  /// led that term.
  mutating func recordLeader(_ leadership: Leadership) -> Leadership? {
    var slot = known.count
    while slot > 0, known[slot - 1].term > leadership.term { slot -= 1 }
    if slot > 0, known[slot - 1].term == leadership.term {
      return known[slot - 1] == leadership ? nil : known[slot - 1]
    }
    known.insert(leadership, at: slot)
    return nil
  }
}

/// A record of every entry that ever appeared in a log. For each index and term, it stores the entry's `LogChain`
/// hash.
struct SeenEntries: Sendable {
  private struct EntryID: Hashable {
    let index: LogIndex
    let term: Term
  }

  /// The first entry observed at each log index, on any server. At most indices, no other entry is ever observed.
  private var first = LogChain()
  // Never iterated: the order would not be deterministic.
  private var others: [EntryID: UInt64] = [:]

  /// Returns whether `link`, a log entry's record in the hash chain, matches the first one observed with the same
  /// index and term. If none was observed before, records `link` and returns true.
  ///
  /// - Precondition: `index` is at most one above the highest index seen so far.
  mutating func matches(_ link: LogChain.Link, at index: LogIndex) -> Bool {
    guard index <= first.count else {
      first.append(link)
      return true
    }
    if first.term(at: index) == link.term { return first.hash(at: index) == link.hash }
    let slot = EntryID(index: index, term: link.term)
    if let hash = others[slot] { return hash == link.hash }
    others[slot] = link.hash
    return true
  }
}

/// The log that all servers must apply, up to the last entry committed by any server.
struct CommittedLog: Sendable {
  /// The hash chain of the committed entries. Each element stores the term in which a leader first committed the
  /// entry, which may be later than the term in which the entry was created.
  private(set) var chain = LogChain()
  /// The store's fingerprint after applying each log entry, or 0 if none was observed at that index. The lowest bit
  /// of each fingerprint is set to distinguish it from 0.
  private var fingerprints = ContiguousArray<UInt64>()
  /// The last index whose durability on a majority was checked.
  var checked: LogIndex = 0

  var count: LogIndex { chain.count }

  /// The hash of the log up to `index`.
  func hash(at index: LogIndex) -> UInt64 { chain.hash(at: index) }

  /// Appends an entry, given the hash of the log that ends with it and the term in which it was committed.
  mutating func append(_ hash: UInt64, in term: Term) { chain.append(LogChain.Link(term: term, hash: hash)) }

  mutating func truncate(keeping count: LogIndex) {
    chain.truncate(keeping: count)
    fingerprints.removeLast(max(0, fingerprints.count - Int(count) - 1))
    checked = min(checked, count)
  }

  /// The first index at which `log` lacks or contradicts an entry committed before `term`, or nil if there is none.
  func missing(from log: borrowing LogChain, before term: Term) -> LogIndex? {
    let index = chain.lastIndex(before: term)
    if log.contains(hash: chain.hash(at: index), at: index) { return nil }
    return log.firstDifference(from: chain, upTo: index)
  }

  /// The last index up to which `log` equals the committed log, and the hash at that index.
  func shared(with log: borrowing LogChain) -> (index: LogIndex, hash: UInt64) {
    let index = chain.shared(with: log)
    return (index, chain.hash(at: index))
  }

  /// Records the store's fingerprint at `index`. Returns false if a different fingerprint was already recorded.
  mutating func agrees(fingerprint: UInt64, at index: LogIndex) -> Bool {
    while fingerprints.count <= Int(index) { fingerprints.append(0) }
    let noted = fingerprint | 1
    defer { fingerprints[Int(index)] = noted }
    return fingerprints[Int(index)] == 0 || fingerprints[Int(index)] == noted
  }
}
