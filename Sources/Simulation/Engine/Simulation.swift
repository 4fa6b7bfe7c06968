import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry

/// A simulated cluster: programs, hosts, network, faults, workload and checker on one virtual clock.
///
/// A simulation is a value type, so copying it forks it (`fork()`). Copies share no mutable state and reach the
/// same digest unless one is modified externally.
@usableFromInline package struct Simulation<P: Program, J: Checker>: Sendable where J.Watched == P {
  @usableFromInline package internal(set) var plan: SimulationPlan<P>
  @usableFromInline package internal(set) var now = Instant.zero
  @usableFromInline package internal(set) var events: UInt64 = 0
  @usableFromInline package internal(set) var checker: J
  @usableFromInline var processes: ContiguousArray<Process<P>>
  @usableFromInline var timers: TimerTable
  /// The random choice counters of each process, which persist across crashes. They are stored outside `processes`,
  /// because reading an inline array inside an array element copies the whole element.
  @usableFromInline var draws: ContiguousArray<DrawCounters>
  /// The clocks of each host.
  @usableFromInline var clocks: ContiguousArray<HostClock>
  @usableFromInline var resources: ContiguousArray<HostResources>
  /// The disk profile of each host, with all active faults applied.
  @usableFromInline var disks: ContiguousArray<DiskProfile>
  @usableFromInline var queue = EventQueue<Event<P>>()
  @usableFromInline var scheduler: Scheduler
  @usableFromInline let choices: Choices
  @usableFromInline var links = LinkTable()
  /// The messages that partitions are holding back, in the order in which they were buffered.
  @usableFromInline var heldDeliveries: ContiguousArray<HeldDelivery<P.Message>> = []
  /// The syncs whose completion is blocked by a stalled disk.
  @usableFromInline var stalledSyncs:
    ContiguousArray<(process: Int32, incarnation: UInt32, token: WriteToken, outcome: SyncOutcome)> = []
  @usableFromInline var counts = MessageCounts()
  @usableFromInline var incidents = IncidentCounts()
  @usableFromInline var faults: FaultTracker
  /// For each process, whether it belongs to the core, the subset of processes that recovers under `Healing.core`.
  /// The array is empty until the core is healed, and is always empty under `Healing.all`.
  @usableFromInline var core: ContiguousArray<Bool> = []
  @usableFromInline var operations = OperationHistory<P>()
  @usableFromInline var telemetry: TelemetryRecorder
  @usableFromInline var recorder: TraceRecorder
  @usableFromInline var down: DownProcesses
  /// The number of processes currently slowed by a fault.
  @usableFromInline var slowProcesses = 0
  @usableFromInline var rolling = Digest()
  /// The number of events since virtual time last advanced.
  @usableFromInline var eventsAtCurrentTime: UInt64 = 0
  /// The buffer that collects a step's effects. It is reused across steps.
  @usableFromInline var effects = Effects<P>()
  @usableFromInline var stepContext: StepContext
  @usableFromInline var companionSlot = CompanionSlot()
  /// Whether the simulation runs real programs on an `OperatingSystem`.
  @usableFromInline let hasSystem: Bool
  /// The number of steps that changed a process's `Status` (its tags or epoch).
  @usableFromInline var statusChanges: UInt64 = 0
  package internal(set) var output = ProcessOutput()
  /// The nodes that have not joined the cluster yet or were retired.
  var absent: [NodeID] = []
  package internal(set) var readyAt = Instant.zero

  @usableFromInline package init(_ plan: SimulationPlan<P>, checker: J) {
    self.plan = plan
    self.checker = checker
    hasSystem = plan.system != nil
    let choices = Choices(seed: plan.seed, fixed: plan.choices.map(\.fixed))
    self.choices = choices
    disks = ContiguousArray(plan.disks)
    resources = ContiguousArray(repeating: HostResources(), count: plan.programs.count)
    clocks = Self.clocks(plan, choices)
    scheduler = plan.schedule.scheduler(shufflesTies: plan.shufflesTies, over: plan.duration, choices)
    processes = ContiguousArray(
      plan.programs.enumerated().map { Process(endpoint: Endpoint(NodeID(UInt32($0.offset))), program: $0.element) }
    )
    for (index, files) in plan.initialFiles.enumerated() { processes[index].disk = ProcessDisk(holding: files) }
    down = DownProcesses(count: plan.programs.count)
    timers = TimerTable(processes: processes.count)
    draws = ContiguousArray(repeating: DrawCounters(), count: processes.count)
    faults = FaultTracker(plan.faults, acceptsRequests: plan.system != nil)
    telemetry = TelemetryRecorder(plan.telemetry, names: plan.names, isCompanion: plan.isCompanion, choices)
    stepContext = StepContext(
      monotonic: .zero, wall: .zero, telemetry: telemetry.isOn, choices: choices, process: Entities(0),
      draws: DrawCounters())
    recorder = TraceRecorder(plan)
    rolling.fold(plan.seed, UInt64(plan.programs.count))
    scheduleStarts()
  }

  /// An independent copy that continues exactly as this simulation would.
  @inlinable
  package func fork() -> Simulation { self }

  /// The digest of all events so far.
  @usableFromInline package var digest: Digest {
    var digest = rolling
    // Read in place, because a process is large and would be copied.
    processes.withUnsafeBufferPointer { processes in
      for index in processes.indices { digest.fold(processes[index].digest) }
    }
    if let companion { digest.fold(companion.digest) }
    return digest
  }

  @usableFromInline package func program(_ index: Int) -> P { processes[index].program }

  @usableFromInline package func isUp(_ index: Int) -> Bool { processes[index].state != .down }

  /// Sets a process's state and keeps the `down` list consistent.
  mutating func setState(of index: Int, to state: ProcessState) {
    if !isUp(index), state != .down { down.remove(index) }
    if isUp(index), state == .down { down.insert(index, at: now) }
    processes[index].state = state
  }
}

