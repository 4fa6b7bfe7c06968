import FaultlineNode

/// The requests of clients and the responses to them, from one simulation run or one file. Operations refer to keys and
/// values by their numbers in `data`.
package struct History: Sendable {
  /// What an operation does to its key. An operation of another workload than a store counts as `read` or `add`.
  package enum Access: UInt8, Sendable, CaseIterable {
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

  package enum Ending: UInt8, Sendable {
    case ok
    /// The compare-and-set took place but found another value.
    case mismatch
    /// The operation certainly did not take place.
    case fail
    /// It is not known whether the operation took place.
    case unknown
  }

  /// The consistency that was guaranteed to a read, which can be weaker than linearizability.
  package enum Promise: UInt8, Sendable {
    case linearizable, session, stale
  }

  /// An operation in the compact form that searches use.
  package struct Entry: Sendable {
    package var process: Int32
    package var function: Access
    package var outcome = Ending.unknown
    package var promise = Promise.linearizable
    package var key: Int32
    /// The value that is written or added, or that a read returned.
    package var value: Int32
    /// The value that a compare-and-set expects.
    package var expected: Int32
    /// The time of the call. Times are only compared with each other: in a run they are nanoseconds of virtual time, in
    /// a file they number the events, and events with equal times have the same number.
    package var call: Int64
    /// The time of the response; `Int64.max` if there was none or the outcome is unknown.
    package var end: Int64
    /// The number of log entries that the response reflects; 0 if that is not known.
    package var index: UInt64 = 0
    /// The operation's number in the history or, if it has none, the line of its call.
    package var number: UInt64
    /// The positions of the call and the end among all events of the history. They order events of one process that
    /// have the same time.
    package private(set) var callPlace: Int = 0
    package private(set) var endPlace: Int = .max

    fileprivate mutating func called(at place: Int) { callPlace = place }
    fileprivate mutating func ended(at place: Int) { endPlace = place }

    /// Whether this operation certainly ended before `other` began: it ended at an earlier time or, if both are of the
    /// same process, at the same time but earlier in the history.
    package func precedes(_ other: Entry) -> Bool {
      end < other.call || (end == other.call && process == other.process && endPlace < other.callPlace)
    }

    /// Whether this operation ends before `other`. If the times are equal, the position in the history decides.
    func endsBefore(_ other: Entry) -> Bool { (end, endPlace) < (other.end, other.endPlace) }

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

  /// Where an operation stands in its file, and the times given there. This is only for display: checkers compare
  /// `call` and `end` of the operation.
  package struct Origin: Sendable {
    package static let unknown = Int64.min

    package var line: Int32
    /// The line of the outcome; 0 if the file has none.
    package var endLine: Int32 = 0
    /// Jepsen's `:index` of the invocation and of the outcome.
    package var index = Self.unknown
    package var endIndex = Self.unknown
    package var call = Self.unknown
    package var end = Self.unknown

    package init(line: Int) { self.line = Int32(truncatingIfNeeded: line) }
  }

  package private(set) var operations: ContiguousArray<Entry> = []
  /// Each operation with its whole arguments and results. It is empty for a store, whose entries say everything.
  package internal(set) var calls: [Call] = []
  /// For each operation, where it stands in the file; empty for a simulation run.
  package var origins: ContiguousArray<Origin> = []
  /// Whether the numbers of the operations come from the history itself.
  package var isNumbered = true
  /// The value of each object before the first operation; 0 if the objects do not exist at first.
  package private(set) var initial: Int32 = 0
  private var eventCount = 0
  private var values = ValueNumbers()
  /// All values, by number. Number 0 is `null`.
  package var data: [Value] { values.values }
  /// Names of processes, by number.
  package private(set) var processes: [String] = []
  // Never iterated: the order would not be deterministic.
  private var processNumbers: [String: Int32] = [:]

  package init() {}

  package init(initial: Value) { self.initial = number(of: initial) }

  /// Returns a history of other operations that has the same values.
  func with(_ operations: ContiguousArray<Entry>) -> History {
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

  /// - Parameters:
  ///   - value: what a read returned, or what was written according to the outcome; nil keeps the value of the call.
  ///   - expected: what a compare-and-set expected according to the outcome; nil keeps the value of the call.
  package mutating func end(
    _ place: Int, _ outcome: Ending, value: Int32?, expected: Int32? = nil, index: UInt64, at time: Int64
  ) {
    operations[place].outcome = outcome
    operations[place].ended(at: eventCount)
    eventCount += 1
    if let value { operations[place].value = value }
    if let expected { operations[place].expected = expected }
    operations[place].index = index
    // An operation of unknown outcome may still take effect at any later time.
    operations[place].end = outcome == .unknown ? .max : time
  }

  package func text(_ number: Int32) -> String { data[Int(number)].description }

  /// Whether appends to an object add elements to a list. Otherwise they add to the end of a text.
  package func appendsElements(_ places: [Int]) -> Bool {
    func isList(_ number: Int32) -> Bool { if case .list = data[Int(number)] { true } else { false } }
    func isText(_ number: Int32) -> Bool { if case .text = data[Int(number)] { true } else { false } }
    return isList(initial)
      || places.contains { place in
        let operation = operations[place]
        return operation.function == .append
          ? !isText(operation.value) : isList(operation.value) || isList(operation.expected)
      }
  }
}
