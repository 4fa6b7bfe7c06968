import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Everything that determines a run. Two simulations with equal plans run identically.
@usableFromInline package struct SimulationPlan<P: Program>: Sendable {
  @usableFromInline package var seed: UInt64
  /// The initial program state of each process, in endpoint order.
  @usableFromInline package var programs: [P]
  package var interface = ProgramInterface(of: P.self)
  package var system: (any OperatingSystem<P.Message>)?
  /// The pending startup phase; nil once the cluster is ready, or if there is no readiness check.
  package var startUp: StartUp?
  /// The nodes that stay out of the cluster until an operator action starts them.
  package var absent: [NodeID] = []
  /// The programs of each variant. `variants[v - 1][p]` is the program that process `p` runs under variant `v`.
  @usableFromInline package var variants: [[P]] = []
  /// The number of cluster nodes. The first `nodes` hosts are nodes; clients and services follow. Each host runs
  /// one process.
  @usableFromInline package var nodes: Int
  /// The number of auxiliary service processes, which follow the nodes and clients in `programs`.
  package var services = 0
  /// Whether this is a companion simulation, whose faults are driven by the main simulation.
  package var isCompanion = false
  @usableFromInline package var names: [String]
  @usableFromInline package var network: NetworkPlan
  /// The message kinds that the network never duplicates.
  @usableFromInline package var neverDuplicatedKinds: [UInt8] = []
  /// The disk profile of each host.
  @usableFromInline package var disks: [DiskProfile]
  /// The initial files of each process. Processes beyond the end of the array start with an empty disk.
  package var initialFiles: [[(FileID, ContiguousArray<P.Record>)]] = []
  @usableFromInline package var diskBudget = DiskBudget.recoverable
  /// Whether all disks are exempt from losing durable data. This is required if cluster membership can change,
  /// because `DiskBudget` assumes a fixed majority.
  package var sparesDisks = false
  /// The number of nodes that store the data, if a self-healing group moves between nodes but keeps its size. The disk
  /// budget then allows damage to a minority of this number, even with `sparesDisks`.
  package var groupSize: Int?
  package var recordsFaultTimeline = false
  @usableFromInline package var domains = FailureDomains()
  @usableFromInline package var healing = Healing.all
  /// The time at which faults with an open start end. See `PlannedFault.hasOpenStart`.
  package var healAt = Instant.never
  /// The clock profile of each host.
  @usableFromInline package var clocks: [ClockProfile]
  /// The run's start date, as an offset from 2000-01-01T00:00:00Z.
  package var clockStart = Nanoseconds.zero
  @usableFromInline package var resources = ResourceProfile()
  @usableFromInline package var faults: [PlannedFault]
  @usableFromInline package var choices: [NamedChoice] = []
  @usableFromInline package var workload: Boxed<Arrivals<P.Requests>>?
  /// The delay before a process restarts after it exits, runs out of memory or receives a restart request.
  @usableFromInline package var restartAfter: Nanoseconds
  /// Whether simultaneous events run in random order.
  @usableFromInline package var shufflesTies: Bool
  /// The scheduling strategy, which decides the order in which pending events run.
  @usableFromInline package var schedule = SchedulePlan.earliest
  @usableFromInline package var duration: Nanoseconds
  @usableFromInline package var telemetry: TelemetryPlan
  /// Whether a run ends when the first invariant is violated.
  @usableFromInline package var stopsAtViolation = true
  package var eventRecording = EventRecording.nothing
  /// Whether digests are computed. Disable them only to measure their cost, because determinism cannot be verified
  /// without them.
  @usableFromInline package var digests: Bool = true

  /// Creates a simulation plan.
  ///
  /// - Precondition: each program has one name, one disk and one clock, and there is at least one node. `duration`
  ///   must be positive, and `restartAfter` must not be negative.
  @usableFromInline package init(
    seed: UInt64, programs: [P], nodes: Int, names: [String], network: NetworkPlan = NetworkPlan(),
    disks: [DiskProfile]? = nil, clocks: [ClockProfile]? = nil, faults: [PlannedFault] = [],
    workload: Arrivals<P.Requests>? = nil,
    restartAfter: Nanoseconds = .seconds(1), shufflesTies: Bool = false, duration: Nanoseconds,
    telemetry: TelemetryPlan = .off
  ) {
    precondition(nodes >= 1 && nodes <= programs.count && names.count == programs.count)
    precondition(disks.map { $0.count == programs.count } ?? true)
    precondition(duration > .zero && restartAfter >= .zero)
    self.seed = seed
    self.programs = programs
    self.nodes = nodes
    self.names = names
    self.network = network
    self.disks = disks ?? Array(repeating: .standard, count: programs.count)
    self.clocks = clocks ?? Array(repeating: .exact, count: programs.count)
    precondition(self.clocks.count == programs.count)
    self.faults = faults
    self.workload = workload.map(Boxed.init)
    self.restartAfter = restartAfter
    self.shufflesTies = shufflesTies
    self.duration = duration
    self.telemetry = telemetry
  }
}

extension SimulationPlan {
  /// Returns a process's initial program state for a variant. Every process begins the run with variant 0.
  @usableFromInline func program(of index: Int, variant: Int) -> P {
    variant == 0 ? programs[index] : variants[variant - 1][index]
  }
}

