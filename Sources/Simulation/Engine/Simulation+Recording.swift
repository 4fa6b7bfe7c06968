import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry

/// Collects the results of a run.
extension Simulation {
  package func history() -> [HistoryEvent] {
    guard let source = plan.workload?.value.source else {
      return operations.history(endingAt: now) { operations.chosen[$0]! }
    }
    guard operations.chosen.isEmpty else {
      // Only real programs mix workload-generated and client-generated requests, and their request type is
      // `Operation`.
      return operations.history(endingAt: now) { [chosen = operations.chosen, choices] in
        chosen[$0] ?? source.request(number: $0, choices: choices) as! Operation
      }
    }
    // A closure that captured `self` would look up its generic type for each operation.
    var history = operations.history(endingAt: now) { [choices] in
      source.request(number: $0, choices: choices)
    }
    (source as? any HistoryRewritingSource)?.rewriteHistory(&history)
    return history
  }

  /// Returns a snapshot of all results so far, for reports and exports. The simulation can continue afterward.
  @usableFromInline package func recording() -> Recording {
    var recording = Recording(processes: plan.names)
    recording.history = history()
    recording.output = output
    recording.readyAt = readyAt
    recording.absent = absent
    recording.lastStarts = processes.map(\.startedAt)
    recording.traces = telemetry.traces(endingAt: now)
    recording.metrics = sampledMetrics
    recording.messages = counts
    recording.incidents = incidents
    recording.faults = faults.records
    recording.missedEvents = missedEvents
    recording.faultTimeline = faults.timeline
    recording.draws = processes.indices.map { index in
      Recording.Draws(
        lengths: plan.interface.lengths.indices.map { UInt64(draws[index].counts[$0]) },
        incarnations: UInt64(processes[index].incarnation),
        syncs: processes[index].disk.synced)
    }
    recording.links = links.links.map { link in
      Recording.LinkDraws(
        from: link.from, to: link.to,
        messages: plan.interface.messageKinds.indices.map { UInt64(link.ordinals[$0]) })
    }
    recording.clockDrifts = clocks.map(\.baselineDrift)
    recording.unreachedChoices = unreachedChoices
    companion?.add(to: &recording, at: now)
    return recording
  }
}

// MARK: - Metrics

/// Samples the metrics periodically.
extension Simulation {
  /// Samples every metric at each multiple of the sampling interval up to `time`.
  @usableFromInline mutating func sample(upTo time: Instant) {
    guard let interval = plan.telemetry.sampling, var metrics = telemetry.metrics.take() else { return }
    while telemetry.nextSample <= time {
      sample(&metrics, at: telemetry.nextSample)
      telemetry.nextSample = telemetry.nextSample + interval
    }
    telemetry.metrics = metrics
  }

  /// All metric samples, ending with one at the current time, rounded up to Prometheus's millisecond resolution.
  var sampledMetrics: SampledMetrics {
    guard var metrics = telemetry.metrics else { return SampledMetrics() }
    let end = Instant(nanoseconds: (now.nanoseconds + 999_999) / 1_000_000 * 1_000_000)
    if metrics.sampled.times.last != end { sample(&metrics, at: end) }
    return metrics.sampled
  }

  private func sample(_ metrics: inout MetricRegistry, at time: Instant) {
    for index in processes.indices {
      for (key, value) in gauges(of: index, at: time).values { metrics.read(key, value, of: index) }
    }
    for (key, value) in totals.values { metrics.read(key, value, of: nil) }
    for link in links.links where max(link.from, link.to).index < plan.nodes {
      let sent = plan.interface.messageKinds.indices.reduce(0) { $0 + Int64(link.ordinals[$1]) }
      metrics.read(SeriesKey(.linkMessages, peer: link.to), sent, of: link.from.index)
      if link.isCut || link.isHeld { metrics.read(SeriesKey(.linkCut, peer: link.to), 1, of: link.from.index) }
    }
    metrics.sample(at: time)
  }

