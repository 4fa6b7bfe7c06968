import FaultlineHistories
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRPC
import FaultlineStorage
import FaultlineTelemetry
import FaultlineWorkloads
import FaultlineWorld

/// A validated scenario: everything that determines a run, with all defaults filled in. Only the reader in
/// `ScenarioLanguage` creates scenarios, so code that receives one does not have to validate it again.
package struct Scenario: Hashable, Sendable {
  package var name: String
  package var description: String
  package var seed: UInt64
  package var duration: Nanoseconds
  /// When faults without a duration of their own end. With `Heals.core`, a majority is healed at this time.
  package var healAt: Instant
  package var heals: Heals
  package var ties: Ties
  package var schedule: Schedule
  package var cluster: Cluster
  package var network: NetworkPlan
  package var disks: PerHost<DiskProfile>
  package var diskBudget: DiskBudget
  /// The rules for the files of real programs.
  package var fileSystem = FileSystemRules.ext4
  package var clocks: PerHost<ClockProfile>
  /// The time from the beginning of the year 2000 to the date at which the run starts.
  package var clockStart = Nanoseconds.zero
  package var resources = ResourceProfile()
  package var telemetry = TelemetrySettings()
  /// What authenticates the messages; nil if all are accepted.
  package var identity: CompanionChoice?
  package var workload: WorkloadPlan?
  package var faults: [PlannedFault]
  /// Random choices whose results the scenario fixes.
  package var choices: [NamedChoice] = []
  package var onViolation = OnViolation.stop
  package var expectations: [Expectation]
  /// The seeds and settings of a sweep. A single run ignores them.
  package var sweep: SweepPlan?
  /// nil if a hunt may do what it usually does.
  package var hunt: HuntPlan?
  package var settle = SettlePlan()
  /// If not nil, power losses lose only the files and changes with these subjects. A diagnosis sets it to test a cause; it has no key.
  package var allowedLosses: Set<String>?

  /// The defaults, before any key is read.
  package init(program: ProgramChoice) {
    name = ""
    description = ""
    seed = 1
    duration = .zero
    healAt = .zero
    heals = .all
    ties = .sequence
    schedule = .plan(.earliest)
    cluster = Cluster(program: program)
    network = NetworkPlan()
    disks = PerHost(base: .standard)
    diskBudget = .recoverable
    clocks = PerHost(base: .exact)
    faults = []
    expectations = []
  }

  /// Which nodes heal after faults.
  package enum Heals: String, Sendable, CaseIterable {
    /// All nodes: every fault ends at its planned time.
    case all
    /// At least a majority heals at `healAt`. The other nodes stay in their failed state.
    case core
  }

  /// What a run does after an invariant is violated.
  package enum OnViolation: String, Sendable, CaseIterable {
    /// It stops. The end of the run is then close to the cause, and shrinking is fast.
    case stop
    /// It continues, so that clients see the consequences and all expectations are checked.
    case `continue`
  }

  /// The order of events that are due at the same instant.
  package enum Ties: String, Sendable, CaseIterable {
    /// The order in which they were scheduled.
    case sequence
    /// A random order that depends on the seed.
    case seeded
  }

  /// The order of events that are due at different instants.
  package enum Schedule: Hashable, Sendable {
    case plan(SchedulePlan)
    /// Each seed chooses a schedule at random.
    case mixed
  }

  package struct Cluster: Hashable, Sendable {
    /// The names of the nodes; host number i is `nodes[i]`. Clients follow as `c1`, `c2`, ….
    package var nodes: [String]
    package var program: ProgramChoice
    /// How long a process stays down after it exited.
    package var restartAfter: Nanoseconds
    package var zones: [HostGroup] = []
    package var racks: [HostGroup] = []

    package init(program: ProgramChoice) {
      nodes = []
      self.program = program
      restartAfter = .seconds(1)
    }
  }

  /// The scenario with the times of a run in which the cluster has taken this long to become ready.
  package func delayed(by delay: Nanoseconds) -> Scenario {
    guard delay > .zero else { return self }
    var scenario = self
    scenario.duration = duration + delay
    scenario.healAt = healAt + delay
    scenario.faults = faults.map { $0.delayed(by: delay) }
    guard let workload else { return scenario }
    scenario.workload?.start = workload.start + delay
    scenario.workload?.stop = workload.stop + delay
    scenario.workload?.finalReads = workload.finalReads.map { $0 + delay }
    return scenario
  }

  /// The time in which operations are invoked; nil if there are none.
  package var operationWindow: Range<Instant>? {
    if let workload { return workload.start..<workload.stop }
    return cluster.program.settings.requestWindow(in: duration)
  }

  /// A profile for all hosts, with exceptions for some.
  package struct PerHost<Profile: Hashable & Sendable>: Hashable, Sendable {
    package var base: Profile
    /// Other profiles for some hosts. Later exceptions take precedence.
    package var exceptions: [Exception] = []

    package init(base: Profile, exceptions: [Exception] = []) {
      self.base = base
      self.exceptions = exceptions
    }

    package struct Exception: Hashable, Sendable {
      package var hosts: [NodeID]
      package var profile: Profile

      package init(hosts: [NodeID], profile: Profile) {
        self.hosts = hosts
        self.profile = profile
      }
    }

    /// Returns the profiles of the hosts from 0 to `count`, exclusive.
    package func profiles(_ count: Int) -> [Profile] {
      var profiles = Array(repeating: base, count: count)
      for exception in exceptions {
        for host in exception.hosts where host.index < count { profiles[host.index] = exception.profile }
      }
      return profiles
    }
  }

  package struct WorkloadPlan: Hashable, Sendable {
    /// What clients do.
    package var operations: AnyWorkload
    package var clients = 1
    package var pacing = Pacing.rate(milliPerSecond: 0)
    /// The time after which a client considers the outcome of an operation unknown.
    package var timeout = Nanoseconds.seconds(1)
    /// Operations are invoked within `start..<stop`.
    package var start = Instant.zero
    package var stop: Instant
    /// When simulated clients begin to read everything; nil if they do not, and for real programs.
    package var finalReads: Instant?
    package var usualFinalReads = FinalReads.never
    /// Whether the run proves too little without them.
    package var needsFinalReads: Bool { usualFinalReads == .always }
    package var hasFinalReads: Bool { finalReads != nil || usualFinalReads == .afterSettling }
    /// The time over which the final reads are spread; nil if one begins every 10 ms.
    package var readingTime: Nanoseconds?
    /// The numbers of the operations that are invoked, in ascending order; nil for all.
    package var only: [UInt64]?

    // Only some clients have the following.

    /// The shares of the read modes in thousandths of a percent, in the order of `ReadMode`.
    package var reads = ReadMode.readIndex.alone
    /// The size of each written value in bytes.
    package var valueSize = 8
    /// Whether clients write within sessions.
    package var usesSessions = true
    /// How clients retry an operation until its timeout.
    package var calls: CallPolicy

    package init(_ workload: any Workload, calls: CallPolicy, stop: Instant) {
      operations = AnyWorkload(workload)
      self.calls = calls
      self.stop = stop
    }

    package var isGenerated: Bool { operations.base.isGenerated }

    /// Lets the final reads of a workload that needs them take half of the time that is left.
    package mutating func spreadFinalReads(until end: Instant) {
      readingTime = needsFinalReads ? finalReads.map { (end - $0) / 2 } : nil
    }
  }

  /// The default limit for the linearizability check, in search steps.
  package static let standardSearch = 50_000_000

  package enum Pacing: Hashable, Sendable {
    /// A Poisson process over all clients, with its rate in thousandths of an operation per second.
    case rate(milliPerSecond: UInt64)
    /// Each client has `inFlight` operations in flight. After each outcome it waits for the given time before the next
    /// operation.
    case think(Nanoseconds, inFlight: Int)
  }

  package enum Expectation: Hashable, Sendable {
    /// The checkers find no violated invariant of the program.
    case safety
    /// The clients' operations are linearizable. The check gives up after `budget` search steps.
    case linearizable(budget: Int)
    /// Session guarantees: a client reads its own writes, never reads an older state than before, and its writes take
    /// effect in order.
    case readYourWrites, monotonicReads, monotonicWrites
    /// Each read returns the value that results from applying the log up to the index of the read.
    case committedReads
    /// The clients' transactions satisfy a model, or do not have an anomaly.
    case isolation(Isolation.Demand)
    /// All servers give the same answers to the final reads.
    case equalReplicas
    /// After the last heal, the group serves these operations again within this time. For `all`, that means both reads
    /// and writes, if clients request them. Reads that a single server can answer alone do not count.
    case recovers(within: Nanoseconds, of: Operations = .all)
    /// Every rumor reaches every live node within this time after the last heal, or after the rumor's start if that is
    /// later.
    case converges(within: Nanoseconds)
    /// Keys that are affected by faults of these kinds are served again within this time after the beginning of the
    /// fault, while it still acts.
    case heals(kinds: [String], within: Nanoseconds)
    case measure(MeasureBound)
    case eventually(EventualCheck)
    /// Each of these events occurs in at least one run of a sweep. Single runs are not checked for it.
    case sometimes([Mark])

    /// nil unless it is about transactions.
    package var demand: Isolation.Demand? { if case .isolation(let demand) = self { demand } else { nil } }
  }

  /// nil if the scenario does not expect recovery.
  package var recovery: (bound: Nanoseconds, operations: Operations)? {
    for case .recovers(let bound, let operations) in expectations { return (bound, operations) }
    return nil
  }

  /// The maximum number of search steps; nil if the scenario does not expect linearizability.
  package var searchBudget: Int? {
    for case .linearizable(let budget) in expectations { return budget }
    return nil
  }

  /// All events that at least one run of a sweep must meet.
  package var awaitedMarks: [Mark] {
    expectations.flatMap { if case .sometimes(let marks) = $0 { marks } else { [Mark]() } }
  }

  package struct MeasureBound: Hashable, Sendable {
    package var measure: Measure
    /// What is compared with the bound. Counts and shares have a single value, which every statistic returns.
    package var statistic: Statistic
    package var direction: Direction
    package var bound: Bound
    /// The operations that are measured, for measures of client operations.
    package var operations: Operations

    package init(
      measure: Measure, statistic: Statistic, direction: Direction, bound: Bound, operations: Operations
    ) {
      self.measure = measure
      self.statistic = statistic
      self.direction = direction
      self.bound = bound
      self.operations = operations
    }

    package enum Direction: String, Sendable, CaseIterable {
      case atMost = "at_most"
      case atLeast = "at_least"
    }
  }

  /// A bound in the unit of the measure.
  package enum Bound: Hashable, Sendable {
    case count(UInt64)
    case duration(Nanoseconds)
    case share(Ratio)
  }
}
