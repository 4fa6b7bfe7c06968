import FaultlineNode
import FaultlinePrimitives

/// A raw event from a history file or a run, before interpretation.
struct HistoryRecord {
  /// The byte offset in the file, or the event index in a run.
  let position: Int
  let line: Int
  /// The zero-based index of this event in the history.
  let ordinal: Int
  var kind = HistoryEvent.Kind.invoke
  /// The client process, or `null` if the history does not record it.
  var process = Value.null
  /// The function name, or empty if the history does not record it.
  var function = ""
  var key: Value?
  var value: Value?
  var expected: Value?
  var argument: Value?
  var server: String?
  var error: String?
  /// The detailed result of an `ok` outcome: `mismatch` if a compare-and-set did not find the expected value.
  var result: String?
  /// The consistency level of a read: `session` or `stale`. Any other value means linearizable.
  var consistency: String?
  /// The event's timestamp, in nanoseconds.
  var time: Int64?
  var number: UInt64?
  /// The log index of the state that the response reflects; 0 if it is not known.
  var index: UInt64 = 0
  /// The event's `:index` in a Jepsen history.
  var event: Int64?

  /// The name that error messages use for the record, such as `operation 3`.
  var name: String { number.map { "operation \($0)" } ?? (process == .null ? "a client" : "process \(process)") }
}

extension HistoryRecord {
  init(_ event: HistoryEvent, by process: String, at position: Int) {
    self.init(position: position, line: 0, ordinal: position)
    kind = event.kind
    self.process = .text(process)
    function = event.name.description
    time = event.at.nanoseconds
    number = event.operation
    for field in event.fields {
      switch field.name {
      case "key": key = field.value
      case "value": value = field.value
      case "expected": expected = field.value
      case "argument": argument = field.value
      case "result": result = field.value.text
      case "consistency": consistency = field.value.text
      case "server": server = field.value.description
      case "index": index = UInt64(clamping: field.value.integer ?? 0)
      case "error": error = field.value.text
      default: break
      }
    }
  }
}

/// An error indicating that records do not form a valid history.
package struct MalformedHistory: Error {
  package let message: String
  /// The byte offset or event index of the offending record.
  package let position: Int

  init(_ message: String, at position: Int) {
    self.message = message
    self.position = position
  }
}

/// Assigns each record a logical time (its moment) and matches each outcome with its invocation.
struct Pairing {
  /// The criterion by which events are ordered.
  enum EventOrdering {
    case position
    /// Events are ordered by timestamp, and equal timestamps are simultaneous.
    case time
    /// Events come from a simulation run, and their timestamps are used directly as logical times.
    case run
  }

  let order: EventOrdering
  /// The logical time of the most recent record.
  private(set) var moment: Int64 = 0
  /// The interned process names. Number 0 represents records without a process.
  private(set) var processes = ValueNumbers()
  private var lastTime = Int64.min
  /// The state of each process: its pending operation and the logical time of its last outcome. The pending
  /// operation is tracked here only if the history has no operation numbers.
  private var states: [(open: Int?, lastEnd: Int64)] = [(nil, 0)]
  private var openByNumber: [UInt64: Int] = [:]
  private var openWithoutProcess: [(function: String, operation: Int)] = []

  init(_ order: EventOrdering) { self.order = order }

  /// Advances the history's logical clock for the next record, and returns the number of the process that the
  /// record belongs to.
  mutating func advance(to record: borrowing HistoryRecord) throws(MalformedHistory) -> Int {
    if let time = record.time, order != .position {
      guard time >= lastTime || order == .run else {
        throw MalformedHistory(
          "time runs backwards, from \(lastTime) to \(time); expected lines in chronological order",
          at: record.position)
      }
      if order == .run { moment = time } else if time > lastTime { moment += 1 }
      lastTime = time
    } else {
      moment += 1
    }
    let process = Int(processes.number(of: record.process))
    if process == states.count { states.append((nil, 0)) }
    return process
  }

  /// Records an invocation as pending under the index `operation`. When the matching completion is read, `close`
  /// returns that index.
  mutating func open(_ record: borrowing HistoryRecord, by process: Int, as operation: Int) throws(MalformedHistory)
  {
    var earlier: Int?
    if let number = record.number {
      earlier = openByNumber.updateValue(operation, forKey: number)
    } else if process > 0 {
      earlier = exchange(&states[process].open, with: operation)
    } else {
      openWithoutProcess.append((record.function, operation))
    }
    guard earlier != nil else { return }
    throw MalformedHistory(
      "\(record.name) already has a pending invocation; expected its outcome first", at: record.position)
  }

  enum InvocationMatch {
    case invoked(operation: Int)
    /// The history has no matching invocation. `call` is the earliest moment at which the operation can have
    /// started.
    case implied(call: Int64)
  }

  mutating func close(_ record: borrowing HistoryRecord, by process: Int) throws(MalformedHistory)
    -> InvocationMatch
  {
    if let number = record.number {
      guard let operation = openByNumber.removeValue(forKey: number) else {
        throw MalformedHistory(
          "\(record.name) completes without being invoked; expected its invocation first", at: record.position)
      }
      return .invoked(operation: operation)
    }
    guard process > 0 else {
      // If several invocations match, assume that they complete in FIFO order.
      let function = record.function
      let position = openWithoutProcess.firstIndex { $0.function == function }
      return position.map { .invoked(operation: openWithoutProcess.remove(at: $0).operation) } ?? .implied(call: 0)
    }
    let (open, lastEnd) = exchange(&states[process], with: (nil, moment))
    return open.map { .invoked(operation: $0) } ?? .implied(call: lastEnd)
  }
}