  private func gauges(of index: Int, at time: Instant) -> Gauges {
    var gauges = Gauges()
    let state = processes[index].state
    let status = processes[index].status
    gauges.set(.processUp, to: state == .down ? 0 : 1)
    gauges.set(.processPaused, to: state == .paused ? 1 : 0)
    gauges.set(.processRestarts, to: processes[index].restarts)
    guard state != .down else { return gauges }
    for tag in plan.interface.tags where status.has(tag.bit) { gauges.set(.processTag, tag.name, to: 1) }
    processes[index].program.measure(&gauges, at: clocks[index].reading(at: time))
    return gauges
  }

  /// The cluster-wide counters.
  private var totals: Gauges {
    var totals = Gauges()
    totals.set(.clientOperations, "ok", to: operations.outcomes.ok)
    totals.set(.clientOperations, "fail", to: operations.outcomes.fail)
    totals.set(.clientOperations, "info", to: operations.outcomes.info)
    totals.set(.messagesSent, to: counts.sent)
    totals.set(.messagesDelivered, to: counts.delivered)
    totals.set(.messagesDuplicated, to: counts.duplicated)
    totals.set(.connectionsOpened, to: counts.connections.opened)
    totals.set(.connectionsFailed, to: counts.connections.failed)
    for reason in DropReason.allCases {
      totals.set(.messagesDropped, reason.name, to: counts.dropped[reason.rawValue])
      if reason.endsConnections {
        totals.set(.connectionsClosed, reason.name, to: counts.connections.closed[reason.rawValue])
      }
    }
    return totals
  }
}

// MARK: - Event trace

/// Records the event log and trace, if the plan enables them.
extension Simulation {
  /// Returns and removes the log entries since the last call.
  package mutating func takeLog() -> [LogEntry] {
    defer { recorder.log.removeAll(keepingCapacity: true) }
    return recorder.log
  }

  package func eventTrace() -> EventTrace { recorder.completeTrace(endingAt: now) }

  /// Frees the trace and stops recording it.
  package mutating func dropTrace() { recorder.dropTrace() }
  /// Ends the open spans of a finished run, which `recording()` could only do in a copy of all spans.
  package mutating func endSpans() { telemetry.spans?.endAll(of: nil, .unfinished, at: now) }

  @usableFromInline mutating func recordBegin(of event: Event<P>) {
    if recorder.keepsLog {
      let (kind, text) = describe(event: event)
      log(kind, event.process, text, isEffect: false)
    }
    guard recorder.keepsTrace else { return }
    let process = event.process ?? -1
    var entry = EventTrace.Event(at: now.nanoseconds, process: Int32(process))
    // The message that the process handles in this event.
    var message: UInt32 = 0
    switch event {
    case .delivery(let delivery):
      entry.kind = .message
      message = delivery.traced
    case .timer(_, let timer):
      entry.kind = .timer
      entry.detail = UInt32(timer.rawValue)
      entry.cause = recorder.processes[process].timers[Int(timer.rawValue)]
    case .sync(_, let incarnation, let token, _):
      entry.kind = .sync
      entry.detail = UInt32(truncatingIfNeeded: token.rawValue)
      // A later incarnation may have a sync with the same token, and a sync on a stalled disk has not ended.
      if processes[process].incarnation == incarnation, !disks[process].stalls {
        entry.cause = recorder.processes[process].syncs.removeValue(forKey: token) ?? 0
      }
    case .start: entry.kind = .start
    case .input(_, let incarnation, let input, _):
      entry.kind = Self.kind(of: input)
      // If the process was paused or slowed again in the meantime, the message stays queued.
      if case .message(_, let from) = input, processes[process].incarnation == incarnation,
        processes[process].state == .up
      {
        message = recorder.takeWaiting(of: process, from: from.host.index)
      }
    case .arrival(let number): entry.detail = UInt32(truncatingIfNeeded: number &+ 1)
    case .turn, .ready, .companion: break
    case .faultBegins, .faultEnds, .faultPhaseEnds, .heal: entry.kind = .fault
    case .work, .outOfMemory, .restart: entry.kind = .resources
    }
    if message > 0 {
      entry.detail = message
      entry.cause = recorder.trace.messages[Int(message) - 1].sentIn
    }
    recorder.begin(entry)
    if case .delivery = event {
      let state = processes.withUnsafeBufferPointer { $0[process].state }
      recorder.arrive(message, at: process, waits: state == .paused || state == .slow)
    }
  }

