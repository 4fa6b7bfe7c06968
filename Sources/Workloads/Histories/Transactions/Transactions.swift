import FaultlineNode
import FaultlineTelemetry

/// A history of transactions that append to lists, or that write registers. Each value is written at most once to each key, so a read
/// shows whose write it has seen.
///
/// Everything refers to everything else by its index, and -1 stands for nothing. That keeps ten million transactions within 3 GB.
package struct Transactions: Sendable {
  /// In the order of their ends.
  struct Transaction: Sendable {
    /// As in `History.Entry`. Unless the transaction has succeeded, it has no end.
    var call: Int64
    var end: Int64
    /// The operation's number, or else the index of its last event.
    var number: UInt64
    var line: Int32
    var firstStep: Int32
    var process: Int32
    /// The transaction of the same process that had succeeded last when this one began.
    var previous: Int32 = -1
    var outcome: OutcomeKind
    /// Whether it has succeeded, or has an unknown outcome and a write that was read.
    var isCommitted: Bool
  }

  struct Step: Sendable {
    enum Kind: UInt8 { case write, read, unknownRead }

    let key: Int32
    /// The version that is written or read. For a read of a list, it is the node at which the list ends.
    var target: Int32
    /// The transaction's last step before this one that has the same key.
    let previous: Int32
    var kind: Kind
  }

  /// A value of a key, or an element of its list.
  struct Version: Sendable {
    var writer: Int32 = -1
    /// The first node that has it. For a register, it is 0 if the version was read.
    var node: Int32 = -1
    /// The writer's last version of the same key before this one.
    var earlier: Int32 = -1
    /// Whether its writer has not written the key again.
    var isLast = true
  }

  /// The lists that were read from a key form a tree, in which each node stands for the list that ends with it. In a correct history,
  /// the tree is a path.
  struct Node: Sendable {
    /// The code of the element.
    let element: Int64
    let version: Int32
    let parent: Int32
    var child: Int32 = -1
    let sibling: Int32
    /// The first transaction that has read it.
    let reader: Int32
  }

  var transactions: ContiguousArray<Transaction> = []
  var steps: ContiguousArray<Step> = []
  var versions: ContiguousArray<Version> = []
  var nodes: ContiguousArray<Node> = []
  /// For each key, the last of the nodes without a parent.
  var roots: ContiguousArray<Int32> = []
  /// The codes of the keys, and those of the versions, grouped by key.
  var keys = Numbering()
  var values = Numbering()
  var codes = ValueCodes()
  var processes: [Value] = []
  /// Whether the keys hold lists.
  var hasLists = false
  /// Whether the moments are nanoseconds.
  var hasTimes = false
  /// Whether any transaction has an invocation, without which real time orders nothing.
  var hasInvocations = false

  package var count: Int { transactions.count }

  @inline(__always)
  func steps(of transaction: Int) -> Range<Int> {
    let end = transaction + 1 < count ? Int(transactions[transaction + 1].firstStep) : steps.count
    return Int(transactions[transaction].firstStep)..<end
  }

  /// The version that a read has returned, or with which its list ends.
  @inline(__always)
  func version(read target: Int32) -> Int32 { hasLists && target >= 0 ? nodes[Int(target)].version : target }

  /// -1 unless a committed transaction has written the version.
  @inline(__always)
  func committedWriter(of version: Int32) -> Int32 {
    let writer = version < 0 ? -1 : versions[Int(version)].writer
    return writer >= 0 && transactions[Int(writer)].isCommitted ? writer : -1
  }

  func key(of version: Int32) -> Int32 { values.entries[Int(version)].group }

  /// The first node after this one in the lists of a key. Its siblings are the others.
  @inline(__always)
  func child(of node: Int32, key: Int32) -> Int32 { node < 0 ? roots[Int(key)] : nodes[Int(node)].child }

  /// Calls `body` with each read of a committed transaction whose result is known.
  @inline(__always)
  func forEachRead(_ body: (_ reader: Int32, Step) -> Void) {
    for reader in transactions.indices where transactions[reader].isCommitted {
      for step in steps(of: reader) where steps[step].kind == .read { body(Int32(reader), steps[step]) }
    }
  }

  /// Whether transactions of two clients have used a key at the same time, and one of them has written it.
  package var hasContention: Bool {
    typealias Use = (end: Int64, process: Int32)
    var last = [(use: Use, write: Use)](repeating: ((.min, -1), (.min, -1)), count: keys.count)
    for (place, transaction) in transactions.enumerated() where transaction.outcome != .info {
      for step in steps[steps(of: place)] {
        let other = step.kind == .write ? last[Int(step.key)].use : last[Int(step.key)].write
        if other.end > transaction.call, other.process != transaction.process { return true }
        guard transaction.outcome == .ok else { continue }
        last[Int(step.key)].use = (transaction.end, transaction.process)
        if step.kind == .write { last[Int(step.key)].write = last[Int(step.key)].use }
      }
    }
    return false
  }
}

/// Keys and values as 64-bit codes. The code of a usual integer is the integer itself.
struct ValueCodes: Sendable {
  static let null = Int64.min
  private static let leastInteger = Int64.min / 2

  private var others = ValueNumbers()

  mutating func code(of value: Value) -> Int64 {
    if case .integer(let integer) = value, integer >= Self.leastInteger { return integer }
    return Self.null + Int64(others.number(of: value))
  }

  func value(of code: Int64) -> Value {
    code >= Self.leastInteger ? .integer(code) : others.values[Int(code - Self.null)]
  }
}
