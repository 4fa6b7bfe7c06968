import FaultlineNode

/// The client requests and responses from one simulation run or history file. Operations refer to keys and values
/// by their indices in `data`.
///
/// The searches that read a history are in another module. What they use in their inner loops must be inlinable,
/// which includes comparing the cases of an enum.
@usableFromInline package struct History: Sendable {
  /// The way in which an operation accesses its key. In workloads other than key-value stores, every operation is a
  /// `read` or an `add`.
  @usableFromInline package enum Access: UInt8, Sendable, CaseIterable {
    case read, write, cas, delete, append, add

    package var name: String {
      switch self {
      case .read: "read"
      case .write: "write"
      case .cas: "cas"
      case .delete: "delete"
      case .append: "append"
      case .add: "add"
      }
    }
  }

  @usableFromInline package enum Completion: UInt8, Sendable {
    case ok
    /// The compare-and-set executed but found a different value.
    case mismatch
    /// The operation definitely did not take effect.
    case fail
    /// The operation may or may not have taken effect.
    case unknown
  }

  /// The consistency that was guaranteed to a read, which can be weaker than linearizability.
  @usableFromInline package enum ReadConsistency: UInt8, Sendable {
    case linearizable, session, stale
  }

  /// An operation in the compact form used by the linearizability search.
  package struct Entry: Sendable {
    package var process: Int32
    package var function: Access
    package var outcome = Completion.unknown
    package var consistency = ReadConsistency.linearizable
    package var key: Int32
    /// The value that the operation wrote, added or read, as an index into the history's `data`.
    package var value: Int32
    /// The value that a compare-and-set expects.
    package var expected: Int32
    /// The invocation time. Only the relative order of times matters. In a simulated run, times are virtual
    /// nanoseconds. In a history read from a file, they are sequence numbers, and simultaneous events share a
    /// number.
    package var call: Int64
    /// The time of the response; `Int64.max` if there was none or the outcome is unknown.
    package var end: Int64
    /// The replicated log index that the response reflects, or 0 if it is unknown.
    package var index: UInt64 = 0
    /// The operation's number in the history or, if it has none, the line number of its invocation.
    package var number: UInt64
    /// The position of the invocation among all events of the history. Positions order simultaneous events of one
    /// process.
    package private(set) var callPosition: Int = 0
    package private(set) var endPosition: Int = .max

    fileprivate mutating func called(at position: Int) { callPosition = position }
    fileprivate mutating func ended(at position: Int) { endPosition = position }

    /// Creates an operation whose outcome is unknown.
    package init(
      process: Int32, function: Access, key: Int32, value: Int32 = 0, expected: Int32 = 0, call: Int64,
      end: Int64 = .max, number: UInt64
    ) {
      self.process = process
      self.function = function
      self.key = key
      self.value = value
      self.expected = expected
      self.call = call
      self.end = end
      self.number = number
    }
  }

  /// An operation's source location and timestamps in its history file. Used only for display; checkers compare
  /// `Entry.call` and `Entry.end`.
  package struct Origin: Sendable {
    package static let unknown = Int64.min

    package var line: Int32
    /// The line number of the operation's outcome, or 0 if the file records no outcome.
    package var endLine: Int32 = 0
    /// Jepsen's `:index` of the invocation and of the outcome.
    package var index = Self.unknown
    package var endIndex = Self.unknown
    package var call = Self.unknown
    package var end = Self.unknown

    package init(line: Int) { self.line = Int32(truncatingIfNeeded: line) }
  }

  package private(set) var operations: ContiguousArray<Entry> = []
  /// The operations with their full arguments and results. Empty for a key-value history, which `operations`
  /// describes completely.
  package internal(set) var calls: [Call] = []
  /// The source location of each operation. Empty for a simulation run.
  package var origins: ContiguousArray<Origin> = []
  /// Whether the history supplies its own operation numbers.
  package var isNumbered = true
  /// The initial value of every object, as an index into `data`. Index 0 means that objects are initially absent.
  package private(set) var initial: Int32 = 0
  private var eventCount = 0
  @usableFromInline var values = ValueNumbers()
  /// All interned values, indexed by value number. Number 0 is `null`.
  @inlinable package var data: [Value] { values.values }
  /// The process names, indexed by process number.
  package private(set) var processes: [String] = []
  // Never iterated: the order would not be deterministic.
  private var processNumbers: [String: Int32] = [:]

  package init() {}

  package init(initial: Value) { self.initial = number(of: initial) }

  /// Returns a copy with different operations and the same value table.
  package func with(_ operations: ContiguousArray<Entry>) -> History {
    var other = self
    other.operations = operations
    other.origins = []
    return other
  }

  package mutating func number(of datum: Value) -> Int32 { values.number(of: datum) }

  package mutating func process(named name: String) -> Int32 {
    if let number = processNumbers[name] { return number }
    let number = Int32(processes.count)
    processes.append(name)
    processNumbers[name] = number
    return number
  }

  /// Appends an operation and returns its index in `operations`.
  package mutating func invoke(_ operation: Entry) -> Int {
    operations.append(operation)
    operations[operations.count - 1].called(at: eventCount)
    eventCount += 1
    return operations.count - 1
  }

  /// Records the outcome of the operation at the given index.
  ///
  /// - Parameters:
  ///   - value: the value that the outcome reports as read or written, or nil to keep the value from the
  ///     invocation.
  ///   - expected: the expected value that the outcome reports for a compare-and-set, or nil to keep the one from
  ///     the invocation.
  package mutating func end(
    _ position: Int, _ outcome: Completion, value: Int32?, expected: Int32? = nil, index: UInt64, at time: Int64
  ) {
    operations[position].outcome = outcome
    operations[position].ended(at: eventCount)
    eventCount += 1
    if let value { operations[position].value = value }
    if let expected { operations[position].expected = expected }
    operations[position].index = index
    // An operation of unknown outcome may still take effect at any later time.
    operations[position].end = outcome == .unknown ? .max : time
  }

  package func text(_ number: Int32) -> String { data[Int(number)].description }

  /// Whether the append operations at `positions` add list elements rather than extend a string.
  package func appendsElements(_ positions: [Int]) -> Bool {
    func isList(_ number: Int32) -> Bool { if case .list = data[Int(number)] { true } else { false } }
    func isText(_ number: Int32) -> Bool { if case .text = data[Int(number)] { true } else { false } }
    return isList(initial)
      || positions.contains { position in
        let operation = operations[position]
        return operation.function == .append
          ? !isText(operation.value) : isList(operation.value) || isList(operation.expected)
      }
  }
}