  private static func kind(of input: Input<P>) -> EventTrace.Event.Kind {
    switch input {
    case .message, .request: .request
    case .connectionClosed: .closed
    case .undelivered: .undelivered
    case .workDone, .resources: .resources
    case .admin, .started, .timerFired, .writeCompleted, .writeFailed: .other
    }
  }

  /// Finishes recording an event: adds the digests to its log entries and records changes in visible state.
  @usableFromInline mutating func recordEnd() {
    if recorder.keepsLog {
      for index in processes.indices where plan.telemetry.logsCalls {
        for call in plan.system?.takeCalls(of: index) ?? [] { log(.call, index, "\(plan.names[index]) \(call)") }
      }
      addDigestsToLog()
    }
    guard recorder.keepsTrace else { return }
    for index in recorder.takeTouched() {
      let reading = clocks[index].reading(at: now)
      let wall =
        clocks[index].wall(reading).nanoseconds - now.nanoseconds - (HostClock.epoch + plan.clockStart).count
      // Read in place, because a process is large and would be copied.
      let (state, writes, details) = processes.withUnsafeBufferPointer {
        ($0[index].state, $0[index].disk.journal.pending.count, $0[index].program.details)
      }
      let shown = companionSlot.isAttached ? details + companion!.details(of: index) : details
      recorder.show(index, state, clockErrors: (wall, (reading - now).count), unsynced: writes, shown)
    }
  }

  @usableFromInline mutating func record(_ effect: Effect<P>, of index: Int) {
    if recorder.keepsLog, let (kind, text) = describe(effect: effect, of: index) {
      log(kind, index, "\(plan.names[index]) \(text)")
    }
    guard recorder.keepsTrace else { return }
    switch effect {
    case .setTimer(let timer, _): recorder.processes[index].timers[Int(timer.rawValue)] = recorder.event
    case .sync(let token, _): recorder.processes[index].syncs[token] = recorder.event
    case .reply(let request, _): recorder.endOperation(request.rawValue)
    default: break
    }
  }

  @usableFromInline mutating func recordSending(
    of message: P.Message, from index: Int, to target: Int, _ ordinal: UInt64
  ) {
    if recorder.keepsLog {
      log(.message, index, "\(plan.names[index]) → \(plan.names[target]) \(describe(message, ordinal))")
    }
    guard recorder.keepsTrace else { return }
    let sent = EventTrace.Message(sentIn: recorder.event, from: Int32(index), to: Int32(target), kind: message.kind)
    recorder.send(sent, message.summary)
    faults.lastCredited = -1
  }

  /// Records the loss of the current message. `fault` is the fault that caused it, or -1 for none.
  @usableFromInline mutating func recordLoss(_ reason: DropReason, by fault: Int32) {
    if recorder.keepsLog { log(.message, nil, "message lost: \(reason.name)") }
    guard recorder.keepsTrace else { return }
    recorder.lose(reason)
    recorder.attribute(to: fault)
  }

  mutating func recordEnd(ofProcess index: Int, _ reason: StaticText) {
    if recorder.keepsLog { log(.process, index, "\(plan.names[index]) ends: \(reason)") }
    if recorder.keepsTrace { recorder.end(process: index) }
  }
}

// MARK: - Event log

