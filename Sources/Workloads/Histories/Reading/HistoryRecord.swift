import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// One event of a file or of a run, before it is interpreted.
struct HistoryRecord {
  /// The offset in the file in bytes, or the index among the events of a run.
  let place: Int
  let line: Int
  /// The number of events before it.
  let ordinal: Int
  var kind = HistoryEvent.Kind.invoke
  /// `null` if the history does not say.
  var process = Value.null
  /// Empty if the history does not say.
  var function = ""
  var key: Value?
  var value: Value?
  var expected: Value?
  var argument: Value?
  var server: String?
  /// The additional result of an `ok`: `mismatch` for a compare-and-set that found another value.
  var result: String?
  /// The consistency that a read was promised: `session` or `stale`, otherwise linearizable.
  var consistency: String?
  /// The time in the file, in nanoseconds.
  var time: Int64?
  var number: UInt64?
  /// The log index of the state that the response reflects; 0 if it is not known.
  var index: UInt64 = 0
  /// The event's `:index` in a Jepsen history.
  var event: Int64?

  /// The subject of a sentence about it.
  var name: String { number.map { "operation \($0)" } ?? (process == .null ? "a client" : "process \(process)") }
}

extension HistoryRecord {
  init(_ event: HistoryEvent, by process: String, at place: Int) {
    self.init(place: place, line: 0, ordinal: place)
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
      default: break
      }
    }
  }
}

/// Why records do not form a history.
package struct Malformed: Error {
  package let message: String
  /// The place of the record at fault.
  package let place: Int

  init(_ message: String, at place: Int) {
    self.message = message
    self.place = place
  }
}

/// Gives each record its moment, and matches each outcome with its invocation.
struct Pairing {
  /// What orders the events.
  enum Order {
    case position
    /// Their times. Events with equal times are simultaneous.
    case time
    /// The same for a run, whose moments are the times.
    case run
  }

  let order: Order
  /// That of the last record.
  private(set) var moment: Int64 = 0
  /// Number 0 stands for all records that name no process.
  private(set) var processes = ValueNumbers()
  private var lastTime = Int64.min
  /// For each process, its open operation if that has no number, and the moment of its last outcome.
  private var states: [(open: Int?, lastEnd: Int64)] = [(nil, 0)]
  private var openByNumber: [UInt64: Int] = [:]
  private var openWithoutProcess: [(function: String, operation: Int)] = []

  init(_ order: Order) { self.order = order }

  /// Moves on to a record, and returns the number of its process.
  mutating func advance(to record: borrowing HistoryRecord) throws(Malformed) -> Int {
    if let time = record.time, order != .position {
      guard time >= lastTime || order == .run else {
        throw Malformed(
          "time runs backwards, from \(lastTime) to \(time); expected lines in the order of their times",
          at: record.place)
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

  /// - Parameter operation: what `close` returns for the outcome of this invocation.
  mutating func open(_ record: borrowing HistoryRecord, by process: Int, as operation: Int) throws(Malformed) {
    var earlier: Int?
    if let number = record.number {
      earlier = openByNumber.updateValue(operation, forKey: number)
    } else if process > 0 {
      earlier = exchange(&states[process].open, with: operation)
    } else {
      openWithoutProcess.append((record.function, operation))
    }
    guard earlier != nil else { return }
    throw Malformed("\(record.name) invokes while it is open; expected its outcome first", at: record.place)
  }

  enum Beginning {
    case invoked(operation: Int)
    /// The history has no invocation. The operation has begun at this moment at the earliest.
    case implied(call: Int64)
  }

  mutating func close(_ record: borrowing HistoryRecord, by process: Int) throws(Malformed) -> Beginning {
    if let number = record.number {
      guard let operation = openByNumber.removeValue(forKey: number) else {
        throw Malformed("\(record.name) ends and has not begun; expected its invocation first", at: record.place)
      }
      return .invoked(operation: operation)
    }
    guard process > 0 else {
      // If several fit, the earliest one is taken, as clients that wait in turn would have it.
      let function = record.function
      let place = openWithoutProcess.firstIndex { $0.function == function }
      return place.map { .invoked(operation: openWithoutProcess.remove(at: $0).operation) } ?? .implied(call: 0)
    }
    let (open, lastEnd) = exchange(&states[process], with: (nil, moment))
    return open.map { .invoked(operation: $0) } ?? .implied(call: lastEnd)
  }
}
