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

  /// Records a leadership. If the term already had another leader, or the same server in another incarnation,
  /// returns that leadership.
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

/// Every entry that was ever in a log, stored as the hash of its `LogChain` by index and term.
struct SeenEntries: Sendable {
  private struct EntryID: Hashable {
    let index: LogIndex
    let term: Term
  }

  /// The first entry that was seen at each index. Most indices never have another one. This is not the log of one
  /// server: each link may come from a different log.
  private var first = LogChain()
  // Never iterated: the order would not be deterministic.
  private var others: [EntryID: UInt64] = [:]

  /// Returns whether `link` equals the one that was seen first at this index and term; true if there was none.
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
  /// The hash chain of the committed entries. Each link has the term in which the entry was first committed (always
  /// by the leader), not the entry's own term.
  private(set) var chain = LogChain()
  /// For each index at which a step ended, the store's fingerprint after that entry, with the lowest bit set; 0 for
  /// other indices.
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

  /// Records the store's fingerprint after an entry. Returns false if another one was recorded there before.
  mutating func agrees(fingerprint: UInt64, at index: LogIndex) -> Bool {
    while fingerprints.count <= Int(index) { fingerprints.append(0) }
    let noted = fingerprint | 1
    defer { fingerprints[Int(index)] = noted }
    return fingerprints[Int(index)] == 0 || fingerprints[Int(index)] == noted
  }
}