package struct LogEntry: Sendable {
  package enum Kind: String, Sendable, CaseIterable {
    /// A message was sent, delivered or lost.
    case message
    case timer
    case disk
    case operation
    /// Any other process activity, such as starting or exiting.
    case process
    case fault
    /// A system call of a real process.
    case call
  }

  package let at: Instant
  /// The 1-based number of the event that the entry belongs to.
  package let event: UInt64
  package let kind: Kind
  /// The index of the process that the entry is about; nil if there is none.
  package let process: Int?
  /// Whether the entry describes an effect of the event, and not the event itself.
  package let isEffect: Bool
  package let text: String
  /// The run and process digests after the event; zero until the event completes.
  package internal(set) var digests: (run: UInt64, process: UInt64) = (0, 0)
}

extension LogEntry {
  /// Creates an entry for an output line that a real process wrote during `event`.
  package init(_ line: ProcessOutput.Line, of name: String, in event: UInt64) {
    self.init(
      at: line.at, event: event, kind: .process, process: line.process, isEffect: true,
      text: "\(name) writes: \(line.text)")
  }
}

extension Simulation {
  mutating func log(_ kind: LogEntry.Kind, _ process: Int?, _ text: String, isEffect: Bool = true) {
    recorder.log.append(
      LogEntry(at: now, event: events, kind: kind, process: process, isEffect: isEffect, text: text))
  }

  /// Fills in the digests of the current event's log entries.
  mutating func addDigestsToLog() {
    for entryIndex in recorder.log.indices.reversed() {
      guard recorder.log[entryIndex].event == events else { return }
      let process = recorder.log[entryIndex].process.flatMap {
        $0 < processes.count ? processes[$0].digest.words.low : nil
      }
      recorder.log[entryIndex].digests = (rolling.words.low, process ?? 0)
    }
  }

  func describe(event: Event<P>) -> (LogEntry.Kind, String) {
    let name = event.process.map { plan.names[$0] } ?? ""
    return switch event {
    case .delivery(let delivery):
      (
        .message,
        "\(name) ← \(plan.names[Int(delivery.from)]) \(describe(delivery.message))\(outcomeSuffix(of: delivery))"
      )
    case .timer(_, let timer): (.timer, "\(name) timer \(timer.rawValue) fires")
    case .sync(let process, let incarnation, _, _) where processes[Int(process)].incarnation != incarnation:
      (.disk, "a sync of a terminated process is ignored")
    case .sync(_, _, let token, let outcome): (.disk, "\(name) sync \(token.rawValue) \(outcome.summary)")
    case .start(let process, let incarnation):
      (.process, processes[Int(process)].incarnation == incarnation ? "\(name) starts" : "a stale start is ignored")
    case .input(_, _, let input, _): (.process, "\(name) \(describe(input))")
    case .arrival(let number): (.operation, "operation \(number) arrives")
    case .turn: (.operation, "\(name) may send its next request")
    case .ready: (.process, "\(name) is ready for the next input")
    case .faultBegins(let fault, let occurrence):
      (
        .fault,
        "fault \(plan.faults[Int(fault)].id) begins, occurrence \(occurrence): \(plan.faults[Int(fault)].name)"
      )
    case .faultEnds(let number): (.fault, "fault occurrence \(number) ends")
    case .faultPhaseEnds(let number): (.fault, "a phase of fault occurrence \(number) ends")
    case .companion: (.process, "identity: events are due")
    case .heal: (.fault, "the core nodes heal")
    case .work: (.process, "\(name) completes a work item")
    case .outOfMemory: (.process, "\(name) runs out of memory")
    case .restart: (.process, "\(name) is told to restart")
    }
  }

