import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A sidecar simulation that shares the main simulation's hosts and clock, and decides whether each of the main
/// simulation's messages is delivered.
///
/// The companion runs one process alongside each program process, and may add companion-only hosts. The two
/// simulations share only faults and `identity` effects, so a companion works with any program and uses none of the program's timers,
/// files or message kinds.
package protocol Companion: Sendable {
  associatedtype Member: Program
  associatedtype Watcher: Checker where Watcher.Watched == Member

  var simulation: Simulation<Member, Watcher> { get set }
  /// Runs the companion simulation until `time`. Implement this by calling `simulation.run` in the companion's own
  /// module, so that the compiler can specialize the generic call.
  mutating func run(until time: Instant)
  /// Decides whether a message that arrives now is delivered to the program.
  ///
  /// - Parameters:
  ///   - link: a small integer that identifies the sender-receiver pair.
  ///   - wall: the receiver's wall clock.
  ///   - isChanged: set if `simulation` may have a new event, or a violation was found.
  mutating func admission(from: Int, to: Int, link: Int, wall: Instant, at now: Instant, isChanged: inout Bool)
    -> Admission
  /// Handles a request of the program on `host`, and returns the response, if any.
  mutating func handle(
    _ request: IdentityRequest, of host: Int, _ context: TraceContext?, wall: Instant, at now: Instant
  )
    -> IdentityStatus?
  /// Returns what the event trace shows about a host in addition to the program's state.
  func details(of host: Int) -> [(name: StaticText, value: Detail)]
  /// Called when a fault begins or ends.
  mutating func faultsChanged(at time: Instant)
  var violations: [Violation] { get }
  /// Updates `recording` with the fault effects that were observed only in the companion simulation.
  func complete(_ recording: inout Recording)
}

package enum Admission: Equatable {
  case refused
  case accepted
  /// Accepts the message and caches the decision for the link until the receiver's wall clock reaches the given
  /// time. The cache is cleared earlier if a companion process changes status or the set of active faults changes.
  case acceptedUntil(Instant)
}

/// A cache of the links whose messages are accepted without consulting the companion. It is read for every message,
/// so it must stay small.
@usableFromInline struct AdmittedLinks: Sendable {
  @usableFromInline var bits: ContiguousArray<UInt64> = []
  @usableFromInline var until = Instant.never
  /// The value of the companion's `statusChanges` counter when the cache was last cleared.
  fileprivate var statusChanges: UInt64 = 0

  @inlinable
  func contains(_ link: Int, at now: Instant) -> Bool {
    now < until && link >> 6 < bits.count && bits[link >> 6] &>> link & 1 == 1
  }

  fileprivate mutating func insert(_ link: Int, until end: Instant, at now: Instant) {
    if now >= until { removeAll() }
    if bits.count <= link >> 6 { bits += repeatElement(0, count: link >> 6 + 1 - bits.count) }
    bits[link >> 6] |= 1 &<< link
    until = min(until, end)
  }

  fileprivate mutating func removeAll() {
    bits.removeAll(keepingCapacity: true)
    until = .never
  }
}

/// Holds a simulation's companion, if it has one, and caches what the event loop needs to know about it.
@usableFromInline struct CompanionSlot: Sendable {
  fileprivate var companion: (any Companion)?
  /// Whether there is a companion, and whether it has reported a violation. Both flags are cached to avoid copying
  /// `companion` on every event.
  @usableFromInline var isAttached = false, isViolated = false
  @usableFromInline var admitted = AdmittedLinks()
  /// The pending event at which the companion will next be advanced; nil if none is scheduled.
  fileprivate var event: EventHandle?

  fileprivate mutating func attach(_ companion: some Companion) {
    self.companion = companion
    isAttached = true
  }

  /// Advances the companion to `now`, then applies a change to its faults.
  fileprivate mutating func changeFaults(at now: Instant, _ change: (inout any Companion) -> Void) {
    companion!.run(until: now)
    change(&companion!)
    companion!.faultsChanged(at: now)
    admitted.removeAll()
  }

  /// Updates the caches after the companion has changed. Returns the time of its next event, and its new log entries.
  fileprivate mutating func refresh() -> (nextEvent: Instant?, log: [LogEntry]) {
    let (next, changes, entries) = companion!.takeProgress()
    isViolated = !companion!.violations.isEmpty
    if exchange(&admitted.statusChanges, with: changes) != changes { admitted.removeAll() }
    return (next, entries)
  }
}

/// Which processes of a host a fault affects.
package enum FaultScope: Sendable {
  case program, companion, both
}

extension Simulation {
  package var companion: (any Companion)? { companionSlot.companion }

  /// Attaches a companion simulation.
  ///
  /// - Precondition: neither simulation has run, and the companion's plan has the same faults and sets
  ///   `isCompanion`.
  package mutating func attach(_ companion: some Companion) {
    precondition(events == 0 && companion.simulation.plan.isCompanion)
    companionSlot.attach(companion)
    scheduleCompanion()
  }

  /// Returns the violations of the program and its companion in chronological order.
  ///
  /// - Parameter own: the program's violations.
  package func violations(besides own: [Violation]) -> [Violation] {
    companion.map { (own + $0.violations).sorted { $0.at < $1.at } } ?? own
  }