// MARK: - Running

@usableFromInline package enum StopReason: Hashable, Sendable {
  case reached
  case violation
  /// The maximum number of events was reached.
  case budget
  /// Virtual time stopped advancing: too many events occurred at the same instant.
  case stall
}

extension Simulation {
  /// The maximum number of events at one instant before the run counts as stalled.
  @inlinable
  package var stallLimit: UInt64 { max(1_000_000, 10_000 * UInt64(processes.count)) }

  /// Runs all events up to and including `time`. Stops early on a violation, on a stall, or after `budget` events.
  @inlinable
  package mutating func run(until time: Instant, budget: UInt64 = .max) -> StopReason {
    var remaining = budget
    let stallLimit = stallLimit
    while remaining > 0 {
      guard case (let moment, let sequence, let event)? = scheduler.next(from: &queue, notAfter: time) else {
        if telemetry.nextSample <= time { sample(upTo: time) }
        now = max(now, time)
        return .reached
      }
      remaining &-= 1
      if moment > now {
        if telemetry.nextSample < moment { sample(upTo: moment - Nanoseconds(1)) }
        now = moment
        eventsAtCurrentTime = 0
      }
      eventsAtCurrentTime &+= 1
      if eventsAtCurrentTime > stallLimit { return .stall }
      events &+= 1
      if isLarge { prefetch() }
      if recorder.isOn { recordBegin(of: event) }
      perform(consume event, sequence: sequence)
      if recorder.isOn { recordEnd() }
      if checker.isViolated || companionSlot.isViolated, plan.stopsAtViolation { return .violation }
    }
    return .budget
  }

  @inlinable
  mutating func perform(_ event: consuming Event<P>, sequence: UInt64) {
    switch event {
    case .delivery(let delivery):
      foldEvent(sequence, 0, UInt64(delivery.from) << 32 | UInt64(delivery.to), delivery.fingerprint)
      deliver(delivery)
    case .timer(let process, let timer):
      foldEvent(sequence, 1, UInt64(process), UInt64(timer.rawValue))
      fire(timer, of: Int(process))
    case .sync(let process, let incarnation, let token, let outcome):
      foldEvent(
        sequence, 2, UInt64(process) << 32 | UInt64(incarnation), token.rawValue << 2 | UInt64(outcome.rawValue))
      endSync(token, of: Int(process), incarnation: incarnation, outcome)
    case .start(let process, let incarnation):
      foldEvent(sequence, 3, UInt64(process), UInt64(incarnation))
      if processes[Int(process)].incarnation == incarnation { start(Int(process)) }
    case .input(let process, let incarnation, let input, let context):
      foldEvent(sequence, 4, UInt64(process), UInt64(incarnation))
      guard processes[Int(process)].incarnation == incarnation else { return }
      dispatch(input, to: Int(process), context, fingerprint: plan.digests ? input.fingerprint : 0)
    case .arrival(let number):
      foldEvent(sequence, 5, number, 0)
      arrive(number)
    case .turn(let process, let incarnation):
      foldEvent(sequence, 6, UInt64(process), UInt64(incarnation))
      if processes[Int(process)].incarnation == incarnation { takeTurn(Int(process)) }
    case .ready(let process, let incarnation):
      foldEvent(sequence, 9, UInt64(process), UInt64(incarnation))
      if processes[Int(process)].incarnation == incarnation { becomeReady(Int(process)) }
    case .faultBegins(let fault, let occurrence):
      foldEvent(sequence, 7, UInt64(fault), UInt64(occurrence))
      beginFault(Int(fault), occurrence: occurrence)
    case .faultEnds(let occurrence):
      foldEvent(sequence, 8, UInt64(occurrence), 0)
      endFault(occurrence)
    case .faultPhaseEnds(let occurrence):
      foldEvent(sequence, 10, UInt64(occurrence), 0)
      endPhase(of: occurrence)
    case .heal:
      foldEvent(sequence, 11, 0, 0)
      healCore()
    case .work(let process):
      foldEvent(sequence, 12, UInt64(process), 0)
      finishWork(of: Int(process))
    case .outOfMemory(let process):
      foldEvent(sequence, 13, UInt64(process), 0)
      runOutOfMemory(of: Int(process))
    case .restart(let process):
      foldEvent(sequence, 14, UInt64(process), 0)
      restartOnRequest(Int(process))
    case .companion:
      foldEvent(sequence, 15, 0, 0)
      runCompanion()
    }
  }

