import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineTelemetry
import Foundation
import Synchronization

/// Runs a program in real time, following the contract of `Program`. Steps, disk writes and background work each
/// run on their own thread.
///
/// The step thread processes all pending inputs, then all expired timers, and only then releases their effects.
/// Under load, many requests therefore share one sync and one message per peer.
package final class RealHost<P: Program>: @unchecked Sendable where P.Record: EncodableRecord {
  /// An event that `RealHost` passes to the `deliver` callback of `start`.
  package enum Output: Sendable {
    case send(P.Message, to: Endpoint, TraceContext?)
    case reply(RequestID, P.Response)
    /// The program's status changed, for example its Raft role or term.
    case status(Status)
    /// The program asks for the restart of a process, which may be its own.
    case restart(Endpoint)
    case identity(IdentityRequest)
    /// The program exited. The host produces no further output after this.
    case exit(String)
  }

  private enum Task: Sendable {
    case input(Input<P>, TraceContext?)
    case syncFailed(WriteToken, String)
    case workDone(WorkID, handOver: @Sendable (inout P) -> Void)
    case inspect(@Sendable (P) -> Void)
  }

  private struct Inbox {
    var tasks: [Task] = []
    var bytes = 0
    var isPaused = false
    var isStopped = false
    var hasEnded = false
  }

  private typealias Send = (message: P.Message, to: Endpoint, after: WriteToken?, context: TraceContext?)

  private let inbox = Mutex(Inbox())
  private let wakeUp = DispatchSemaphore(value: 0)
  private let running = DispatchGroup()
  private let diskQueue = DispatchQueue(label: "disk")
  private let disk: DataDirectory<P.Record>?
  private let recorder: (any StepRecorder<P>)?
  private let telemetry: LiveTelemetry?
  private let choices: Choices
  private let afterStep: (P) -> Void
  private let takeWork: (inout P) -> BackgroundWork<P>?

  // The following properties are confined to the host's thread.
  private var program: P
  private var effects = Effects<P>()
  private var draws = DrawCounters()
  private var status: Status?
  private var timers = [Instant](repeating: .never, count: StepLimits.timers)
  private var unsynced: [DataDirectory<P.Record>.Operation] = []
  private var syncs: [(WriteToken, [DataDirectory<P.Record>.Operation])] = []
  private var completed = WriteToken(0)
  private var held: [Send] = []
  private var outputs: [Output] = []
  private var diskFailure: String?
  private var hasExited = false

  /// Creates a host for `program`. Call `start` to run it.
  ///
  /// - Parameters:
  ///   - disk: the data directory, or nil for a program without storage.
  ///   - takeWork: returns the background work requested by the program's last `work` effect. At most one work item
  ///     may run at a time.
  ///   - afterStep: called on the host's thread after each step.
  package init(
    _ program: P, seed: UInt64, disk: DataDirectory<P.Record>? = nil, recorder: (any StepRecorder<P>)? = nil,
    telemetry: LiveTelemetry? = nil, takeWork: @escaping (inout P) -> BackgroundWork<P>? = { _ in nil },
    afterStep: @escaping (P) -> Void = { _ in }
  ) {
    self.program = program
    self.disk = disk
    self.recorder = recorder
    self.telemetry = telemetry
    choices = Choices(seed: seed)
    self.takeWork = takeWork
    self.afterStep = afterStep
  }

  /// Starts the step thread and passes the recovered disk state to the program.
  ///
  /// - Parameter deliver: receives the outputs on the host's thread. Must not block.
  package func start(_ recovered: Recovered<P.Record>, deliver: @escaping @Sendable ([Output]) -> Void) {
    inbox.withLock { $0.tasks.insert(.input(.started(recovered), nil), at: 0) }
    running.enter()
    let thread = Thread { [self] in
      run(deliver)
      let rest = inbox.withLock { inbox in
        inbox.hasEnded = true
        return exchange(&inbox.tasks, with: [])
      }
      for case .inspect(let body) in rest { body(program) }
      running.leave()
    }
    thread.name = "steps"
    thread.start()
  }

  /// Stops the host and waits for its thread and any in-flight writes to finish.
  package func stop() {
    inbox.withLock { $0.isStopped = true }
    wakeUp.signal()
    running.wait()
  }

  package func set(isPaused: Bool) {
    inbox.withLock { $0.isPaused = isPaused }
    wakeUp.signal()
  }

  /// Queues inputs for the program.
  ///
  /// - Parameter bytes: the size of the inputs, counted toward `isBacklogged`.
  @_specialize(where P == RaftKV)
  package func submit(_ inputs: [(Input<P>, TraceContext?)], bytes: Int = 0) {
    add(inputs.map(Task.input), bytes: bytes)
  }
  package func submit(_ input: Input<P>) { submit([(input, nil)]) }

  /// True if the input queue is full and senders should wait before submitting more.
  package var isBacklogged: Bool { inbox.withLock { $0.tasks.count > 10_000 || $0.bytes > 32 << 20 } }

  /// Runs a closure on the program between steps, after all previously submitted inputs.
  package func inspect<Value: Sendable>(_ body: @escaping @Sendable (P) -> Value) async -> Value {
    await withCheckedContinuation { continuation in
      if !add([.inspect { continuation.resume(returning: body($0)) }]) {
        continuation.resume(returning: body(program))
      }
    }
  }

  /// Enqueues tasks for the step thread. Returns false if that thread has exited.
  @discardableResult
  private func add(_ tasks: [Task], bytes: Int = 0) -> Bool {
    let wasEmpty: Bool? = inbox.withLock { inbox in
      guard !inbox.hasEnded else { return nil }
      inbox.tasks += tasks
      inbox.bytes += bytes
      return inbox.tasks.count == tasks.count
    }
    if wasEmpty == true { wakeUp.signal() }
    return wasEmpty != nil
  }

  // MARK: Step thread

  @_specialize(where P == RaftKV)
  private func run(_ deliver: ([Output]) -> Void) {
    while !hasExited, let tasks = nextTasks() {
      for task in tasks {
        switch task {
        case .input(let input, let context): step(input, context)
        case .inspect(let body): body(program)
        case .workDone(let id, let handOver):
          handOver(&program)
          step(.workDone(id), nil)
        case .syncFailed(let token, let reason):
          diskFailure = reason
          for send in exchange(&held, with: []) where send.after != token { self.send(send) }
          step(.writeFailed(token), nil)
        }
      }
      // Bound the loop so that effects are released even if the program keeps setting timers.
      for _ in timers.indices {
        guard let due = timers.min(), due <= .monotonic, let timer = timers.firstIndex(of: due) else { break }
        timers[timer] = .never
        step(.timerFired(TimerID(UInt8(timer))), nil)
      }
      recorder?.flush()
      for (token, operations) in exchange(&syncs, with: []) { commit(operations, token) }
      if !outputs.isEmpty { deliver(exchange(&outputs, with: [])) }
    }
  }

  /// Waits until tasks arrive or a timer expires. Returns nil if the host was stopped.
  private func nextTasks() -> [Task]? {
    while true {
      let (tasks, isPaused, isStopped) = inbox.withLock { inbox in
        guard !inbox.isPaused, !inbox.isStopped else { return ([Task](), true, inbox.isStopped) }
        inbox.bytes = 0
        return (exchange(&inbox.tasks, with: []), false, false)
      }
      if isStopped { return nil }
      let wait = min((isPaused ? .never : timers.min() ?? .never) - .monotonic, .seconds(1))
      if !tasks.isEmpty || wait <= .zero { return tasks }
      _ = wakeUp.wait(timeout: .now() + .nanoseconds(Int(wait.count)))
    }
  }

  private func step(_ input: Input<P>, _ incoming: TraceContext?) {
    guard !hasExited else { return }
    if case .writeCompleted(let token) = input {
      completed = token
      for send in exchange(&held, with: []) { self.send(send) }
    }
    var context = StepContext(
      monotonic: .monotonic, wall: .wall, telemetry: telemetry != nil, choices: choices, process: Entities(0),
      draws: draws)
    context.isTraced = telemetry?.hasSpans ?? false
    program.step(input, context: &context, effects: &effects)
    draws = context.draws
    recorder?.add(input, context, effects)
    afterStep(program)
    if exchange(&status, with: program.status) != program.status { outputs.append(.status(program.status)) }
    if !effects.telemetry.isEmpty { telemetry?.take(effects.telemetry, incoming) }
    effects.telemetry.removeAll(keepingCapacity: true)
    while !hasExited, let effect = effects.items.popFirst() { execute(effect, at: context.monotonic) }
  }

  private func execute(_ effect: Effect<P>, at now: Instant) {
    switch effect {
    case .send(let message, let to, let after, let span):
      send((message, to, after, span.flatMap { telemetry?.context(of: $0) }))
    case .setTimer(let timer, let after): timers[Int(timer.rawValue)] = now + after
    case .cancelTimer(let timer): timers[Int(timer.rawValue)] = .never
    case .append(let record, let file): unsynced.append(.append(record, file))
    case .truncate(let file, let position): unsynced.append(.truncate(file, keeping: position))
    case .discard(let file, let position): unsynced.append(.discard(file, before: position))
    case .replace(let file, let record): unsynced.append(.replace(file, record))
    case .sync(let token, _): syncs.append((token, exchange(&unsynced, with: [])))
    case .reply(let request, let response): outputs.append(.reply(request, response))
    case .exit(let reason):
      hasExited = true
      outputs.append(.exit(diskFailure ?? "\(reason)"))
    case .identity(let request, _): outputs.append(.identity(request))
    case .work(let id, _): begin(id)
    case .restart(let process): outputs.append(.restart(process))
    // There is no reading. In a container or on a shared host, the load of the CPUs does not tell whether this
    // process is starved, and it would make all nodes on that host look unhealthy.
    case .readResources: break
    case .retain, .begin, .output:
      preconditionFailure("only simulated hosts support this effect")
    }
  }

  /// Runs the background work that the program requested on a low-priority thread. That thread also writes any
  /// resulting record, such as a snapshot, to disk so that it does not delay log writes.
  private func begin(_ id: WorkID) {
    guard let work = takeWork(&program), let disk else {
      preconditionFailure("background work requires a work item and a disk")
    }
    Thread.detachNewThread { [self] in
      // With SCHED_IDLE, any other runnable thread preempts this one immediately, unlike with a high nice value
      // (sched(7)). New threads inherit the policy, so this thread must not use a dispatch queue.
      let idle: Int32 = 5
      var parameters = sched_param()
      pthread_setschedparam(pthread_self(), idle, &parameters)
      let (record, file, handOver) = work()
      if let record { disk.prepare(record, for: file) }
      add([.workDone(id, handOver: handOver)])
    }
  }

  private func send(_ send: Send) {
    if send.after.map({ $0 > completed }) ?? false || held.contains(where: { $0.to == send.to }) {
      held.append(send)
    } else {
      outputs.append(.send(send.message, to: send.to, send.context))
    }
  }

  private func commit(_ operations: [DataDirectory<P.Record>.Operation], _ token: WriteToken) {
    guard let disk else { preconditionFailure("a program that writes must have a disk") }
    let since = Instant.monotonic
    diskQueue.async(group: running) { [self] in
      do {
        try disk.commit(operations)
        submit(.writeCompleted(token))
        telemetry?.add(SeriesKey(.diskWrites))
      } catch {
        add([.syncFailed(token, "\(error)")])
      }
      telemetry?.observe(SeriesKey(.diskSyncDuration), .monotonic - since)
    }
  }
}