  /// The number of hosts, including hosts that run only the companion simulation.
  var hostCount: Int { companion?.hostCount ?? processes.count }

  @usableFromInline mutating func runCompanion() {
    companionSlot.companion!.run(until: now)
    scheduleCompanion()
  }

  /// Advances the companion to the current time, then applies a change to its faults.
  mutating func changeCompanion(_ change: (inout any Companion) -> Void) {
    guard companionSlot.isAttached else { return }
    companionSlot.changeFaults(at: now, change)
    scheduleCompanion()
  }

  @usableFromInline mutating func companionAdmits(from: Int32, to: Int, link: Int) -> Bool {
    let wall = clocks[to].wall(clocks[to].reading(at: now))
    var isChanged = false
    let admission = companionSlot.companion!.admission(
      from: Int(from), to: to, link: link, wall: wall, at: now, isChanged: &isChanged)
    if isChanged { scheduleCompanion() }
    // Even with maximum drift and slew, a wall clock runs at less than three times the true rate.
    if case .acceptedUntil(let end) = admission {
      companionSlot.admitted.insert(link, until: now + (end - wall) / 3, at: now)
    }
    return admission != .refused
  }

  @usableFromInline mutating func askCompanion(_ request: IdentityRequest, under span: SpanKey?, for index: Int) {
    foldEffect(index, 15, UInt64(request.rawValue))
    let context = span.flatMap { telemetry.context(of: $0, in: index) }
    let wall = clocks[index].wall(clocks[index].reading(at: now))
    if let status = companionSlot.companion!.handle(request, of: index, context, wall: wall, at: now) {
      schedule(.admin(status), for: index, at: now)
    }
    scheduleCompanion()
  }

  private mutating func scheduleCompanion() {
    let (next, entries) = companionSlot.refresh()
    for entry in entries { log(entry.kind, entry.process, "identity: " + entry.text) }
    guard let next else { return }
    if let handle = companionSlot.event, queue.rearm(handle, at: next) != nil { return }
    companionSlot.event = queue.push(.companion, at: next)
  }

  // MARK: API for companions

  package var activeFaults: [ActiveFault] { faults.active }

  /// Returns the epoch that a process reports in its `Status`, or nil while the process is down.
  @inlinable
  package mutating func epoch(of index: Int) -> UInt64? {
    processes[index].state == .down ? nil : processes[index].status.epoch
  }

  package mutating func sendCommand(
    _ command: any AdministratorCommand, to index: Int, _ context: TraceContext? = nil, at time: Instant
  ) {
    schedule(.admin(command), for: index, context, at: time)
  }
}

extension Companion {
  var hostCount: Int { simulation.processes.count }
  var digest: Digest { simulation.digest }

  fileprivate mutating func takeProgress() -> CompanionProgress { simulation.takeProgress() }

  mutating func begin(_ waiting: FaultTracker.Waiting, _ found: ResolvedFault) {
    simulation.begin(waiting, found)
  }

  mutating func endFault(_ number: UInt32) {
    simulation.endFault(number)
  }

  /// Heals the hosts whose entry in `core` is true, and all hosts that exist only in the companion simulation.
  mutating func heal(_ core: ContiguousArray<Bool>) {
    simulation.heal(core + repeatElement(true, count: hostCount - core.count))
  }

  /// Merges the companion's hosts, fault effects and telemetry into `recording`.
  func add(to recording: inout Recording, at now: Instant) {
    var ended = simulation
    ended.advanceClock(to: now)
    let own = ended.recording()
    let shared = recording.processes.count
    recording.processes = own.processes
    recording.clockDrifts = own.clockDrifts
    for (position, fault) in own.faults.enumerated() {
      recording.faults[position].effects = zip(recording.faults[position].effects, fault.effects).map(+)
    }
    recording.traces.append(own.traces)
    // On shared hosts, generic process metrics are skipped, because their labels would collide with the program's.
    recording.metrics.series += own.metrics.series.filter {
      $0.metric.isIdentityMetric || $0.process ?? 0 >= shared
    }
    complete(&recording)
  }

  /// Adds the companion's state to each of `processes`, appends the companion-only hosts, and returns the result.
  func inspect(besides processes: [Inspection.Process], at now: Instant) -> [Inspection.Process] {
    var present = simulation
    var processes = processes
    present.advanceClock(to: now)
    for index in processes.indices {
      processes[index].details += present.program(index).details.map { ($0.name.description, $0.value.description) }
    }
    return processes + present.inspection().processes.dropFirst(processes.count)
  }
}

private typealias CompanionProgress = (nextEvent: Instant?, statusChanges: UInt64, log: [LogEntry])

extension Simulation {
  /// Advances a companion's clock, which otherwise moves only when the companion handles an event.
  fileprivate mutating func advanceClock(to time: Instant) {
    if telemetry.nextSample <= time { sample(upTo: time) }
    now = time
  }

  fileprivate mutating func takeProgress() -> CompanionProgress {
    (queue.nextTime, statusChanges, recorder.isOn ? takeLog() : [])
  }
}