  @inlinable
  @inline(__always)
  mutating func foldEvent(_ sequence: UInt64, _ kind: UInt64, _ ends: UInt64, _ detail: UInt64) {
    guard plan.digests else { return }
    rolling.fold(UInt64(bitPattern: now.nanoseconds), sequence << 8 | kind)
    rolling.fold(ends, detail)
  }
}

// MARK: - Startup

/// The startup phase of a cluster of real servers. The workload, faults and run duration are timed from when the
/// cluster is ready.
package struct StartUp: Sendable {
  /// The processes that start only when the operating system wakes them.
  let waiting: [Int]
  /// The startup timeout, after which the run ends if the cluster is not ready.
  let limit: Nanoseconds

  package init(waiting: [Int], limit: Nanoseconds) {
    self.waiting = waiting
    self.limit = limit
  }
}

extension Simulation {
  /// The time at which the run ends. It is recomputed when startup completes, and extended when real programs need
  /// time to recover.
  package var end: Instant { .zero + (plan.startUp?.limit ?? plan.duration) }

  /// Schedules the first start of each process.
  mutating func scheduleStarts() {
    absent = plan.absent
    for host in absent { update(host) }
    for index in processes.indices
    where !processes[index].isKeptDown && plan.startUp?.waiting.contains(index) != true {
      scheduleStart(of: index, at: .zero)
    }
    if plan.startUp == nil { schedulePlan() }
  }

  private mutating func schedulePlan() {
    scheduleWorkload()
    if !plan.isCompanion { scheduleFaults() }
    if case .core(let moment) = plan.healing { queue.push(.heal, at: moment) }
  }

  mutating func finishStartUp() {
    precondition(plan.startUp != nil, "startup must finish only once")
    let delay = now - Instant.zero
    readyAt = now
    plan.startUp = nil
    plan.duration = plan.duration + delay
    if plan.healAt != .never { plan.healAt = plan.healAt + delay }
    plan.faults = plan.faults.map { $0.delayed(by: delay) }
    if case .core(let moment) = plan.healing { plan.healing = .core(at: moment + delay) }
    if var workload = plan.workload?.value {
      workload.start = workload.start + delay
      workload.stop = workload.stop + delay
      workload.finalReads = workload.finalReads.map { $0 + delay }
      plan.workload = Boxed(workload)
    }
    schedulePlan()
  }

  /// Schedules an immediate step for a real program. If its process is down, starts it regardless of active faults.
  package mutating func wake(_ index: Int) {
    guard !isUp(index) else { return setTimer(TimerID(UInt8(StepLimits.timers - 1)), of: index, at: now) }
    processes[index].isKeptDown = false
    scheduleStart(of: index, at: now)
  }
}

/// Lets a manager within the simulation operate other nodes.
extension Simulation {
  /// Returns whether no fault keeps the target down or paused, or drops all packets between the two hosts.
  package func canReach(_ target: Int, from source: Int) -> Bool {
    let host = NodeID(UInt32(target))
    let other = NodeID(UInt32(source))
    // Unlike `state(of:)`, this ignores whether the host is absent.
    var state = HostState()
    for fault in faults.active where fault.acts(on: host, incarnation: processes[target].incarnation) {
      fault.action.fault.change(&state)
    }
    return !state.isDown && !state.isPaused
      && [(host, other), (other, host)].allSatisfy { from, to in
        !faults.active.contains { $0.action.fault.cut != nil && $0.acts(from: from, to: to) }
          && faults.profile(from: from, to: to, plan.network).loss != .one
      }
  }

  /// Starts an absent node, or wakes a node so that it starts its stopped server.
  package mutating func startServer(of index: Int, variant: Int?) {
    if let variant { processes[index].variant = variant }
    processes[index].program = plan.program(of: index, variant: processes[index].variant)
    absent.removeAll { $0.index == index }
    update(NodeID(UInt32(index)))
    if isUp(index) { wake(index) }
  }

