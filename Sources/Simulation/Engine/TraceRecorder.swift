import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Selects which human-readable event records a run keeps. Recording never affects the run.
package enum EventRecording: Sendable {
  case nothing
  /// A text log, which `Simulation.takeLog` drains incrementally to limit memory usage.
  case log
  /// An `EventTrace`, from which HTML reports are rendered.
  case trace
  case logAndTrace

  package var hasLog: Bool { self == .log || self == .logAndTrace }
  var hasTrace: Bool { self == .trace || self == .logAndTrace }
}

/// Records the events of a run as a log, as an `EventTrace`, or as both.
@usableFromInline struct TraceRecorder: Sendable {
  fileprivate struct TrackedDetail {
    let name: StaticText
    /// The index of the property's name in the trace's `names`. Properties that share a name get distinct indices.
    let nameIndex: UInt16
    /// The last recorded value; nil if none was recorded yet.
    var value: Detail?
  }

  struct TracedProcess {
    /// For each timer, the number of the event that set it.
    var timers = [UInt32](repeating: 0, count: StepLimits.timers)
    /// The number of the event that started each in-progress disk sync.
    var syncs: [WriteToken: UInt32] = [:]
    /// The messages that are queued because the process is paused or slow.
    fileprivate var waiting: [UInt32] = []
    fileprivate var condition: ProcessState?
    fileprivate var clockErrors: (wall: Int64, monotonic: Int64) = (0, 0)
    fileprivate var unsynced = 0
    fileprivate var details: [TrackedDetail] = []
  }

  @usableFromInline private(set) var isOn: Bool
  @usableFromInline private(set) var keepsTrace: Bool
  let keepsLog: Bool
  /// The log entries that `Simulation.takeLog` has not returned yet.
  var log: [LogEntry] = []
  private(set) var trace = EventTrace()
  /// The trace number of the message being sent or delivered; 0 if there is no such message.
  @usableFromInline private(set) var currentMessage: UInt32 = 0
  /// The processes that received an input or terminated in the current event; all processes for a fault event.
  private var touched: [Int] = []
  var processes: [TracedProcess] = []
  /// The trace indices of the pending operations, keyed by operation number.
  private var open: [UInt64: Int] = [:]
  /// The index of each name in the trace's `names`.
  private var nameIndices: [String: UInt16] = [:]

  var event: UInt32 { UInt32(truncatingIfNeeded: trace.events.count) }

  init<P: Program>(_ plan: SimulationPlan<P>) {
    isOn = plan.eventRecording != .nothing
    keepsLog = plan.eventRecording.hasLog
    keepsTrace = plan.eventRecording.hasTrace
    guard keepsTrace else { return }
    trace.processes = plan.names
    trace.nodes = plan.nodes
    trace.kinds = plan.interface.messageKinds
    processes = plan.names.map { _ in TracedProcess() }
    for (position, name) in trace.names.enumerated() { nameIndices[name] = UInt16(position) }
  }

  mutating func dropTrace() {
    trace = EventTrace()
    currentMessage = 0
    keepsTrace = false
    isOn = keepsLog
  }

  mutating func begin(_ event: EventTrace.Event) {
    trace.events.append(event)
    currentMessage = 0
    if event.kind == .fault { touched = Array(processes.indices) }
  }

  @usableFromInline mutating func touch(_ process: Int) {
    if touched.last != process, !touched.contains(process) { touched.append(process) }
  }

  /// The processes whose visible state may have changed in the current event.
  mutating func takeTouched() -> [Int] {
    defer { touched.removeAll(keepingCapacity: true) }
    return touched
  }

  // MARK: Messages

  mutating func send(_ message: EventTrace.Message, _ text: String) {
    trace.messages.append(message)
    trace.texts.append(text, to: &trace.summaries, maxLength: 2_000)
    currentMessage = UInt32(truncatingIfNeeded: trace.messages.count)
  }

  /// Records a duplicate of the current message and returns the duplicate's number.
  @usableFromInline mutating func duplicate(_ text: String) -> UInt32 {
    let original = currentMessage
    defer { currentMessage = original }
    var copy = trace.messages[Int(original) - 1]
    copy.isCopy = true
    send(copy, text)
    return currentMessage
  }

  /// Records a message's arrival. `lose`, `hold` or `handleWaiting` may revise the outcome within the same event.
  mutating func arrive(_ message: UInt32, at process: Int, waits: Bool) {
    currentMessage = message
    end(waits ? .waited : .delivered, in: event)
    if waits { processes[process].waiting.append(message) }
  }

  mutating func lose(_ reason: DropReason) { if currentMessage > 0 { end(.lost(reason), in: event) } }

  private mutating func end(_ outcome: EventTrace.Message.Outcome, in event: UInt32) {
    let position = Int(currentMessage) - 1
    // The message was just queued at a paused or slow process, but is now lost or held.
    if trace.messages[position].outcome == .waited {
      _ = processes[Int(trace.messages[position].to)].waiting.popLast()
    }
    trace.messages[position].outcome = outcome
    trace.messages[position].endIn = event
  }

  @usableFromInline mutating func hold(by fault: Int32) {
    guard currentMessage > 0 else { return }
    end(.inFlight, in: 0)
    trace.messages[Int(currentMessage) - 1].isHeld = true
    attribute(to: fault)
  }

  /// Attributes the current message's outcome to a fault. Does nothing if `fault` is -1.
  @usableFromInline mutating func attribute(to fault: Int32) {
    if currentMessage > 0, fault >= 0 { trace.messages[Int(currentMessage) - 1].fault = fault }
  }

