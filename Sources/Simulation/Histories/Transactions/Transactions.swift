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
    /// The completion time if the transaction succeeded; otherwise `Int64.max`.
    var end: Int64
    /// The operation number or, if there is none, the index of the transaction's last event.
    var number: UInt64
    var line: Int32
    var firstMicroOp: Int32
    var process: Int32
    /// The index of the last transaction that the same process completed successfully before this one began; -1 if
    /// there is none.
    var previous: Int32 = -1
    var outcome: OutcomeKind
    /// Whether the transaction is known to have committed, because it succeeded or one of its writes was read.
    var isCommitted: Bool
  }

  /// A micro-operation: one read or write of a transaction.
  struct MicroOp: Sendable {
    enum Kind: UInt8 { case write, read, unknownRead }

    let key: Int32
    /// The index of the version that this micro-op writes or reads. For a list read, it is instead the index of the
    /// prefix tree node for the list's last element.
    var target: Int32
    /// The index of the transaction's previous micro-op on the same key.
    let previous: Int32
    var kind: Kind
  }

  /// A value written to a register, or an element appended to a list.
  struct Version: Sendable {
    var writer: Int32 = -1
    /// The index of the first prefix tree node that contains this version, or -1 if the version was never read.
    /// Registers have no prefix tree, so for them the value 0 only means that the version was read.
    var node: Int32 = -1
    /// The previous version that the same transaction wrote to the key, or -1 if there is none.
    var earlier: Int32 = -1
    /// Whether this is the writer's final write to the key.
    var isLast = true
  }

  /// A node in the prefix tree that holds all lists read from one key. The path from the root to the node
  /// represents one list. In a correct history, the tree has no branches.
  struct Node: Sendable {
    /// The element, encoded by `ValueCodes`.
    let element: Int64
    let version: Int32
    let parent: Int32
    var child: Int32 = -1
    let sibling: Int32
    /// The first transaction that read a list with this node's element at this node's position.
    let reader: Int32
  }

  var transactions: ContiguousArray<Transaction> = []
  var microOps: ContiguousArray<MicroOp> = []
  var versions: ContiguousArray<Version> = []
  var nodes: ContiguousArray<Node> = []
  /// For each key, the most recently added root node of its prefix tree.
  var roots: ContiguousArray<Int32> = []
  /// Maps keys, encoded by `ValueCodes`, to key indices.
  var keys = Numbering()
  /// Maps (encoded value, key index) pairs to indices into `versions`.
  var values = Numbering()
  var codes = ValueCodes()
  var processes: [Value] = []
  /// Whether the keys hold lists rather than registers.
  var hasLists = false
  /// Whether the transactions' times are in nanoseconds. If false, they only give the order of events.
  var hasTimes = false
  /// Whether the history records any invocation. Without invocations, there is no real-time order.
  var hasInvocations = false

  package var count: Int { transactions.count }

  @inline(__always)
  func microOps(of transaction: Int) -> Range<Int> {
    let end = transaction + 1 < count ? Int(transactions[transaction + 1].firstMicroOp) : microOps.count
    return Int(transactions[transaction].firstMicroOp)..<end
  }

  /// Returns the version that a read observed. For a list read, this is the version of the list's last element.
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

  /// Calls `body` for each read that belongs to a committed transaction and has a known result.
  @inline(__always)
  func forEachRead(_ body: (_ reader: Int32, MicroOp) -> Void) {
    for reader in transactions.indices where transactions[reader].isCommitted {
      for microOp in microOps(of: reader) where microOps[microOp].kind == .read {
        body(Int32(reader), microOps[microOp])
      }
    }
  }

  /// Whether transactions of two clients accessed a key concurrently, and at least one of them wrote it.
  package var hasContention: Bool {
    typealias Use = (end: Int64, process: Int32)
    var last = [(use: Use, write: Use)](repeating: ((.min, -1), (.min, -1)), count: keys.count)
    for (position, transaction) in transactions.enumerated() where transaction.outcome != .info {
      for microOp in microOps[microOps(of: position)] {
        let other = microOp.kind == .write ? last[Int(microOp.key)].use : last[Int(microOp.key)].write
        if other.end > transaction.call, other.process != transaction.process { return true }
        guard transaction.outcome == .ok else { continue }
        last[Int(microOp.key)].use = (transaction.end, transaction.process)
        if microOp.kind == .write { last[Int(microOp.key)].write = last[Int(microOp.key)].use }
      }
    }
    return false
  }
}

/// Encodes keys and values as 64-bit integers. An integer of at least `Int64.min / 2` is its own code. The codes
/// below that are assigned to all other values.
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
