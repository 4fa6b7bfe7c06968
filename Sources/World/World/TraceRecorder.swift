import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// What is recorded of each event, for people to read. It never influences the run.
package enum EventRecording: Sendable {
  case nothing
  /// A log in words. `Simulation.takeLog` returns it piece by piece, so that it needs little memory.
  case log
  /// An `EventTrace`, from which pages are drawn.
  case trace
  case logAndTrace

  package var hasLog: Bool { self == .log || self == .logAndTrace }
  var hasTrace: Bool { self == .trace || self == .logAndTrace }
}

/// Records the events of a run as a log, as an `EventTrace`, or as both.
@usableFromInline struct TraceRecorder: Sendable {
  fileprivate struct Shown {
    let name: StaticText
    /// The index of the name in the trace. It differs between several details with the same name.
    let place: UInt16
    /// nil if it was not shown yet.
    var value: Detail?
  }

  struct Traced {
    /// The event that set each timer.
    var timers = [UInt32](repeating: 0, count: StepLimits.timers)
    /// The event that began each open sync.
    var syncs: [WriteToken: UInt32] = [:]
    /// The messages that wait because the process is paused or slow.
    fileprivate var waiting: [UInt32] = []
    fileprivate var condition: ProcessState?
    fileprivate var clockErrors: (wall: Int64, monotonic: Int64) = (0, 0)
    fileprivate var unsynced = 0
    fileprivate var details: [Shown] = []
  }

  @usableFromInline private(set) var isOn: Bool
  @usableFromInline private(set) var keepsTrace: Bool
  let keepsLog: Bool
  /// The log entries that were not taken yet.
  var log: [LogEntry] = []
  private(set) var trace = EventTrace()
  /// The message that is being sent or delivered; 0 for none.
  @usableFromInline private(set) var currentMessage: UInt32 = 0
  /// The processes that had an input in the current event, or were ended by it. A fault may change any of them.
  private var touched: [Int] = []
  var processes: [Traced] = []
  /// The indices of the operations without an answer, by number.
  private var open: [UInt64: Int] = [:]
  /// The indices of the names in the trace.
  private var places: [String: UInt16] = [:]

  var event: UInt32 { UInt32(truncatingIfNeeded: trace.events.count) }

