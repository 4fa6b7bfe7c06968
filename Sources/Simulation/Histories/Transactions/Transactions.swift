import FaultlineNode

/// A history of transactions that append to lists or write registers. Each value is written at most once per key,
/// so a read identifies the write that it observed.
///
/// All references are array indices, with -1 for none. This keeps ten million transactions within 3 GB.
@usableFromInline package struct Transactions: Sendable {
  /// One transaction. Transactions are stored in completion order.
  @usableFromInline package struct Transaction: Sendable {
    /// The invocation time, in the same units as `History.Entry.call`.
    package var call: Int64
    /// The completion time if the transaction succeeded; otherwise `Int64.max`.
    package var end: Int64
    /// The operation number or, if there is none, the index of the transaction's last event.
    package var number: UInt64
    package var line: Int32
    @usableFromInline package var firstMicroOp: Int32
    package var process: Int32
    /// The index of the last transaction that the same process completed successfully before this one began; -1 if
    /// there is none.
    package var previous: Int32 = -1
    package var outcome: OutcomeKind
    /// Whether the transaction is known to have committed, because it succeeded or one of its writes was read.
    package var isCommitted: Bool
  }

  /// A micro-operation: one read or write of a transaction.
  @usableFromInline package struct MicroOp: Sendable {
    @usableFromInline package enum Kind: UInt8, Sendable { case write, read, unknownRead }

    package let key: Int32
    /// The index of the version that this micro-op writes or reads. For a list read, it is instead the index of the
    /// prefix tree node for the list's last element.
    package var target: Int32
    /// The index of the transaction's previous micro-op on the same key.
    package let previous: Int32
    package var kind: Kind
  }

  /// A value written to a register, or an element appended to a list.
  package struct Version: Sendable {
    package var writer: Int32 = -1
    /// The index of the first prefix tree node that contains this version, or -1 if the version was never read.
    /// Registers have no prefix tree, so for them the value 0 only means that the version was read.
    package var node: Int32 = -1
    /// The previous version that the same transaction wrote to the key, or -1 if there is none.
    package var earlier: Int32 = -1
    /// Whether this is the writer's final write to the key.
    package var isLast = true
  }

  /// A node in the prefix tree that holds all lists read from one key. The path from the root to the node
  /// represents one list. In a correct history, the tree has no branches.
  @usableFromInline package struct Node: Sendable {
    /// The element, encoded by `ValueCodes`.
    package let element: Int64
    package let version: Int32
    package let parent: Int32
    @usableFromInline package var child: Int32 = -1
    package let sibling: Int32
    /// The first transaction that read a list with this node's element at this node's position.
    package let reader: Int32
  }

  @usableFromInline package internal(set) var transactions: ContiguousArray<Transaction> = []
  @usableFromInline package internal(set) var microOps: ContiguousArray<MicroOp> = []
  package internal(set) var versions: ContiguousArray<Version> = []
  @usableFromInline package internal(set) var nodes: ContiguousArray<Node> = []
  /// For each key, the most recently added root node of its prefix tree.
  @usableFromInline package internal(set) var roots: ContiguousArray<Int32> = []
  /// Maps keys, encoded by `ValueCodes`, to key indices.
  package internal(set) var keys = Numbering()
  /// Maps (encoded value, key index) pairs to indices into `versions`.
  package internal(set) var values = Numbering()
  package internal(set) var codes = ValueCodes()
  package internal(set) var processes: [Value] = []
  /// Whether the keys hold lists rather than registers.
  package internal(set) var hasLists = false
  /// Whether the transactions' times are in nanoseconds. If false, they only give the order of events.
  package internal(set) var hasTimes = false
  /// Whether the history records any invocation. Without invocations, there is no real-time order.
  package internal(set) var hasInvocations = false

  @inlinable package var count: Int { transactions.count }

  @inlinable @inline(__always)
  package func microOps(of transaction: Int) -> Range<Int> {
    let end = transaction + 1 < count ? Int(transactions[transaction + 1].firstMicroOp) : microOps.count
    return Int(transactions[transaction].firstMicroOp)..<end
  }

  /// Returns the first child of a node, or the key's first root if `node` is -1. `sibling` links the remaining
  /// children.
  @inlinable @inline(__always)
  package func child(of node: Int32, key: Int32) -> Int32 { node < 0 ? roots[Int(key)] : nodes[Int(node)].child }

  package func name(ofKey key: Int32) -> String { "key \(codes.value(of: keys.entries[Int(key)].value).brief)" }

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
package struct ValueCodes: Sendable {
  static let null = Int64.min
  private static let minInteger = Int64.min / 2

  private var others = ValueNumbers()

  mutating func code(of value: Value) -> Int64 {
    if case .integer(let integer) = value, integer >= Self.minInteger { return integer }
    return Self.null + Int64(others.number(of: value))
  }

  package func value(of code: Int64) -> Value {
    code >= Self.minInteger ? .integer(code) : others.values[Int(code - Self.null)]
  }
}