  /// Dequeues the first message from `sender` that is queued at `process`. Returns the message number, or 0 if no
  /// such message is queued.
  mutating func takeWaiting(of process: Int, from sender: Int) -> UInt32 {
    let position = processes[process].waiting.firstIndex { trace.messages[Int($0) - 1].from == Int32(sender) }
    return position.map { processes[process].waiting.remove(at: $0) } ?? 0
  }

  /// Records that a slow process handles its first queued message from `sender`.
  mutating func handleWaiting(from sender: Int, by process: Int) {
    let message = takeWaiting(of: process, from: sender)
    guard message > 0 else { return }
    let position = Int(message) - 1
    let last = trace.events.count - 1
    if trace.messages[position].endIn == event {
      trace.messages[position].outcome = .delivered
    } else if trace.events[last].kind == .other
      || trace.events[last].kind == .request && trace.events[last].detail == 0
    {
      trace.events[last].kind = .request
      trace.events[last].detail = message
      trace.events[last].cause = trace.messages[position].sentIn
    }
  }

  mutating func end(process: Int) {
    processes[process].waiting.removeAll()
    processes[process].syncs.removeAll()
    touch(process)
  }

  /// Marks a message of a live run as lost because it never arrived. The loss is recorded at the time of sending,
  /// since the actual time is unknown.
  mutating func loseWhenSent(_ message: UInt32, _ reason: DropReason) {
    currentMessage = message
    end(.lost(reason), in: trace.messages[Int(message) - 1].sentIn)
  }

  // MARK: Operations

  @usableFromInline mutating func beginOperation(_ number: UInt64) {
    open[number] = trace.operations.count
    trace.operations.append(EventTrace.Operation(number: number, invokedIn: event))
  }

  mutating func endOperation(_ number: UInt64) {
    if let position = open.removeValue(forKey: number) { trace.operations[position].completedIn = event }
  }

  // MARK: Visible state

  /// Records changes in a process's visible state: its condition, its clocks' offsets from virtual time in
  /// nanoseconds, its number of unsynced writes, and the program's details.
  mutating func show(
    _ process: Int, _ condition: ProcessState, clockErrors errors: (wall: Int64, monotonic: Int64),
    unsynced writes: Int, _ details: [(name: StaticText, value: Detail)]
  ) {
    if processes[process].unsynced != writes {
      processes[process].unsynced = writes
      let text = writes == 0 ? "" : "\(HumanFormat.count(UInt64(writes), "write")) not synced yet"
      change(of: process, nameIndices["disk"]!, .text(text))
    }
    if processes[process].condition != condition {
      processes[process].condition = condition
      change(of: process, nameIndices["condition"]!, "\(condition)")
    }
    // Changes below one millisecond are not recorded, because drift alone changes the error with every event.
    let last = processes[process].clockErrors
    if max(abs(errors.wall - last.wall), abs(errors.monotonic - last.monotonic)) >= 1_000_000 {
      processes[process].clockErrors = errors
      let timers = Self.describe(errors.monotonic)
      let text = [Self.describe(errors.wall), timers.isEmpty ? "" : "monotonic \(timers)"]
      change(of: process, nameIndices["clock"]!, .text(text.filter { !$0.isEmpty }.joined(separator: ", ")))
    }
    if !processes[process].details.elementsEqual(details, by: { $0.name == $1.name }) { rename(process, details) }
    for (index, detail) in details.enumerated() where processes[process].details[index].value != detail.value {
      processes[process].details[index].value = detail.value
      change(of: process, processes[process].details[index].nameIndex, detail.value)
    }
  }

  private static func describe(_ clockError: Int64) -> String {
    guard clockError.magnitude >= 1_000_000 else { return "" }
    return "\(HumanFormat.duration(abs(clockError))) \(clockError < 0 ? EventTrace.behind : "ahead")"
  }

  /// Rebuilds the list of tracked properties after a process starts reporting a different list of property names.
  private mutating func rename(_ process: Int, _ details: [(name: StaticText, value: Detail)]) {
    let before = processes[process].details
    let now = details.enumerated().map { index, detail in
      let name = nameIndex(of: detail.name, details[...index].count { $0.name == detail.name })
      return TrackedDetail(name: detail.name, nameIndex: name, value: before.first { $0.nameIndex == name }?.value)
    }
    for old in before where !now.contains(where: { $0.nameIndex == old.nameIndex }) {
      change(of: process, old.nameIndex, "")
    }
    processes[process].details = now
  }

  private mutating func change(of process: Int, _ name: UInt16, _ value: Detail) {
    trace.changes.append(EventTrace.Change(event: event, process: Int32(process), name: name))
    trace.texts.append(value, to: &trace.values)
  }

  /// Returns the index in `trace.names` for the `ordinal`-th property called `name`, adding the name if necessary.
  private mutating func nameIndex(of name: StaticText, _ ordinal: Int) -> UInt16 {
    let text = ordinal == 1 ? name.description : "\(name) \(ordinal)"
    if let position = nameIndices[text] { return position }
    nameIndices[text] = UInt16(trace.names.count)
    trace.names.append(text)
    return nameIndices[text]!
  }

  /// Returns the trace recorded so far, with its end time and the in-progress disk syncs filled in.
  func completeTrace(endingAt end: Instant) -> EventTrace {
    var trace = trace
    trace.end = end
    trace.openSyncs = processes.enumerated().flatMap { process, state in
      state.syncs.values.map { EventTrace.OpenSync(event: $0, process: Int32(process)) }
    }.sorted { ($0.event, $0.process) < ($1.event, $1.process) }
    return trace
  }
}
