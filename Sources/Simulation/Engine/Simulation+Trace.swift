import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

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
