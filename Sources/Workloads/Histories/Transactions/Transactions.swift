import FaultlineNode
import FaultlineTelemetry

/// A history of transactions that append to lists or write registers. Each value is written at most once per key,
/// so a read identifies the write that it observed.
///
/// All references are array indices, with -1 for none. This keeps ten million transactions within 3 GB.
package struct Transactions: Sendable {
  /// One transaction. Transactions are stored in completion order.
  struct Transaction: Sendable {
    /// The invocation time, in the same units as `History.Entry.call`.
    var call: Int64
    /// The completion time, or `Int64.max` unless the transaction succeeded.
    var end: Int64
    /// The operation number or, if there is none, the index of the transaction's last event.
    var number: UInt64
    var line: Int32
    var firstStep: Int32
    var process: Int32
    /// The most recent successful transaction of the same process when this one began.
    var previous: Int32 = -1
    var outcome: OutcomeKind
    /// Whether the transaction succeeded, or has an unknown outcome and a write that was read.
    var isCommitted: Bool
  }

  struct Step: Sendable {
    enum Kind: UInt8 { case write, read, unknownRead }

    let key: Int32
    /// The version that is written or read. For a read of a list, it is the node at which the list ends.
    var target: Int32
    /// The previous step of the same transaction that accesses the same key.
    let previous: Int32
    var kind: Kind
  }

  /// A value of a key, or an element of its list.
  struct Version: Sendable {
    var writer: Int32 = -1
    /// The first list node that contains the version. For a register, 0 if the version was read.
    var node: Int32 = -1
    /// The previous version that the same transaction wrote to the key.
    var earlier: Int32 = -1
    /// Whether this is the writer's final write to the key.
    var isLast = true
  }

  /// A node in the prefix tree of the lists read from a key, representing the list that ends with its element. In a
  /// correct history, the tree is a single path.
  struct Node: Sendable {
    /// The element, encoded by `ValueCodes`.
    let element: Int64
    let version: Int32
    let parent: Int32
    var child: Int32 = -1
    let sibling: Int32
    /// The first transaction that read the node's element at this position.
    let reader: Int32
  }

  var transactions: ContiguousArray<Transaction> = []
  var steps: ContiguousArray<Step> = []
  var versions: ContiguousArray<Version> = []
  var nodes: ContiguousArray<Node> = []
  /// The most recently added root node of each key.
  var roots: ContiguousArray<Int32> = []
  /// Maps key codes to key indices.
  var keys = Numbering()
  /// Maps pairs of value code and key index to version indices.
  var values = Numbering()
  var codes = ValueCodes()
  var processes: [Value] = []
  /// Whether the keys hold lists.
  var hasLists = false
  /// Whether times are nanoseconds rather than event ranks.
  var hasTimes = false
  /// Whether the history records any invocation. Without invocations, there is no real-time order.
  var hasInvocations = false

  package var count: Int { transactions.count }

  @inline(__always)
  func steps(of transaction: Int) -> Range<Int> {
    let end = transaction + 1 < count ? Int(transactions[transaction + 1].firstStep) : steps.count
    return Int(transactions[transaction].firstStep)..<end
  }

  /// Returns the version that a read returned or, for a list, the version of its last element.
  @inline(__always)
  func version(read target: Int32) -> Int32 { hasLists && target >= 0 ? nodes[Int(target)].version : target }

  /// Returns the committed transaction that wrote the version, or -1 if there is none.
  @inline(__always)
  func committedWriter(of version: Int32) -> Int32 {
    let writer = version < 0 ? -1 : versions[Int(version)].writer
    return writer >= 0 && transactions[Int(writer)].isCommitted ? writer : -1
  }

  func key(of version: Int32) -> Int32 { values.entries[Int(version)].group }

  /// Returns the first child of a node, or the key's first root if `node` is -1. `sibling` links the remaining
  /// children.
  @inline(__always)
  func child(of node: Int32, key: Int32) -> Int32 { node < 0 ? roots[Int(key)] : nodes[Int(node)].child }

  /// Calls `body` with each read of a committed transaction whose result is known.
  @inline(__always)
  func forEachRead(_ body: (_ reader: Int32, Step) -> Void) {
    for reader in transactions.indices where transactions[reader].isCommitted {
      for step in steps(of: reader) where steps[step].kind == .read { body(Int32(reader), steps[step]) }
    }
  }

  /// Whether transactions of two clients accessed a key concurrently, and at least one of them wrote it.
  package var hasContention: Bool {
    typealias Use = (end: Int64, process: Int32)
    var last = [(use: Use, write: Use)](repeating: ((.min, -1), (.min, -1)), count: keys.count)
    for (position, transaction) in transactions.enumerated() where transaction.outcome != .info {
      for step in steps[steps(of: position)] {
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

/// Encodes keys and values as 64-bit integers. Integers encode as themselves unless they are extremely negative.
struct ValueCodes: Sendable {
  static let null = Int64.min
  private static let minInteger = Int64.min / 2

  private var others = ValueNumbers()

  mutating func code(of value: Value) -> Int64 {
    if case .integer(let integer) = value, integer >= Self.minInteger { return integer }
    return Self.null + Int64(others.number(of: value))
  }

  func value(of code: Int64) -> Value {
    code >= Self.minInteger ? .integer(code) : others.values[Int(code - Self.null)]
  }
}