  /// Describes an effect for the log, without the process name. Returns nil for output and for immediate sends,
  /// which are logged elsewhere.
  func describe(effect: Effect<P>, of index: Int) -> (LogEntry.Kind, String)? {
    switch effect {
    case .send(_, _, let after?, _) where after > processes[index].completed:
      (.message, "defers a message until sync \(after.rawValue)")
    case .send, .output: nil
    case .begin(let request, let operation):
      (
        .operation,
        "operation \(request.rawValue): \(operation.value.name) \(Self.describe(operation.value.arguments))"
      )
    case .setTimer(let timer, let after):
      (.timer, "sets timer \(timer.rawValue) to \(HumanFormat.duration(after.count))")
    case .cancelTimer(let timer): (.timer, "cancels timer \(timer.rawValue)")
    case .append(let record, let file): (.disk, "appends \(record.storedSize) bytes to file \(file.rawValue)")
    case .truncate(let file, let keeping): (.disk, "truncates file \(file.rawValue) to \(keeping) records")
    case .discard(let file, let position): (.disk, "discards file \(file.rawValue) before record \(position)")
    case .replace(let file, _): (.disk, "replaces file \(file.rawValue)")
    case .sync(let token, _): (.disk, "begins sync \(token.rawValue)")
    case .reply(let request, let response):
      (
        .operation,
        "operation \(request.rawValue) ends \(response.kind.rawValue) \(Self.describe(response.results))"
      )
    case .exit(let reason): (.process, "exits: \(reason)")
    case .work(let work, let demand):
      (.process, "begins work \(work.rawValue) of \(HumanFormat.duration(demand.time.count))")
    case .retain(let bytes): (.process, "retains \(bytes) bytes of memory")
    case .identity(let request, _):
      companionSlot.isAttached ? (.process, "calls its identity agent: \(request)") : nil
    case .readResources: (.process, "reads its resource usage")
    case .restart(let endpoint): (.process, "requests a restart of \(plan.names[endpoint.host.index])")
    }
  }

  /// Describes a message for the log. `ordinal` is the message's sequence number among the messages of the same
  /// kind on its link; pass nil to omit it.
  func describe(_ message: P.Message, _ ordinal: UInt64? = nil) -> String {
    let kind = plan.interface.messageKinds[Int(message.kind)] + (ordinal.map { " \($0)" } ?? "")
    let summary = message.summary
    return summary.isEmpty ? kind : "\(kind): \(summary)"
  }

  private func outcomeSuffix(of delivery: Delivery<P.Message>) -> String {
    let link = links.links[Int(delivery.link)]
    if delivery.connection != link.connection { return " — lost (\(link.closeReason.name))" }
    if link.isHeld { return " — held" }
    switch processes[Int(delivery.to)].state {
    case .down: return " — lost (\(DropReason.processDown.name))"
    case .paused: return " — queued (process paused)"
    case .up, .slow: return ""
    }
  }

  private func describe(_ input: Input<P>) -> String {
    switch input {
    case .started: "starts"
    case .message(let message, let from): "← \(plan.names[from.host.index]) \(describe(message))"
    case .timerFired(let timer): "timer \(timer.rawValue) fires"
    case .writeCompleted(let token): "is notified that sync \(token.rawValue) is done"
    case .writeFailed(let token): "is notified that sync \(token.rawValue) failed"
    case .connectionClosed(let peer): "loses its connection to \(plan.names[peer.host.index])"
    case .undelivered(let message, let to):
      "cannot connect to \(plan.names[to.host.index]) for \(describe(message))"
    case .request(let number, let request):
      "operation \(number.rawValue): \(request.name)"
        + (request.arguments.isEmpty ? "" : " \(Self.describe(request.arguments))")
    case .workDone(let work): "is notified that work \(work.rawValue) is done"
    case .admin(let command): "is told to \(command.summary)"
    case .resources(let reading):
      "reads \(reading.busy / 10_000) % busy, \(reading.own / 10_000) % of its own, \(reading.memory) bytes"
    }
  }

  private static func describe(_ fields: [(name: StaticText, value: Value)]) -> String {
    fields.map { "\($0.name) \($0.value)" }.joined(separator: ", ")
  }
}

extension SyncOutcome {
  fileprivate var summary: String {
    switch self {
    case .failed: "fails"
    case .written: "is done"
    case .lost: "reports success but is lost"
    }
  }
}