  /// Records that a node is not part of the cluster at the end of the run.
  package mutating func markAbsent(_ index: Int) {
    if !absent.contains(where: { $0.index == index }) { absent.append(NodeID(UInt32(index))) }
  }
}

/// Lets a simulation of real programs continue past its planned duration, for the settle and verify phases.
extension Simulation {
  /// Extends the run, if necessary, so that it continues for at least `length` from now.
  package mutating func extend(by length: Nanoseconds) {
    plan.duration = max(plan.duration, now + length - Instant.zero)
  }

  /// Prevents new faults from beginning. Active faults end as scheduled.
  package mutating func stopInjectingFaults() {
    faults.isStopped = true
    faults.dropWaiting { _ in true }
  }

  /// The time at which the last fault ended; nil while any fault is active. Under `Healing.core`, this is the
  /// scheduled healing time, even though some faults remain.
  package var healedAt: Instant? {
    if case .core(let moment) = plan.healing { return moment }
    guard faults.active.isEmpty else { return nil }
    return faults.records.flatMap(\.occurrences).compactMap(\.until).max() ?? .zero
  }

  /// Whether a fault is active, or an action has left the cluster partially changed.
  package var isDisturbed: Bool { !faults.active.isEmpty || canResumeActions }

  /// The planned period of the active fault that began first; nil if no fault is active.
  package var oldestFaultPeriod: Range<Instant>? {
    faults.active.first.map { fault in
      let occurrence = faults.records[fault.index].occurrences[fault.occurrence]
      return occurrence.from..<max(occurrence.from, occurrence.due ?? end)
    }
  }

  /// The number of faults that have begun so far.
  package var faultCount: Int { faults.records.reduce(0) { $0 + $1.occurrences.count } }

  /// The time at which the first fault began; nil if none has.
  package var firstFaultAt: Instant? { faults.records.compactMap(\.occurrences.first?.from).min() }

  package mutating func setRestartDelay(_ delay: Nanoseconds) { plan.restartAfter = delay }
}

// MARK: - Delayed events

/// Preserves lane order for events that the scheduler delayed. When earlier events are requeued in a lane, for
/// example because a process resumes, the delayed events must not overtake them.
extension Simulation {
  /// Returns, in order, the events that are already due in the lanes selected by `isIncluded`. The result is empty
  /// if the scheduler never delays events.
  func dueEvents(in isIncluded: (Lane) -> Bool) -> [EventHandle] {
    guard plan.schedule != .earliest || plan.shufflesTies else { return [] }
    var dueEvents: [EventPosition] = []
    queue.forEachPending(notAfter: now) { event, payload in
      if let lane = payload.lane, isIncluded(lane) { dueEvents.append(event) }
    }
    return dueEvents.sorted().map(\.handle)
  }

  /// Requeues the given events after all others that are due now.
  mutating func requeueLast(_ dueEvents: [EventHandle]) {
    for handle in dueEvents { queue.rearm(handle, at: now) }
  }
}

// MARK: - Prefetching

/// Prefetches process state while earlier events run. In a large cluster, consecutive events go to different
/// processes, so steps would otherwise spend most of their time on cache misses.
extension Simulation {
  /// Whether the cluster is large enough to benefit from prefetching. In mesh benchmarks, prefetching starts to
  /// help at about 1,000 nodes.
  @inlinable
  var isLarge: Bool { processes.count >= 2_000 }

  /// Prefetches memory for the next three events. Each stage of the pipeline reads what the previous stage loaded:
  /// - three events ahead: the process
  /// - two events ahead: the program's data
  /// - one event ahead: the outgoing link
  @inlinable
  mutating func prefetch() {
    switch queue.peek(ahead: 2) {
    case .delivery(let delivery)?:
      links.links.prefetch(Int(delivery.link), bytes: 32)
      prefetch(process: Int(delivery.to))
    case .timer(let process, _)?, .work(let process)?: prefetch(process: Int(process))
    default: break
    }
    if case .delivery(let delivery)? = queue.peek(ahead: 1) {
      processes[Int(delivery.to)].program.prefetch(for: delivery.message)
    }
    if case .delivery(let delivery)? = queue.peek(ahead: 0) {
      let from = NodeID(UInt32(delivery.from))
      let to = NodeID(UInt32(delivery.to))
      if let next = processes[to.index].program.prefetchAgain(for: delivery.message, from: from) {
        links.prefetch(from: to, to: next)
      }
    }
  }

  @inlinable
  @inline(__always)
  func prefetch(process index: Int) {
    processes.prefetch(index, bytes: Process<P>.stepPrefetchBytes)
    clocks.prefetch(index)
    draws.prefetch(index)
    checker.prefetch(process: index)
  }
}
