import FaultlineEngine
import FaultlineHistories
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRPC
import FaultlineStorage
import FaultlineTelemetry
import FaultlineWorkloads

/// A validated scenario: everything that determines a run, with all defaults filled in. Only the reader in
/// `ScenarioLanguage` creates scenarios, so code that receives one does not have to validate it again.
package struct Scenario: Hashable, Sendable {
  package var name: String
  package var description: String
  package var seed: UInt64
  package var duration: Nanoseconds
  /// The time at which faults without an explicit duration end. With `Heals.core`, a majority of the nodes is
  /// healed at this time.
  package var healAt: Instant
  package var heals: Heals
  package var ties: Ties
  package var schedule: SchedulePlan
  package var cluster: Cluster
  package var network: NetworkPlan
  package var disks: PerHost<DiskProfile>
  package var diskBudget: DiskBudget
  /// The file system semantics for real programs.
  package var fileSystem = FileSystemRules.ext4
  package var clocks: PerHost<ClockProfile>
  /// The run's start date, as an offset from 2000-01-01.
  package var clockStart = Nanoseconds.zero
  package var resources = ResourceProfile()
  package var telemetry = TelemetrySettings()
  /// The identity system that authenticates messages; nil if all messages are accepted.
  package var identity: CompanionChoice?
  package var workload: WorkloadPlan?
  package var faults: [PlannedFault]
  /// Random choices whose results the scenario pins.
  package var choices: [NamedChoice] = []
  package var onViolation = OnViolation.stop
  package var expectations: [Expectation]
  /// The seeds and settings of a sweep. A single run ignores them.
  package var sweep: SweepPlan?
  /// The hunt settings; nil for the defaults.
  package var hunt: HuntPlan?
  package var finding: FindingReference?
  /// The IDs of the symptoms of process exits after which a real program is restarted, and the run continues.
  package var allowedExits: [String] = []
  /// The time at which everything that real programs have written becomes durable; nil for never.
  package var syncAt: Instant?
  package var settle = SettlePlan()
  /// Restricts what a power loss may discard to the named files and changes; nil for no restriction. Failure
  /// diagnosis sets this property to test a suspected cause. It has no scenario key.
  package var allowedLosses: Set<LostChange.Subject>?

  /// Creates a scenario with default values for all keys.
  package init(program: ProgramChoice) {
    name = ""
    description = ""
    seed = 1
    duration = .zero
    healAt = .zero
    heals = .all
    ties = .sequence
    schedule = .earliest
    cluster = Cluster(program: program)
    network = NetworkPlan()
    disks = PerHost(base: .standard)
    diskBudget = .recoverable
    clocks = PerHost(base: .exact)
    faults = []
    expectations = []
  }

  /// Specifies the nodes on which faults are healed.
  package enum Heals: String, Sendable, CaseIterable {
    /// All nodes heal, because every fault ends at its planned time.
    case all
    /// The faults heal at `healAt` on at least a majority of the nodes. The remaining nodes stay faulty.
    case core
  }

  /// What a run does after an invariant is violated.
  package enum OnViolation: String, Sendable, CaseIterable {
    /// The run stops at the first violation. This keeps the cause near the end of the run and makes shrinking fast.
    case stop
    /// The run continues, so that clients see the consequences and all expectations are checked.
    case `continue`
  }

  /// The order of events that are due at the same instant.
  package enum Ties: String, Sendable, CaseIterable {
    /// Events run in the order in which they were scheduled.
    case sequence
    /// Simultaneous events run in a random order that depends on the seed.
    case seeded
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

  /// Returns the scenario with all times shifted by `delay`, the time that the cluster took to become ready.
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

  /// The interval in which operations are invoked; nil if there are no operations.
  package var operationWindow: Range<Instant>? {
    if let workload { return workload.isSuite ? nil : workload.start..<workload.stop }
    return cluster.program.settings.requestWindow(in: duration)
  }

  /// A default profile for all hosts, with per-host overrides.
  package struct PerHost<Profile: Hashable & Sendable>: Hashable, Sendable {
    package var base: Profile
    /// Per-host overrides. Later entries take precedence.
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

    /// Returns the profiles of hosts `0..<count`.
    package func profiles(_ count: Int) -> [Profile] {
      var profiles = Array(repeating: base, count: count)
      for exception in exceptions {
        for host in exception.hosts where host.index < count { profiles[host.index] = exception.profile }
      }
      return profiles
    }
  }

  package struct WorkloadPlan: Hashable, Sendable {
    /// The workload that generates the client operations.
    package var operations: AnyWorkload
    package var clients = 1
    package var pacing = Pacing.rate(milliPerSecond: 0)
    /// The time after which a client considers the outcome of an operation unknown.
    package var timeout = Nanoseconds.seconds(1)
    /// The time at which clients start invoking operations.
    package var start = Instant.zero
    package var stop: Instant
    /// The time at which simulated clients start their final reads; nil if there are no final reads or the nodes
    /// are real programs.
    package var finalReads: Instant?
    package var finalReadPolicy = FinalReads.never
    /// Whether a run without final reads is inconclusive.
    package var needsFinalReads: Bool { finalReadPolicy == .always }
    package var hasFinalReads: Bool { finalReads != nil || finalReadPolicy == .afterSettling }
    /// The period over which the final reads are spread; nil to start one every 10 ms.
    package var finalReadPeriod: Nanoseconds?
    /// Restricts the workload to the operations with these sequence numbers, in ascending order; nil to invoke all
    /// operations.
    package var only: [UInt64]?

    // The following settings apply only to some clients.

    /// The weight of each read mode in thousandths of a percent, in the order of `ReadMode`.
    package var reads = ReadMode.readIndex.exclusiveWeights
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
    package var isSuite: Bool { operations.base is TestSuite }

    /// If the workload requires final reads, spreads them over the first half of the period between their start and
    /// `end`.
    package mutating func spreadFinalReads(until end: Instant) {
      finalReadPeriod = needsFinalReads ? finalReads.map { (end - $0) / 2 } : nil
    }
  }

  /// The default limit for the linearizability check, in search steps.
  package static let defaultSearchBudget = 50_000_000

  package enum Pacing: Hashable, Sendable {
    /// A Poisson process over all clients, with its rate in thousandths of an operation per second.
    case rate(milliPerSecond: UInt64)
    /// Each client runs up to `inFlight` operations concurrently. When one completes, the client waits for the
    /// given think time before it starts the next.
    case think(Nanoseconds, inFlight: Int)
  }

  package enum Expectation: Hashable, Sendable {
    /// The program must not violate any of its invariants.
    case safety
    /// The clients' operations are linearizable. The check gives up after `budget` search steps.
    case linearizable(budget: Int)
    /// Session guarantees: a client reads its own writes, never reads an older state than before, and its writes take
    /// effect in order.
    case readYourWrites, monotonicReads, monotonicWrites
    /// Each read returns the value that results from applying the committed log up to the log index at which the
    /// read was served.
    case committedReads
    /// The clients' transactions satisfy the given isolation level, or are free of the given anomaly.
    case isolation(IsolationCriterion)
    /// All servers return the same responses to the final reads.
    case equalReplicas
    /// The cluster must serve the selected operations again within the given time after the last fault heals. `all`
    /// selects both reads and writes, provided that clients issue them. Local reads do not count, because a single
    /// server can serve them.
    case recovers(within: Nanoseconds, of: Operations = .all)
    /// Every rumor reaches every live node within this time after the last heal, or after the rumor's start if that is
    /// later.
    case converges(within: Nanoseconds)
    /// Expects the cluster to recover from each fault of the given kinds while the fault is still active. The
    /// affected keys must be served again within the given time after the fault starts.
    case heals(kinds: [String], within: Nanoseconds)
    /// The service must serve clients whenever a majority of its intended members has been up and connected for
    /// `grace`. If `members` is empty, the program's settings determine them.
    case available(grace: Nanoseconds, members: [String] = [])
    /// After a loss, the configured number of intact voters must run again within the given time.
    case redundancy(within: Nanoseconds)
    case measure(MeasureBound)
    case eventually(EventualCheck)
    /// The connections, descriptors and threads of a real program must not grow with each fault.
    case noLeaks
    case invariant(NodeInvariant)
    /// Each listed rare event occurs in at least one run of a sweep. Not checked for single runs.
    case sometimes([Mark])

    /// The isolation requirement; nil unless this is an isolation expectation.
    package var isolationCriterion: IsolationCriterion? {
      if case .isolation(let isolationCriterion) = self { isolationCriterion } else { nil }
    }
  }

  /// The parameters of the `recovers` expectation; nil if the scenario has none.
  package var recovery: (bound: Nanoseconds, operations: Operations)? {
    for case .recovers(let bound, let operations) in expectations { return (bound, operations) }
    return nil
  }

  /// The maximum number of search steps for the linearizability check; nil if the scenario does not request the
  /// check.
  package var searchBudget: Int? {
    for case .linearizable(let budget) in expectations { return budget }
    return nil
  }

  /// The rare events that must each occur in at least one run of a sweep.
  package var expectedMarks: [Mark] {
    expectations.flatMap { if case .sometimes(let marks) = $0 { marks } else { [Mark]() } }
  }

  package struct MeasureBound: Hashable, Sendable {
    package var measure: Measure
    /// The statistic to compare with the bound. It makes no difference for counts and percentages, which have only
    /// one value.
    package var statistic: Statistic
    package var direction: Direction
    package var bound: Bound
    /// Selects which client operations are measured. Applies only if the measure is computed from client
    /// operations.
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

  /// A limit on a measure's value, expressed in that measure's unit.
  package enum Bound: Hashable, Sendable {
    case count(UInt64)
    case duration(Nanoseconds)
    case share(Ratio)
  }
}
