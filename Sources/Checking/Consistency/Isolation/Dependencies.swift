import FaultlineHistories
import FaultlinePrimitives

/// An edge stating that one committed transaction precedes another, with the evidence for it.
struct Dependency {
  /// The kind of a dependency between two transactions: write-write, write-read, read-write, process order or
  /// real-time order. The cases are listed from the strongest evidence to the weakest.
  enum Kind: UInt8 { case ww, wr, rw, process, realtime }

  let from, to: Int32
  let kind: Kind
  /// The ordering assumption (process or real-time) needed to infer the edge.
  var order = IsolationModel.Order.none
  /// For a `wr` edge, the version that was read. For other edges, two ordered versions of a key, where -1 means
  /// that the key was absent.
  var versions: (earlier: Int32, later: Int32) = (-1, -1)
  /// The transactions that prove the order of `versions`, or -1 if no additional evidence is needed.
  var witnesses: (Int32, Int32) = (-1, -1)
}

/// The dependencies that can be inferred from a history (Adya, "Weak Consistency", 1999, section 3.1.3). Edges are
/// recomputed on each traversal, because storing their evidence would take more memory than the history.
struct Dependencies {
  /// A linked list entry for a version that was written after a given state of its key.
  private struct Successor {
    let version: Int32
    /// The index of the next entry in the successor list, or -1 at the end.
    let next: Int32
    var order = IsolationModel.Order.none
    var witnesses: (Int32, Int32) = (-1, -1)
  }

  let history: Transactions
  private let duplicates: Set<Int32>
  private let budget: Int
  private var successors: [Successor] = []
  /// The heads of the linked lists in `successors`, which record the writes that follow each version. The array has
  /// one head for the initial (absent) state of each key, followed by one for each register version. For a key that
  /// holds a list, the successors are the appends that were never read.
  private var heads: [Int32]
  /// Whether dependency edges were omitted because the search budget ran out.
  private(set) var isTruncated = false
  /// Whether the history determines the order of all writes to each key.
  private(set) var knowsVersionOrder = false

  init(_ history: Transactions, duplicates: Set<Int32>, budget: Int) {
    self.history = history
    self.duplicates = duplicates
    self.budget = budget
    heads = Array(repeating: -1, count: history.keys.count + (history.hasLists ? 0 : history.versions.count))
    if history.hasLists {
      listUnread()
    } else {
      orderByReads()
      orderByProcesses()
      orderByTime()
    }
  }

  private mutating func add(
    _ version: Int32, after earlier: Int32, _ order: IsolationModel.Order = .none,
    by witnesses: (Int32, Int32) = (-1, -1)
  ) {
    let state = earlier < 0 ? Int(history.key(of: version)) : history.keys.count + Int(earlier)
    successors.append(Successor(version: version, next: heads[state], order: order, witnesses: witnesses))
    heads[state] = Int32(successors.count - 1)
  }

  /// Whether the version is a committed transaction's final write to its key.
  private func isInstalled(_ version: Int32) -> Bool {
    history.committedWriter(of: version) >= 0 && history.versions[Int(version)].isLast
  }

  // MARK: Version order

  private mutating func listUnread() {
    knowsVersionOrder = true
    for version in 0..<Int32(history.versions.count)
    where history.versions[Int(version)].node < 0 && isInstalled(version) {
      if heads[Int(history.key(of: version))] >= 0 { knowsVersionOrder = false }
      add(version, after: -1)
    }
  }

  /// Infers version order from reads: if transaction B read a value written by A, then B's writes follow A's
  /// writes.
  private mutating func orderByReads() {
    var written = [Int32](repeating: -1, count: history.keys.count)
    var hasPredecessor = [Bool](repeating: false, count: history.versions.count)
    var remainingBudget = budget
    for writer in history.transactions.indices where history.transactions[writer].isCommitted {
      let microOps = history.microOps[history.microOps(of: writer)]
      guard microOps.contains(where: { $0.kind == .write }) else { continue }
      for microOp in microOps where microOp.kind == .write { written[Int(microOp.key)] = microOp.target }
      let sources = Set(microOps.filter { $0.kind == .read }.map { Int(history.committedWriter(of: $0.target)) })
      for source in sources.sorted() where source >= 0 && source != writer && remainingBudget > 0 {
        remainingBudget -= history.microOps(of: source).count
        for microOp in history.microOps[history.microOps(of: source)]
        where microOp.kind == .write && isInstalled(microOp.target) {
          let own = written[Int(microOp.key)]
          guard history.committedWriter(of: own) == writer else { continue }
          add(own, after: microOp.target)
          hasPredecessor[Int(own)] = true
        }
      }
    }
    isTruncated = remainingBudget <= 0
    for version in 0..<Int32(history.versions.count) where isInstalled(version) && !hasPredecessor[Int(version)] {
      add(version, after: -1)
    }
  }

  /// Infers version order from process order: each process observes the versions of a key in order.
  private mutating func orderByProcesses() {
    let sessions = history.sessions()
    var pairs = Numbering()
    var last: [(version: Int32, transaction: Int32)] = []
    for position in history.transactions.indices where history.transactions[position].isCommitted {
      for microOp in history.microOps[history.microOps(of: position)]
      where microOp.kind != .unknownRead && isInstalled(microOp.target) {
        let pair = Int(pairs.number(of: Int64(microOp.key), in: sessions[position].session))
        if pair == last.count { last.append((microOp.target, Int32(position))) }
        if last[pair].version != microOp.target, last[pair].transaction != position {
          add(microOp.target, after: last[pair].version, .process, by: (last[pair].transaction, Int32(position)))
        }
        last[pair] = (microOp.target, Int32(position))
      }
    }
  }

