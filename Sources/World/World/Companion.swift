import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A second simulation on the same hosts and the same clock, which decides whether the messages of the first are accepted.
///
/// It has one process beside each process of the program, followed by hosts of its own. The two share faults and nothing else, so
/// that a companion works with any program, and uses none of its timers, files and kinds of messages.
package protocol Companion: Sendable {
  associatedtype Member: Program
  associatedtype Watcher: Checker where Watcher.Watched == Member

  var simulation: Simulation<Member, Watcher> { get set }
  /// Calls `simulation.run`, which the companion's own module specializes.
  mutating func run(until time: Instant)
  /// Whether a message that arrives now is given to the program.
  ///
  /// - Parameters:
  ///   - link: a small number that stands for the pair of sender and receiver.
  ///   - wall: the receiver's wall clock.
  ///   - isChanged: set if `simulation` may have a new event, or a violation was found.
  mutating func admission(from: Int, to: Int, link: Int, wall: Instant, at now: Instant, isChanged: inout Bool)
    -> Admission
  /// A fault has begun or ended.
  mutating func faultsChanged(at time: Instant)
  var violations: [Violation] { get }
  /// Adds the effects of faults that only the companion has seen.
  func complete(_ recording: inout Recording)
}

package enum Admission: Equatable {
  case refused
  case accepted
  /// The companion need not see further messages on the link until the receiver's wall clock shows this time, the status of one
  /// of the companion's processes changes, or a fault begins or ends.
  case acceptedUntil(Instant)
}

/// The links whose messages are accepted without asking the companion. This is read for each message, so it has to be small.
@usableFromInline struct AdmittedLinks: Sendable {
  @usableFromInline var bits: ContiguousArray<UInt64> = []
  @usableFromInline var until = Instant.never
  /// The companion's `statusChanges` when the set was empty.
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

/// Which processes of a host a fault affects.
package enum FaultScope: Sendable {
  case program, companion, both
}

extension Simulation {
  /// - Precondition: neither simulation has run. The companion's plan has the same faults, and `isCompanion`.
  package mutating func attach(_ companion: some Companion) {
    precondition(events == 0 && companion.simulation.plan.isCompanion)
    self.companion = companion
    hasCompanion = true
    scheduleCompanion()
  }

  /// The violations of the program and of its companion, in the order of time.
  ///
  /// - Parameter own: those of the program.
  package func violations(besides own: [Violation]) -> [Violation] {
    companion.map { (own + $0.violations).sorted { $0.at < $1.at } } ?? own
  }

  /// The number of hosts, including those of the companion.
  var hostCount: Int { companion?.hostCount ?? processes.count }

  @usableFromInline mutating func runCompanion() {
    companion!.run(until: now)
    scheduleCompanion()
  }

  /// Brings the companion to the present, and changes its faults.
  mutating func changeCompanion(_ change: (inout any Companion) -> Void) {
    guard hasCompanion else { return }
    companion!.run(until: now)
    change(&companion!)
    companion!.faultsChanged(at: now)
    admitted.removeAll()
    scheduleCompanion()
  }

  @usableFromInline mutating func companionAdmits(from: Int32, to: Int, link: Int) -> Bool {
    let wall = clocks[to].wall(clocks[to].reading(at: now))
    var isChanged = false
    let admission = companion!.admission(
      from: Int(from), to: to, link: link, wall: wall, at: now, isChanged: &isChanged)
    if isChanged { scheduleCompanion() }
    // With the greatest drift and slew, a wall clock is less than three times as fast as it should be.
    if case .acceptedUntil(let end) = admission { admitted.insert(link, until: now + (end - wall) / 3, at: now) }
    return admission != .refused
  }

  private mutating func scheduleCompanion() {
    let (next, changes, entries) = companion!.takeProgress()
    companionIsViolated = !companion!.violations.isEmpty
    if exchange(&admitted.statusChanges, with: changes) != changes { admitted.removeAll() }
    for entry in entries { log(entry.kind, entry.process, "identity: " + entry.text) }
    guard let next else { return }
    if let handle = companionEvent, queue.rearm(handle, at: next) != nil { return }
    companionEvent = queue.push(.companion, at: next)
  }

  // MARK: For the companion itself

  package var activeFaults: [ActiveFault] { faults.active }

  /// The epoch of a process's status; nil while the process is down.
  @inlinable
  package mutating func epoch(of index: Int) -> UInt64? {
    processes[index].state == .down ? nil : processes[index].status.epoch
  }

  package mutating func tell(_ command: any AdministratorCommand, to index: Int, at time: Instant) {
    schedule(.admin(command), for: index, at: time)
  }
}

extension Companion {
  var hostCount: Int { simulation.processes.count }
  var digest: Digest { simulation.digest }

  fileprivate mutating func takeProgress() -> CompanionProgress { simulation.takeProgress() }

  mutating func reseed(_ seed: UInt64) { simulation.reseed(seed) }

  mutating func begin(_ waiting: FaultTracker.Waiting, _ found: ResolvedFault) {
    simulation.begin(waiting, found)
  }

  mutating func endFault(_ number: UInt32) {
    simulation.endFault(number)
  }

  /// The companion's own hosts always belong to the core.
  mutating func heal(_ core: ContiguousArray<Bool>) {
    simulation.heal(core + repeatElement(true, count: hostCount - core.count))
  }

  /// Adds the companion's hosts, the effects of faults on it, and its telemetry.
  func add(to recording: inout Recording, at now: Instant) {
    var ended = simulation
    ended.advanceClock(to: now)
    let own = ended.recording()
    let shared = recording.processes.count
    (recording.processes, recording.clockDrifts) = (own.processes, own.clockDrifts)
    for (place, fault) in own.faults.enumerated() {
      recording.faults[place].effects = zip(recording.faults[place].effects, fault.effects).map(+)
    }
    recording.traces.append(own.traces)
    // On a shared host, what every process reports would have the labels of the program's series.
    recording.metrics.series += own.metrics.series.filter { $0.metric.isAboutIdentity || $0.process ?? 0 >= shared }
    complete(&recording)
  }

  /// Adds the companion's details to those of the program's processes, and its own hosts to the list.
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
  /// A companion's clock stands still between its events.
  fileprivate mutating func advanceClock(to time: Instant) {
    if nextSample <= time { sample(upTo: time) }
    now = time
  }

  fileprivate mutating func takeProgress() -> CompanionProgress {
    (queue.nextTime, statusChanges, recorder.isOn ? takeLog() : [])
  }
}
