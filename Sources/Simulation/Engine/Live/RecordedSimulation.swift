import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A simulation that replays the recordings of real processes in chronological order, without an event queue,
/// network or disks. The checker, history, telemetry and trace observe each step as in any other run.
package struct RecordedSimulation<P: Program, J: Checker> where J.Watched == P {
  /// A key derived from a message's content, used to match a receive event with its send event. Recordings do not
  /// store which events belong together.
  private struct MessageKey: Hashable {
    /// The node that sent the message, or nil if a client sent it. Clients are not distinguished, because a server
    /// identifies them only by connection.
    let sender: Int?
    let receiver: Int
    let fingerprint: UInt64
  }

  private struct Sent {
    let sender: Int
    let at: Instant
    let traced: UInt32
    let context: TraceContext?
  }

  package private(set) var simulation: Simulation<P, J>
  private var inFlight: [MessageKey: [Sent]] = [:]
  /// For each process, a map from a connection's remote endpoint to the index of the client that opened it.
  private var callers: [[Endpoint: Int]]
  private var now = Instant.zero
  private var recorded: Set<Int> = []

  /// Creates the simulation. The plan's last process also represents all clients that have no recording.
  package init(_ plan: SimulationPlan<P>, checker: J) {
    simulation = Simulation(plan, checker: checker)
    callers = plan.names.map { _ in [:] }
  }

  package mutating func advance(to time: Instant) {
    now = max(now, time)
    simulation.setClock(to: now)
  }

  // MARK: Processes

  /// Installs the program for a new incarnation of a process, whose first input is `started`.
  package mutating func load(_ program: P, into index: Int) {
    simulation.processes[index].program = program
    simulation.setState(of: index, to: .up)
    simulation.recordFaultPhase()
    if !recorded.insert(index).inserted { simulation.processes[index].restarts += 1 }
  }

  /// Terminates a process. Returns true if a sync was in progress.
  package mutating func kill(_ index: Int) -> Bool {
    let wasWriting = !simulation.processes[index].disk.journal.syncs.isEmpty
    begin(.other, of: index)
    simulation.crash(index, "ended", keepsSectors: false)
    callers[index] = [:]
    end(index)
    return wasWriting
  }

  package mutating func set(_ index: Int, isPaused: Bool) {
    guard simulation.isUp(index) else { return }
    begin(.other, of: index)
    simulation.setState(of: index, to: isPaused ? .paused : .up)
    end(index)
  }

  /// Replays a step and returns its effects.
  package mutating func step(_ input: Input<P>, of index: Int, context: inout StepContext) -> Effects<P> {
    let incoming = begin(input, of: index)
    var effects = Effects<P>()
    _ = simulation.processes[index].step(
      input, context: &context, effects: &effects, checker: &simulation.checker, index: index, at: now)
    simulation.processes[index].digest.fold(UInt64(bitPattern: context.monotonic.nanoseconds), input.fingerprint)
    simulation.telemetry.take(effects.telemetry, of: index, incoming, at: now)
    for effect in effects.items { note(effect, of: index) }
    simulation.telemetry.endStep()
    end(index)
    return effects
  }

  /// Ends the replay. A message counts as lost if it was in flight for more than a second and its receiver has a
  /// recording.
  package mutating func finish(at time: Instant) {
    advance(to: time)
    for (key, messages) in inFlight where recorded.contains(key.receiver) {
      for sent in messages where time - sent.at > .seconds(1) {
        simulation.counts.dropped[DropReason.reset.rawValue] += 1
        if simulation.recorder.isOn { simulation.recorder.loseWhenSent(sent.traced, .reset) }
      }
    }
  }

  /// Copies the fault records and connection counts from the simulation that controlled the cluster.
  package mutating func adopt<Q, K>(from control: Simulation<Q, K>) {
    simulation.faults.records = control.faults.records
    simulation.faults.timeline = control.faults.timeline.addingDowntimes(of: simulation.faults.timeline)
    simulation.core = control.core
    simulation.counts.connections = control.counts.connections
  }

  // MARK: Inputs

  private mutating func begin(_ kind: EventTrace.Event.Kind, of index: Int, detail: UInt32 = 0, cause: UInt32 = 0) {
    simulation.events += 1
    guard simulation.recorder.isOn else { return }
    simulation.recorder.begin(
      .init(at: now.nanoseconds, kind: kind, process: Int32(index), detail: detail, cause: cause))
  }

  private mutating func begin(_ event: Event<P>) {
    simulation.events += 1
    if simulation.recorder.isOn { simulation.recordBegin(of: event) }
  }

  private mutating func end(_ index: Int) {
    guard simulation.recorder.isOn else { return }
    simulation.recorder.touch(index)
    simulation.recordEnd()
  }

  /// Records the start of the event for `input`, and returns the input's trace context.
  private mutating func begin(_ input: Input<P>, of index: Int) -> TraceContext? {
    let process = Int32(index)
    let incarnation = simulation.processes[index].incarnation
    switch input {
    case .message(let message, let from): return receive(message, from: from, by: index)
    case .started: begin(.start(process, incarnation: incarnation))
    case .timerFired(let timer): begin(.timer(process, timer))
    case .writeCompleted(let token):
      begin(.sync(process, incarnation: incarnation, token, .written))
      simulation.processes[index].disk.journal.syncs.removeAll { $0.token <= token.rawValue }
      simulation.processes[index].completed = token
      if simulation.telemetry.measures { simulation.telemetry.endSync(of: index, succeeded: true, at: now) }
      for held in exchange(&simulation.processes[index].held, with: Outbox()) { send(held, from: index) }
    case .request(let request, let operation):
      begin(.arrival(request.rawValue))
      simulation.operations.invoke(request.rawValue, by: index, at: now)
      simulation.telemetry.invoke(request.rawValue, operation.name, by: index, at: now)
      if simulation.recorder.isOn { simulation.recorder.beginOperation(request.rawValue) }
    default: begin(.input(process, incarnation: incarnation, input, nil))
    }
    return nil
  }

  private mutating func receive(_ message: P.Message, from: Endpoint, by index: Int) -> TraceContext? {
    let key = key(of: message, from: from.host.index, to: index)
    if inFlight[key] == nil {
      // The sender has no recording, so the send time is unknown.
      let sender = process(at: from, for: index)
      begin(.other, of: sender)
      transmit(message, key, from: sender, nil)
    }
    // Match the most recent of several identical messages, because the earlier ones were usually lost.
    guard let sent = inFlight[key]?.popLast() else { return nil }
    if inFlight[key]?.isEmpty == true { inFlight[key] = nil }
    if key.sender == nil { callers[index][from] = sent.sender }
    simulation.counts.delivered += 1
    let cause = simulation.recorder.isOn ? simulation.recorder.trace.messages[Int(sent.traced) - 1].sentIn : 0
    begin(.message, of: index, detail: sent.traced, cause: cause)
    if simulation.recorder.isOn { simulation.recorder.arrive(sent.traced, at: index, waits: false) }
    return sent.context
  }

  // MARK: Effects

  private mutating func note(_ effect: Effect<P>, of index: Int) {
    if simulation.recorder.isOn { simulation.record(effect, of: index) }
    switch effect {
    case .send(let message, let to, let after, let span):
      let context = span.flatMap { simulation.telemetry.context(of: $0, in: index) }
      send(.init(message: message, to: to, after: after, context: context), from: index)
    case .sync(let token, let directory):
      simulation.processes[index].disk.journal.beginSync(token.rawValue, directory: directory)
      if simulation.telemetry.measures { simulation.telemetry.beginSync(of: index, at: now) }
    case .reply(let request, let response): simulation.finish(request, response, of: index)
    case .exit: simulation.incidents.exits += 1
    default: break
    }
  }

  private mutating func send(_ send: Process<P>.Held, from index: Int) {
    if let write = send.after, write > simulation.processes[index].completed {
      return simulation.processes[index].held.append(send)
    }
    let key = key(of: send.message, from: index, to: process(at: send.to, for: index))
    transmit(send.message, key, from: index, send.context)
  }

  private mutating func transmit(
    _ message: P.Message, _ key: MessageKey, from sender: Int, _ context: TraceContext?
  ) {
    simulation.counts.sent += 1
    simulation.counts.bytesSent += UInt64(message.wireSize)
    simulation.counts.byKind[Int(message.kind)] += 1
    if simulation.recorder.isOn { simulation.recordSending(of: message, from: sender, to: key.receiver, 0) }
    inFlight[key, default: []].append(
      Sent(sender: sender, at: now, traced: simulation.recorder.currentMessage, context: context))
  }

  private func key(of message: P.Message, from sender: Int, to receiver: Int) -> MessageKey {
    MessageKey(
      sender: sender < simulation.plan.nodes ? sender : nil, receiver: receiver, fingerprint: message.fingerprint)
  }

  private func process(at endpoint: Endpoint, for index: Int) -> Int {
    endpoint.host.index < simulation.plan.nodes
      ? endpoint.host.index : callers[index][endpoint] ?? callers.count - 1
  }
}

extension Simulation {
  fileprivate mutating func setClock(to time: Instant) {
    if telemetry.nextSample < time { sample(upTo: time - Nanoseconds(1)) }
    now = time
  }
}