/// A program's static metadata. It is derived from the program's type, unless one type hosts several different
/// programs.
package struct ProgramInterface: Sendable {
  /// The names of the message kinds, indexed by kind; at most `StepLimits.kinds`.
  package var messageKinds: [String]
  package var tags: [Tag]
  package var layout: DiskLayout
  package var lengths: [Purpose]

  package init<P: Program>(of _: P.Type) {
    messageKinds = P.Message.kinds.map { "\($0)" }
    tags = P.tags
    layout = P.layout
    lengths = P.lengths
  }
}

/// Specifies what a run records in addition to its history. These settings never affect the digest.
@usableFromInline package struct TelemetryPlan: Hashable, Sendable {
  @usableFromInline package var spans: Bool
  /// The metrics sampling interval; nil disables metrics.
  @usableFromInline package var sampling: Nanoseconds?
  package var settings = TelemetrySettings()
  /// A salt for span IDs, so that different scenarios with the same seed can be exported to one backend.
  package var identity: UInt64 = 0
  /// Whether the event log includes the system calls of real processes.
  package var logsCalls = false
  /// The number of partially persisted disk states to enumerate at each crash point of a real program; nil disables
  /// crash point enumeration.
  package var crashStates: Int?
  /// The hashes of the behaviors that a search has already seen in real programs. Functions in this set are already
  /// covered, so the run does not report them again. If nil, the run collects no behaviors.
  package var knownBehaviors: Set<UInt64>?
  /// Whether packets between real programs are captured.
  package var capturesPackets = false

  @usableFromInline package static let off = TelemetryPlan(spans: false, sampling: nil)

  @usableFromInline package init(spans: Bool, sampling: Nanoseconds?) {
    self.spans = spans
    self.sampling = sampling
  }
}

/// The request source and arrival schedule of a workload.
@usableFromInline package struct Arrivals<Source: RequestSource>: Sendable {
  @usableFromInline package enum Pacing: Hashable, Sendable {
    /// Requests arrive as a Poisson process, at a rate given in thousandths of a request per second. Each request
    /// goes to a random live target.
    case rate(milliPerSecond: UInt64)
    /// A closed loop: each target keeps `inFlight` requests outstanding and waits for the think time after each
    /// outcome.
    case think(Nanoseconds, inFlight: Int)
    /// A fixed number of requests, each sent at a random time to a random live target.
    case scattered(count: UInt64)
  }

  @usableFromInline package var source: Source
  @usableFromInline package var pacing: Pacing
  /// The pacing of the scenario, once `pacing` has been throttled.
  var plannedPacing: Pacing?
  /// The time at which client requests begin to arrive. They arrive during `start..<stop`.
  @usableFromInline package var start: Instant
  @usableFromInline package var stop: Instant
  /// The `stop` of a workload without an end. Unlike `never`, it can be delayed.
  package static var openEnd: Instant { Instant(nanoseconds: .max / 2) }
  /// The indices of the processes that receive requests.
  @usableFromInline package var targets: Range<Int>
  /// The sequence numbers of the requests to issue, in ascending order, or nil to issue all requests. Omitting a
  /// request does not change the other requests.
  @usableFromInline package var only: [UInt64]?
  /// The arrival times of the reads issued at the end of the run. Their IDs start at `RequestID.firstFinal`.
  package var finalReads: [Instant] = []
  /// A time-varying multiplier for `rate` pacing; nil for a constant rate.
  @usableFromInline package var curve: RateCurve?
  /// The exact arrival times, in ascending order. If not empty, they replace the Poisson process of `rate` pacing.
  @usableFromInline package var recordedTimes: [Instant] = []
  /// How long the clients of a stopped target lose their requests before they reconnect to a live one.
  @usableFromInline package var reconnectTime = Nanoseconds.zero

  @inlinable
  package func makes(_ number: UInt64) -> Bool {
    guard let only else { return true }
    let position = only.indices.partitioningIndex { only[$0] >= number }
    return position < only.count && only[position] == number
  }

  /// Whether any request numbered `number` or higher may still be issued.
  @inlinable
  package func shouldContinue(from number: UInt64) -> Bool {
    only.map { ($0.last ?? 0) >= number && !$0.isEmpty } ?? true
  }

  /// Creates an arrival schedule. Requires `start < stop`, at least one target, and a positive rate.
  @usableFromInline package init(source: Source, pacing: Pacing, start: Instant, stop: Instant, targets: Range<Int>)
  {
    precondition(start < stop && !targets.isEmpty)
    if case .rate(let rate) = pacing { precondition(rate > 0) }
    self.source = source
    self.pacing = pacing
    self.start = start
    self.stop = stop
    self.targets = targets
  }
}

/// The event scheduling strategy. Events may be delayed, but never run early.
@usableFromInline package enum SchedulePlan: Hashable, Sendable {
  /// Every event runs at its scheduled time.
  case earliest
  /// Runs the event with the highest random priority among the events within `window` of the oldest pending event.
  /// At `depth` − 1 random points in the run, the link or process that would run next is demoted to a low priority.
  case priorities(depth: Int, window: Nanoseconds)

  func scheduler(shufflesTies: Bool, over duration: Nanoseconds, _ choices: Choices) -> Scheduler {
    switch self {
    case .earliest: shufflesTies ? .seededTies(choices) : .earliest
    case .priorities(let depth, let window):
      .priorities(PriorityScheduling(depth: depth, window: window, over: duration, choices))
    }
  }
}