  /// Infers version order from real time: version A precedes version B if a transaction that accessed A completed
  /// before one that accessed B began (Gibbons and Korach, "Testing Shared Memories", 1997, section 4.1).
  private mutating func orderByTime() {
    var users = history.versions.map { (firstToEnd: $0.writer, lastToBegin: $0.writer) }
    let history = self.history
    let transactions = history.transactions
    func end(_ version: Int32) -> Int64 { transactions[Int(users[Int(version)].firstToEnd)].end }
    func call(_ version: Int32) -> Int64 { transactions[Int(users[Int(version)].lastToBegin)].call }
    history.forEachRead { reader, microOp in
      guard isInstalled(microOp.target) else { return }
      if transactions[Int(reader)].end < end(microOp.target) { users[Int(microOp.target)].firstToEnd = reader }
      if transactions[Int(reader)].call > call(microOp.target) { users[Int(microOp.target)].lastToBegin = reader }
    }
    let installed = (0..<Int32(users.count)).filter(isInstalled).sorted {
      (history.key(of: $0), call($0), $0) < (history.key(of: $1), call($1), $1)
    }
    for version in installed where history.versions[Int(version)].node >= 0 {
      let key = history.key(of: version)
      let first = installed.indices.partitioningIndex {
        (history.key(of: installed[$0]), call(installed[$0])) > (key, end(version))
      }
      // Skip successors implied by transitivity. The cap keeps the edge count linear if thousands of writes
      // overlap.
      var limit = Int64.max
      for later in installed[first...].prefix(64) where later != version {
        guard history.key(of: later) == key, call(later) <= limit else { break }
        limit = min(limit, end(later))
        add(later, after: version, .realtime, by: (users[Int(version)].firstToEnd, users[Int(later)].lastToBegin))
      }
    }
  }

  // MARK: Edges

  /// Calls `body` with every edge except real-time edges. Returns false if the budget ran out and edges were
  /// omitted.
  @discardableResult
  @inline(__always)
  func forEach(_ body: (Dependency) -> Void) -> Bool {
    var remainingBudget = budget
    @inline(__always)
    func edge(_ from: Int32, _ kind: Dependency.Kind, _ earlier: Int32, _ later: Int32, _ why: Successor? = nil) {
      let to = history.committedWriter(of: later)
      guard from >= 0, to >= 0, from != to else { return }
      body(
        Dependency(
          from: from, to: to, kind: kind, order: why?.order ?? .none, versions: (earlier, later),
          witnesses: why?.witnesses ?? (-1, -1)))
    }
    func edges(_ from: Int32, _ kind: Dependency.Kind, _ earlier: Int32, toSuccessorsOf state: Int) {
      var next = heads[state]
      while next >= 0, remainingBudget > 0 {
        edge(from, kind, earlier, successors[Int(next)].version, successors[Int(next)])
        next = successors[Int(next)].next
        remainingBudget -= 1
      }
    }
    for index in 0..<Int32(history.nodes.count) {
      let node = history.nodes[Int(index)]
      if isValid(index), case let before = lastValid(node.parent) {
        edge(history.committedWriter(of: before), .ww, before, node.version)
      }
      guard node.child < 0, case let last = lastValid(index), last >= 0 else { continue }
      edges(history.committedWriter(of: last), .ww, last, toSuccessorsOf: Int(history.key(of: last)))
    }
    history.forEachRead { reader, microOp in
      let version = history.version(read: microOp.target)
      let writer = history.committedWriter(of: version)
      if writer >= 0, writer != reader {
        body(Dependency(from: writer, to: reader, kind: .wr, versions: (version, version)))
      }
      guard history.hasLists else {
        guard writer != reader else { return }
        return edges(
          reader, .rw, version, toSuccessorsOf: version < 0 ? Int(microOp.key) : history.keys.count + Int(version))
      }
      // Where the lists read from a key diverge, its version order is unknown.
      let next = history.child(of: microOp.target, key: microOp.key)
      if next < 0 {
        edges(reader, .rw, version, toSuccessorsOf: Int(microOp.key))
      } else if history.nodes[Int(next)].sibling < 0, isValid(next) {
        edge(reader, .rw, version, history.nodes[Int(next)].version)
      }
    }
    for position in history.transactions.indices where history.transactions[position].isCommitted {
      let previous = history.transactions[position].previous
      if previous >= 0 { body(Dependency(from: previous, to: Int32(position), kind: .process, order: .process)) }
    }
    return remainingBudget > 0 && !isTruncated
  }

  /// Whether the node's element was appended by a committed transaction and is not a duplicate.
  @inline(__always)
  private func isValid(_ node: Int32) -> Bool {
    history.committedWriter(of: history.nodes[Int(node)].version) >= 0
      && (duplicates.isEmpty || !duplicates.contains(node))
  }

  /// Returns the last valid version in the list that ends at `node`, or -1 if there is none.
  @inline(__always)
  private func lastValid(_ node: Int32) -> Int32 {
    var node = node
    while node >= 0, !isValid(node) { node = history.nodes[Int(node)].parent }
    return history.version(read: node)
  }
}

extension Transactions {
  /// Returns each transaction's session (a chain of `previous` links) and its one-based position in that session.
  func sessions() -> [(session: Int32, position: Int32)] {
    var sessions = [(session: Int32, position: Int32)]()
    var count = Int32(0)
    for transaction in transactions {
      if transaction.previous >= 0, case let before = sessions[Int(transaction.previous)] {
        sessions.append((before.session, before.position + 1))
      } else {
        sessions.append((transaction.isCommitted ? count : -1, 1))
        if transaction.isCommitted { count += 1 }
      }
    }
    return sessions
  }
}
