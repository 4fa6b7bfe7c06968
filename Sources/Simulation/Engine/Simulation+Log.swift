import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry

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
