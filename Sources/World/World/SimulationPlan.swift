import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Everything that determines a run. Two simulations with equal plans run identically.
@usableFromInline package struct SimulationPlan<P: Program>: Sendable {
  @usableFromInline package var seed: UInt64
  /// The program of each process before its first start, in order of endpoint.
  @usableFromInline package var programs: [P]
  package var interface = ProgramInterface(of: P.self)
  package var system: (any OperatingSystem<P.Message>)?
  /// nil if the cluster is ready, or nothing tells when it is.
  package var startUp: StartUp?
  /// The nodes that are not there until an action starts them.
  package var absent: [NodeID] = []
  /// Other programs for the same processes, from variant 1 on. Each variant has one for every process.
  @usableFromInline package var variants: [[P]] = []
  /// The number of nodes. Hosts with lower indices are nodes, the others are clients. Each host runs one process.
  @usableFromInline package var nodes: Int
  /// The number of processes at the end that are neither nodes nor clients.
  package var services = 0
  /// Whether another simulation begins and ends the faults.
  package var isCompanion = false
  @usableFromInline package var names: [String]
  @usableFromInline package var network: NetworkPlan
  /// The kinds of messages that the network never duplicates.
  @usableFromInline package var kindsWithoutCopies: [UInt8] = []
  /// By host.
  @usableFromInline package var disks: [DiskProfile]
  /// The files that each process has at the beginning. Processes beyond the end of this array have none.
  package var disksHold: [[(FileID, ContiguousArray<P.Record>)]] = []
  @usableFromInline package var diskBudget = DiskBudget.recoverable
  /// Whether no disk may lose durable data. It is needed if the membership, and so the majority, changes.
  package var sparesDisks = false
  @usableFromInline package var domains = FailureDomains()
  @usableFromInline package var healing = Healing.all
  /// By host.
  @usableFromInline package var clocks: [ClockProfile]
  /// The time from the beginning of the year 2000 to the date at which the run starts.
  package var clockStart = Nanoseconds.zero
  @usableFromInline package var resources = ResourceProfile()
  @usableFromInline package var faults: [PlannedFault]
  @usableFromInline package var choices: [NamedChoice] = []
  @usableFromInline package var workload: Boxed<Arrivals<P.Requests>>?
  /// How long a process stays down after it exits, runs out of memory or is restarted by an order.
  @usableFromInline package var restartAfter: Nanoseconds
  /// Whether events of the same moment happen in random order.
  @usableFromInline package var shufflesTies: Bool
  /// How the next event is chosen among those that the network and the processes allow.
  @usableFromInline package var schedule = SchedulePlan.earliest
  @usableFromInline package var duration: Nanoseconds
  @usableFromInline package var telemetry: TelemetryPlan
  /// Whether a run ends when the first invariant is violated.
  @usableFromInline package var stopsAtViolation = true
  package var eventRecording = EventRecording.nothing
  /// Whether digests are computed. A run without them proves nothing; this is for measuring their cost.
  @usableFromInline package var digests: Bool = true

  /// - Precondition: one name, disk and clock for each program, at least one node, `duration` above zero and
  ///   `restartAfter` not negative.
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
  /// A process's program before it starts. Variant 0 is the one with which it begins the run.
  @usableFromInline func program(of index: Int, variant: Int) -> P {
    variant == 0 ? programs[index] : variants[variant - 1][index]
  }
}

/// What a simulation knows about its program besides the steps. It follows from the program's type, except if one type
/// hosts different programs.
package struct ProgramInterface: Sendable {
  /// The names of the kinds of messages, by number. There are at most `StepLimits.kinds`.
  package var messageKinds: [String]
  package var tags: [Tag]
  package var layout: DiskLayout
  package var lengths: [Purpose]

  package init<P: Program>(of _: P.Type) {
    messageKinds = P.Message.kinds.map { "\($0)" }
    (tags, layout, lengths) = (P.tags, P.layout, P.lengths)
  }
}

