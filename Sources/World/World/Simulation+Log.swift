import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry

package struct LogEntry: Sendable {
  package enum Kind: String, Sendable, CaseIterable {
    /// A message sent, arrived or lost.
    case message
    case timer
    case disk
    case operation
    /// Anything else that a process does, such as starting or ending.
    case process
    case fault
    /// A system call of a real process.
    case call
  }

  package let at: Instant
  /// The number of the event that the entry belongs to, from 1.
  package let event: UInt64
  package let kind: Kind
  /// The index of the process that the entry is about; nil if there is none.
  package let process: Int?
  /// Whether the entry describes an effect of the event, and not the event itself.
  package let isEffect: Bool
  package let text: String
  /// The digests of the run and of the process at the end of this event. Zero until the event is over.
  package internal(set) var digests: (run: UInt64, process: UInt64) = (0, 0)
}

extension LogEntry {
  /// A line that a real process has written in an event.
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

  /// Completes the log entries of the current event.
  mutating func addDigestsToLog() {
    for place in recorder.log.indices.reversed() {
      guard recorder.log[place].event == events else { return }
      let process = recorder.log[place].process.flatMap {
        $0 < processes.count ? processes[$0].digest.words.low : nil
      }
      recorder.log[place].digests = (rolling.words.low, process ?? 0)
    }
  }

  func words(for event: Event<P>) -> (LogEntry.Kind, String) {
    let name = event.process.map { plan.names[$0] } ?? ""
    return switch event {
    case .delivery(let delivery):
      (.message, "\(name) ← \(plan.names[Int(delivery.from)]) \(words(delivery.message))\(fate(of: delivery))")
    case .timer(_, let timer): (.timer, "\(name) timer \(timer.rawValue) fires")
    case .sync(let process, let incarnation, _, _) where processes[Int(process)].incarnation != incarnation:
      (.disk, "a sync ends for nobody")
    case .sync(_, _, let token, let outcome): (.disk, "\(name) sync \(token.rawValue) \(outcome.summary)")
    case .start(let process, let incarnation):
      (.process, processes[Int(process)].incarnation == incarnation ? "\(name) starts" : "nobody starts")
    case .input(_, _, let input, _): (.process, "\(name) \(words(input))")
    case .arrival(let number): (.operation, "operation \(number) arrives")
    case .turn: (.operation, "\(name) may ask again")
    case .ready: (.process, "\(name) is ready for the next input")
    case .faultBegins(let fault, let occurrence):
      (.fault, "fault \(plan.faults[Int(fault)].id) begins, number \(occurrence): \(plan.faults[Int(fault)].name)")
    case .faultEnds(let number): (.fault, "occurrence \(number) of a fault ends")
    case .faultPhaseEnds(let number): (.fault, "a turn of occurrence \(number) of a fault is over")
    case .companion: (.process, "identity: events are due")
    case .heal: (.fault, "a core of the nodes heals")
    case .work: (.process, "\(name) has done a piece of work")
    case .outOfMemory: (.process, "\(name) has no memory left")
    case .restart: (.process, "\(name) is told to start anew")
    }
  }

  /// What the process does, without its name. Returns nil for a message that leaves at once: it is logged as it leaves.
  func words(for effect: Effect<P>, of index: Int) -> (LogEntry.Kind, String)? {
    switch effect {
    case .send(_, _, let after?, _) where after > processes[index].completed:
      (.message, "has a message for after sync \(after.rawValue)")
    case .send, .output: nil
    case .begin(let request, let operation):
      (
        .operation,
        "operation \(request.rawValue): \(operation.value.name) \(Self.words(operation.value.arguments))"
      )
    case .setTimer(let timer, let after):
      (.timer, "sets timer \(timer.rawValue) to \(HumanFormat.duration(after.count))")
    case .cancelTimer(let timer): (.timer, "cancels timer \(timer.rawValue)")
    case .append(let record, let file): (.disk, "appends \(record.storedSize) bytes to file \(file.rawValue)")
    case .truncate(let file, let keeping): (.disk, "cuts file \(file.rawValue) to \(keeping) records")
    case .discard(let file, let position): (.disk, "discards file \(file.rawValue) before record \(position)")
    case .replace(let file, _): (.disk, "replaces file \(file.rawValue)")
    case .sync(let token, _): (.disk, "begins sync \(token.rawValue)")
    case .reply(let request, let response):
      (.operation, "operation \(request.rawValue) ends \(response.kind.rawValue) \(Self.words(response.results))")
    case .exit(let reason): (.process, "ends itself: \(reason)")
    case .work(let work, let demand):
      (.process, "begins work \(work.rawValue) of \(HumanFormat.duration(demand.time.count))")
    case .retain(let bytes): (.process, "keeps \(bytes) bytes of memory")
    case .readResources: (.process, "reads its resources")
    case .restart(let endpoint): (.process, "orders \(plan.names[endpoint.host.index]) to start anew")
    }
  }

  /// - Parameter ordinal: the number of the message among those of its kind on its link; nil if it is not shown.
  func words(_ message: P.Message, _ ordinal: UInt64? = nil) -> String {
    let kind = plan.interface.messageKinds[Int(message.kind)] + (ordinal.map { " \($0)" } ?? "")
    let words = message.summary
    return words.isEmpty ? kind : "\(kind): \(words)"
  }

  private func fate(of delivery: Delivery<P.Message>) -> String {
    let link = links.links[Int(delivery.link)]
    if delivery.connection != link.connection { return " — lost (\(link.closeReason.name))" }
    if link.isHeld { return " — held" }
    switch processes[Int(delivery.to)].state {
    case .down: return " — lost (\(DropReason.processDown.name))"
    case .paused: return " — waits, for the process is paused"
    case .up, .slow: return ""
    }
  }

  private func words(_ input: Input<P>) -> String {
    switch input {
    case .started: "starts"
    case .message(let message, let from): "← \(plan.names[from.host.index]) \(words(message))"
    case .timerFired(let timer): "timer \(timer.rawValue) fires"
    case .writeCompleted(let token): "hears that sync \(token.rawValue) is done"
    case .writeFailed(let token): "hears that sync \(token.rawValue) failed"
    case .connectionClosed(let peer): "loses its connection to \(plan.names[peer.host.index])"
    case .undelivered(let message, let to):
      "finds no connection to \(plan.names[to.host.index]) for \(words(message))"
    case .request(let number, let request):
      "operation \(number.rawValue): \(request.name)"
        + (request.arguments.isEmpty ? "" : " \(Self.words(request.arguments))")
    case .workDone(let work): "hears that work \(work.rawValue) is done"
    case .admin(let command): "is told to \(command.summary)"
    case .resources(let reading):
      "reads \(reading.busy / 10_000) % busy, \(reading.own / 10_000) % of its own, \(reading.memory) bytes"
    }
  }

  private static func words(_ fields: [(name: StaticText, value: Value)]) -> String {
    fields.map { "\($0.name) \($0.value)" }.joined(separator: ", ")
  }
}

extension SyncOutcome {
  fileprivate var summary: String {
    switch self {
    case .failed: "fails"
    case .written: "is done"
    case .lost: "seems done, and is lost"
    }
  }
}