  init<P: Program>(_ plan: SimulationPlan<P>) {
    isOn = plan.eventRecording != .nothing
    keepsLog = plan.eventRecording.hasLog
    keepsTrace = plan.eventRecording.hasTrace
    guard keepsTrace else { return }
    trace.processes = plan.names
    trace.nodes = plan.nodes
    trace.kinds = plan.interface.messageKinds
    processes = plan.names.map { _ in Traced() }
    for (place, name) in trace.names.enumerated() { places[name] = UInt16(place) }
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

  mutating func send(_ message: EventTrace.Message, _ words: String) {
    trace.messages.append(message)
    trace.texts.append(words, to: &trace.words, longest: 2_000)
    currentMessage = UInt32(truncatingIfNeeded: trace.messages.count)
  }

  /// The network duplicates the current message. Returns the copy's number.
  @usableFromInline mutating func duplicate(_ words: String) -> UInt32 {
    let original = currentMessage
    defer { currentMessage = original }
    var copy = trace.messages[Int(original) - 1]
    copy.isCopy = true
    send(copy, words)
    return currentMessage
  }

  /// A message arrives. `lose`, `hold` or `handleWaiting` may still correct this within the same event.
  mutating func arrive(_ message: UInt32, at process: Int, waits: Bool) {
    currentMessage = message
    end(waits ? .waited : .delivered, in: event)
    if waits { processes[process].waiting.append(message) }
  }

  mutating func lose(_ reason: DropReason) { if currentMessage > 0 { end(.lost(reason), in: event) } }

  private mutating func end(_ outcome: EventTrace.Message.Outcome, in event: UInt32) {
    let place = Int(currentMessage) - 1
    // It has just arrived at a paused or slow process, and is now lost or held back.
    if trace.messages[place].outcome == .waited { _ = processes[Int(trace.messages[place].to)].waiting.popLast() }
    trace.messages[place].outcome = outcome
    trace.messages[place].endIn = event
  }

  @usableFromInline mutating func hold(by fault: Int32) {
    guard currentMessage > 0 else { return }
    end(.underWay, in: 0)
    trace.messages[Int(currentMessage) - 1].isHeld = true
    attribute(to: fault)
  }

  /// - Parameter fault: -1 for none.
  @usableFromInline mutating func attribute(to fault: Int32) {
    if currentMessage > 0, fault >= 0 { trace.messages[Int(currentMessage) - 1].fault = fault }
  }

  /// Removes the first message from `sender` that waits for `process`, which now handles it; 0 if there is none.
  mutating func takeWaiting(of process: Int, from sender: Int) -> UInt32 {
    let place = processes[process].waiting.firstIndex { trace.messages[Int($0) - 1].from == Int32(sender) }
    return place.map { processes[process].waiting.remove(at: $0) } ?? 0
  }

  /// A slow process handles the first message from `sender` that waits for it.
  mutating func handleWaiting(from sender: Int, by process: Int) {
    let message = takeWaiting(of: process, from: sender)
    guard message > 0 else { return }
    let place = Int(message) - 1
    let last = trace.events.count - 1
    if trace.messages[place].endIn == event {
      trace.messages[place].outcome = .delivered
    } else if trace.events[last].kind == .other
      || trace.events[last].kind == .request && trace.events[last].detail == 0
    {
      trace.events[last].kind = .request
      (trace.events[last].detail, trace.events[last].cause) = (message, trace.messages[place].sentIn)
    }
  }

  mutating func end(process: Int) {
    processes[process].waiting.removeAll()
    processes[process].syncs.removeAll()
    touch(process)
  }

  /// A real message has never arrived, and it is not known when it was lost.
  mutating func loseWhenSent(_ message: UInt32, _ reason: DropReason) {
    currentMessage = message
    end(.lost(reason), in: trace.messages[Int(message) - 1].sentIn)
  }

  // MARK: Operations

  @usableFromInline mutating func beginOperation(_ number: UInt64) {
    open[number] = trace.operations.count
    trace.operations.append(EventTrace.Operation(number: number, askedIn: event))
  }

  mutating func endOperation(_ number: UInt64) {
    if let place = open.removeValue(forKey: number) { trace.operations[place].answeredIn = event }
  }

  // MARK: Visible state

  /// Records what a process shows differently than before: how far its clocks are ahead of virtual time in ns, the
  /// number of writes that are not synced yet, and the details of the program.
  mutating func show(
    _ process: Int, _ condition: ProcessState, clockErrors errors: (wall: Int64, monotonic: Int64),
    unsynced writes: Int, _ details: [(name: StaticText, value: Detail)]
  ) {
    if processes[process].unsynced != writes {
      processes[process].unsynced = writes
      let words = writes == 0 ? "" : "\(HumanFormat.count(UInt64(writes), "write")) not synced yet"
      change(of: process, places["disk"]!, .text(words))
    }
    if processes[process].condition != condition {
      processes[process].condition = condition
      change(of: process, places["condition"]!, "\(condition)")
    }
    // Changes below one millisecond are not recorded, because drift alone changes the error with every event.
    let last = processes[process].clockErrors
    if max(abs(errors.wall - last.wall), abs(errors.monotonic - last.monotonic)) >= 1_000_000 {
      processes[process].clockErrors = errors
      let timers = Self.words(errors.monotonic)
      let words = [Self.words(errors.wall), timers.isEmpty ? "" : "its timers' \(timers)"]
      change(of: process, places["clock"]!, .text(words.filter { !$0.isEmpty }.joined(separator: ", ")))
    }
    if !processes[process].details.elementsEqual(details, by: { $0.name == $1.name }) { rename(process, details) }
    for (index, detail) in details.enumerated() where processes[process].details[index].value != detail.value {
      processes[process].details[index].value = detail.value
      change(of: process, processes[process].details[index].place, detail.value)
    }
  }

  private static func words(_ clockError: Int64) -> String {
    guard clockError.magnitude >= 1_000_000 else { return "" }
    return "\(HumanFormat.duration(abs(clockError))) \(clockError < 0 ? "behind" : "ahead")"
  }

  /// The process shows other details than before.
  private mutating func rename(_ process: Int, _ details: [(name: StaticText, value: Detail)]) {
    let before = processes[process].details
    let now = details.enumerated().map { index, detail in
      let name = place(of: detail.name, details[...index].count { $0.name == detail.name })
      return Shown(name: detail.name, place: name, value: before.first { $0.place == name }?.value)
    }
    for old in before where !now.contains(where: { $0.place == old.place }) { change(of: process, old.place, "") }
    processes[process].details = now
  }

  private mutating func change(of process: Int, _ name: UInt16, _ value: Detail) {
    trace.changes.append(EventTrace.Change(event: event, process: Int32(process), name: name))
    trace.texts.append(value, to: &trace.values)
  }

  /// The index of the name of the first, second or further detail with this name.
  private mutating func place(of name: StaticText, _ ordinal: Int) -> UInt16 {
    let text = ordinal == 1 ? name.description : "\(name) \(ordinal)"
    if let place = places[text] { return place }
    places[text] = UInt16(trace.names.count)
    trace.names.append(text)
    return places[text]!
  }

  /// The trace so far, with the end of the run and the syncs that are still open.
  func completeTrace(endingAt end: Instant) -> EventTrace {
    var trace = trace
    trace.end = end
    trace.openSyncs = processes.enumerated().flatMap { process, state in
      state.syncs.values.map { EventTrace.OpenSync(event: $0, process: Int32(process)) }
    }.sorted { ($0.event, $0.process) < ($1.event, $1.process) }
    return trace
  }
}