/// What is recorded about a run in addition to its history. It never changes the run's digest.
@usableFromInline package struct TelemetryPlan: Hashable, Sendable {
  @usableFromInline package var spans: Bool
  /// The time between two samples of every metric; nil for no metrics.
  @usableFromInline package var sampling: Nanoseconds?
  package var settings = TelemetrySettings()
  /// Enters the IDs of spans, so that different scenarios with the same seed can be sent to one back end.
  package var identity: UInt64 = 0
  /// Whether the event log has the system calls of real processes.
  package var logsCalls = false
  /// If the crash points of real programs are listed: the number of partial states that each one gets.
  package var crashStates: Int?
  /// If what real programs do is listed for a search: the behaviors that it knows. Such functions are left out.
  package var knownBehaviors: Set<UInt64>?
  /// Whether the packets between real programs are kept.
  package var capturesPackets = false

  @usableFromInline package static let off = TelemetryPlan(spans: false, sampling: nil)

  @usableFromInline package init(spans: Bool, sampling: Nanoseconds?) {
    self.spans = spans
    self.sampling = sampling
  }
}

/// The requests that the processes receive, and when.
@usableFromInline package struct Arrivals<Source: RequestSource>: Sendable {
  @usableFromInline package enum Pacing: Hashable, Sendable {
    /// A Poisson process in thousandths of a request per second. Each request goes to a random live target.
    case rate(milliPerSecond: UInt64)
    /// Each target has `inFlight` requests in flight, and waits for this time after each outcome.
    case think(Nanoseconds, inFlight: Int)
    /// This number of requests in total, each at a random moment and to a random live target.
    case scattered(count: UInt64)
  }

  @usableFromInline package var source: Source
  @usableFromInline package var pacing: Pacing
  /// Requests arrive within start..<stop.
  @usableFromInline package var start: Instant
  @usableFromInline package var stop: Instant
  /// The indices of the processes that receive requests.
  @usableFromInline package var targets: Range<Int>
  /// The ascending numbers of the requests that are made; nil for all. Leaving some out changes no others.
  @usableFromInline package var only: [UInt64]?
  /// When the requests with the numbers from `RequestID.firstFinal` on arrive.
  package var finalReads: [Instant] = []
  /// Makes a `rate` vary; nil if it is constant.
  @usableFromInline package var curve: RateCurve?

  @inlinable
  package func makes(_ number: UInt64) -> Bool {
    guard let only else { return true }
    let place = only.indices.partitioningIndex { only[$0] >= number }
    return place < only.count && only[place] == number
  }

  /// Whether any request from `number` on may still be made.
  @inlinable
  package func goesOn(from number: UInt64) -> Bool { only.map { ($0.last ?? 0) >= number && !$0.isEmpty } ?? true }

  /// - Precondition: `start < stop`, at least one target, a rate above zero.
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

/// The order of events. Messages and processes may be late, but never early.
@usableFromInline package enum SchedulePlan: Hashable, Sendable {
  /// Every event happens at its time.
  case earliest
  /// Among the events within `window` of the oldest pending one, the one with the highest random priority comes next.
  /// `depth` − 1 times in a run, the link or process that would be next gets the lowest priority.
  case priorities(depth: Int, window: Nanoseconds, of: PriorityHolder)
  /// Every event happens at its time, except for at most `bound` delays of the given duration.
  case delays(bound: Int, by: Nanoseconds)

  @usableFromInline package enum PriorityHolder: String, Sendable, CaseIterable {
    /// Each link, and each process for its own events.
    case links
    /// Each process, together with all links to it.
    case processes
  }

  func scheduler(shufflesTies: Bool, over duration: Nanoseconds, _ choices: Choices) -> Scheduler {
    switch self {
    case .earliest: shufflesTies ? .seededTies(choices) : .earliest
    case .priorities(let depth, let window, let holder):
      .priorities(
        PriorityScheduling(
          depth: depth, window: window, byProcess: holder == .processes, over: duration, choices))
    case .delays(let bound, let time):
      .delays(DelayScheduling(bound: bound, by: time, shufflesTies: shufflesTies, over: duration, choices))
    }
  }
}
