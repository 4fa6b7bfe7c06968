import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineTelemetry
import Foundation
import Synchronization

/// Runs a program in real time, by the rules in `Program`. One thread steps it, and another one writes to the disk. Long work
/// has a thread of its own.
///
/// The thread takes all inputs that have arrived, then the timers that are due, and only then lets their effects leave. So the
/// requests of a busy moment share one sync and one message to each peer.
package final class RealHost<P: Program>: @unchecked Sendable where P.Record: EncodableRecord {
  /// What leaves the host.
  package enum Output: Sendable {
    case send(P.Message, to: Endpoint, TraceContext?)
    case reply(RequestID, P.Response)
    /// The program's tags or epoch have changed.
    case status(Status)
    /// The program has ended itself. This is the last output.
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
  private let takeWork: (inout P) -> BackgroundWork<P>?

  // Only the host's thread uses these.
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

  /// - Parameters:
  ///   - disk: nil for a program that stores nothing.
  ///   - takeWork: what the program means by the effect `work` of its last step. It may have one piece of work at a time.
  package init(
    _ program: P, seed: UInt64, disk: DataDirectory<P.Record>? = nil, recorder: (any StepRecorder<P>)? = nil,
    telemetry: LiveTelemetry? = nil, takeWork: @escaping (inout P) -> BackgroundWork<P>? = { _ in nil }
  ) {
    self.program = program
    self.disk = disk
    self.recorder = recorder
    self.telemetry = telemetry
    choices = Choices(seed: seed)
    self.takeWork = takeWork
  }

  /// - Parameter deliver: is called on the host's thread, and must not block.
  package func start(_ recovered: Recovered<P.Record>, deliver: @escaping @Sendable ([Output]) -> Void) {
    inbox.withLock { $0.tasks.insert(.input(.started(recovered), nil), at: 0) }
    running.enter()
    let thread = Thread { [self] in
      run(deliver)
      let rest = inbox.withLock { inbox in
        inbox.hasEnded = true
        return exchange(&inbox.tasks, with: [])
      }
      for case .inspect(let look) in rest { look(program) }
      running.leave()
    }
    thread.name = "steps"
    thread.start()
  }

  /// Returns when the thread and the writes in progress have ended.
  package func stop() {
    inbox.withLock { $0.isStopped = true }
    wakeUp.signal()
    running.wait()
  }

  package func set(isPaused: Bool) {
    inbox.withLock { $0.isPaused = isPaused }
    wakeUp.signal()
  }

  /// - Parameter bytes: the size of the inputs, for `isBehind`.
  @_specialize(where P == RaftKV)
  package func give(_ inputs: [(Input<P>, TraceContext?)], bytes: Int = 0) {
    add(inputs.map(Task.input), bytes: bytes)
  }
  package func give(_ input: Input<P>) { give([(input, nil)]) }

  /// Whether senders should wait before they give more.
  package var isBehind: Bool { inbox.withLock { $0.tasks.count > 10_000 || $0.bytes > 32 << 20 } }

  /// Looks at the program between two steps, after the inputs that were given before.
  package func inspect<Value: Sendable>(_ look: @escaping @Sendable (P) -> Value) async -> Value {
    await withCheckedContinuation { continuation in
      if !add([.inspect { continuation.resume(returning: look($0)) }]) {
        continuation.resume(returning: look(program))
      }
    }
  }

  /// - Returns: false if the thread has ended.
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

  // MARK: The thread

  @_specialize(where P == RaftKV)
  private func run(_ deliver: ([Output]) -> Void) {
    while !hasExited, let tasks = nextTasks() {
      for task in tasks {
        switch task {
        case .input(let input, let context): step(input, context)
        case .inspect(let look): look(program)
        case .workDone(let id, let handOver):
          handOver(&program)
          step(.workDone(id), nil)
        case .syncFailed(let token, let reason):
          diskFailure = reason
          for send in exchange(&held, with: []) where send.after != token { self.send(send) }
          step(.writeFailed(token), nil)
        }
      }
      // The bound lets effects leave even if a program sets timers without end.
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

  /// Waits for tasks or a timer; nil if the host was stopped.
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
    if exchange(&status, with: program.status) != program.status { outputs.append(.status(program.status)) }
    if !effects.telemetry.isEmpty { telemetry?.take(effects.telemetry, incoming) }
    effects.telemetry.removeAll(keepingCapacity: true)
    while !hasExited, let effect = effects.items.popFirst() { carryOut(effect, at: context.monotonic) }
  }

  private func carryOut(_ effect: Effect<P>, at now: Instant) {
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
    case .work(let id, _): begin(id)
    case .retain, .readResources, .restart, .begin, .output:
      preconditionFailure("only simulated hosts have these effects")
    }
  }

  /// The record is also written in the background, so that replacing the file does not delay the writes of the log.
  private func begin(_ id: WorkID) {
    guard let work = takeWork(&program), let disk else { preconditionFailure("a real host only prepares files") }
    Thread.detachNewThread { [self] in
      // With SCHED_IDLE, any other thread that wakes up preempts this one at once. A high nice value does not do that (sched(7)).
      // New threads inherit it, so this one must not use a dispatch queue.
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
    guard let disk else { preconditionFailure("a program that writes has a disk") }
    let since = Instant.monotonic
    diskQueue.async(group: running) { [self] in
      do {
        try disk.commit(operations)
        give(.writeCompleted(token))
        telemetry?.add(SeriesKey(.diskWrites))
      } catch {
        add([.syncFailed(token, "\(error)")])
      }
      telemetry?.observe(SeriesKey(.diskSyncDuration), .monotonic - since)
    }
  }
}
