import FaultlineEngine
import FaultlineHistories
import FaultlineNode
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
  /// The run's start date, as an offset from 2000-01-01; nil for the program's default.
  package var clockStart: Nanoseconds?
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
    package var failureDomains: FailureDomains { FailureDomains(zones: zones, racks: racks) }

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
    /// The duration of a fault after which the clients of real programs slow down; nil if they never do.
    package var backOffAfter: Nanoseconds?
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
    case recoversDuring(kinds: [String], within: Nanoseconds)
    /// The service must serve clients whenever a majority of its intended members has been up and connected for
    /// `grace`. If `members` is empty, the program's settings determine them.
    case available(grace: Nanoseconds, members: [String] = [])
    /// After a loss, the configured number of intact voters must run again within the given time.
    case redundancy(within: Nanoseconds)
    case measure(MeasureBound)
    case eventually(EventualCheck)
    /// The connections, descriptors and threads of a real program must not grow with each fault.
    case noLeaks
    /// The control loop makes neither the failures nor the latency clearly worse than in a run without it.
    case noHarm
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

// MARK: - Hosts

extension Scenario {
  /// The hosts, groups and roles that faults can refer to.
  package var hosts: Hosts { Hosts(cluster, clients: workload?.clients ?? 0, identity) }

  /// The process names, which are also the host names: first the nodes, then the clients (`c1`, `c2`, …), then the
  /// services.
  package var processNames: [String] { hosts.names.dropLast(identity?.settings.hosts.count ?? 0) }

  /// The name of the settings variant with which every node starts.
  package static let baseVariant = "base"
}

extension Hosts {
  /// Creates the host list for a cluster, its clients and its identity system.
  ///
  /// - Parameter otherRoles: the role names of other programs, for error messages.
  package init(
    _ cluster: Scenario.Cluster, clients: Int, _ identity: Scenario.CompanionChoice? = nil,
    otherRoles: [String] = []
  ) {
    let program = cluster.program
    self.init(
      nodes: cluster.nodes, clients: clients, services: program.about.services,
      companions: identity?.settings.hosts ?? [],
      program: ProgramTraits(
        name: program.name, roles: program.about.roles + program.settings.additionalRoles, otherRoles: otherRoles,
        messageKinds: program.kind.messageKinds, lengths: program.kind.lengths,
        usesResources: program.settings.usesResources, isReal: program.kind.usesRealProcesses),
      variants: [Scenario.baseVariant] + (program.varied?.variantNames ?? []),
      groups: [.zone: cluster.zones, .rack: cluster.racks])
  }
}

// MARK: - Operations

extension Scenario {
  /// The client operations to which an expectation applies.
  package enum Operations: String, Hashable, Sendable, CaseIterable {
    case all, reads, writes, get, put, delete, cas, append, add

    /// Returns whether this selection includes operations called `name`, where `name` is spelled as in a history.
    package func contains(_ name: String) -> Bool {
      switch self {
      case .all: true
      case .reads: name == "get" || name == "read"
      case .writes: name != "get" && name != "read"
      case .get: name == "get" || name == "read"
      case .put: name == "put" || name == "write"
      case .delete, .cas, .append, .add: name == rawValue
      }
    }

    /// A suffix for the name of a measure, such as ` of writes`; empty for all operations.
    package var nameSuffix: String { self == .all ? "" : " of \(rawValue)" }
  }
}

// MARK: - Measures

extension Scenario {
  /// A quantity measured in a run. Program-specific measures are declared with their programs.
  package struct Measure: Hashable, Sendable {
    package enum Unit: String, Sendable {
      case count = "1"
      case duration = "ns"
      case share = "%"
    }

    package let name: String
    package let unit: Unit
    /// Whether the measure requires client operations or mesh requests.
    package let needsOperations: Bool
    /// Whether the measure can be restricted to certain kinds of client operations.
    package let supportsOperationFilter: Bool
    /// A description of the measure, for the documentation.
    package let explanation: String

    package init(_ name: String, _ unit: Unit, needsOperations: Bool = false, _ explanation: String) {
      self.init(name, unit, needsOperations, supportsOperationFilter: false, explanation)
    }

    private init(
      _ name: String, _ unit: Unit, _ needsOperations: Bool, supportsOperationFilter: Bool, _ explanation: String
    ) {
      self.name = name
      self.unit = unit
      self.needsOperations = needsOperations
      self.supportsOperationFilter = supportsOperationFilter
      self.explanation = explanation
    }

    private static func ofOperations(_ name: String, _ unit: Unit, _ explanation: String) -> Measure {
      Measure(name, unit, true, supportsOperationFilter: true, explanation)
    }
  }
}

extension Scenario.Measure {
  /// The measures common to all programs.
  package static let common = [
    clientLatency, operationsOK, operationsFailed, operationsUnknown, availability, unavailability, recoveryTime,
    agreementTime, messagesSent, bytesSent,
  ]

  package static let clientLatency = ofOperations(
    "client_latency", .duration, "The time from the invocation of an operation to its success.")
  package static let operationsOK = ofOperations(
    "operations_ok", .count, "The number of operations that succeeded.")
  package static let operationsFailed = ofOperations(
    "operations_failed", .count, "The number of operations that definitely had no effect.")
  package static let operationsUnknown = ofOperations(
    "operations_unknown", .count,
    "The number of operations with an unknown outcome, excluding operations in flight when the run ended.")
  package static let availability = ofOperations(
    "availability", .share, "The percentage of completed operations that succeeded.")
  package static let unavailability = ofOperations(
    "unavailability", .duration,
    "The duration of each read or write outage of at least 100 ms. An outage lasts from the first failed or "
      + "unanswered operation to the next success. A run without outages satisfies any `at_most` limit of "
      + "100 ms or more."
  )
  package static let recoveryTime = ofOperations(
    "recovery_time", .duration,
    "The time from the end of the last fault until the cluster served reads and writes again (see `recovers`).")
  package static let agreementTime = Scenario.Measure(
    "agreement_time", .duration,
    "The time from the end of the last fault until every live node had all previously committed or "
      + "acknowledged data."
  )
  package static let messagesSent = Scenario.Measure(
    "messages_sent", .count, "The number of messages sent over the network.")
  package static let bytesSent = Scenario.Measure(
    "bytes_sent", .count, "The total size of all sent messages, in bytes.")

  // The measures of programs that spread information to all nodes.

  package static let spreadTime = Scenario.Measure(
    "spread_time", .duration,
    "The time for a rumor, a change or a node's current state to reach all live nodes.")
  package static let lostChanges = Scenario.Measure(
    "lost_changes", .count, "The number of acknowledged rumors and changes that no node had at the end of the run.")
}

// MARK: - Rare events

extension Scenario {
  /// A rare event that may occur in a run. If a search never reaches it, the program's handling of it is untested.
  /// Program-specific events are declared with their program and counted by its checker.
  package struct Mark: Hashable, Sendable {
    package let name: String
    /// Whether the event requires client operations or mesh requests.
    package let needsOperations: Bool
    /// A description of the event, for the documentation.
    package let explanation: String
    /// Counts the event's occurrences in a finished run; nil if the program's checker counts them instead.
    package let count: (@Sendable (Recording) -> UInt64)?

    package init(
      _ name: String, needsOperations: Bool = false, _ explanation: String,
      count: (@Sendable (Recording) -> UInt64)? = nil
    ) {
      self.name = name
      self.needsOperations = needsOperations
      self.explanation = explanation
      self.count = count
    }

    package static func == (left: Mark, right: Mark) -> Bool { left.name == right.name }
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }
  }
}

extension Scenario.Mark {
  /// The rare events that are tracked for every program. Tracking them costs almost nothing, because a counter is
  /// updated only when its event occurs.
  package static let common: [Scenario.Mark] = [
    Scenario.Mark("overloaded", needsOperations: true, "An operation was rejected because of overload.") {
      let overloaded = Value.text("overloaded")
      return UInt64(
        $0.history.count { $0.kind == .outcome(.fail) && $0.fields.contains { $0.value == overloaded } })
    },
    Scenario.Mark("process_crashed", "A fault crashed a process.") { $0.incidents.crashes - $0.incidents.exits },
    Scenario.Mark("process_exited", "A process exited, for example after a failed write.") { $0.incidents.exits },
    Scenario.Mark("message_lost", dropped: .loss, "A message was lost on a network link."),
    Scenario.Mark("message_cut", dropped: .cut, "A message was dropped by a partition or a severed link."),
    Scenario.Mark("message_duplicated", "A link delivered a message twice.") { $0.messages.duplicated },
    Scenario.Mark("message_corrupted", dropped: .corrupted, "A message arrived corrupted and was dropped."),
    Scenario.Mark(
      "message_filtered", dropped: .filtered, "A message was dropped silently, without a connection reset."),
    Scenario.Mark("queue_full", dropped: .queueFull, "A message was dropped because the link queue was full."),
    Scenario.Mark("sync_failed", "A disk sync failed.") { $0.incidents.syncsFailed },
    Scenario.Mark("sync_lost", "A disk sync reported success although the data was not durable.") {
      $0.incidents.syncsLost
    },
    Scenario.Mark("write_misdirected", "A disk stored a write at the wrong location.") {
      $0.incidents.writesMisdirected
    },
    Scenario.Mark("torn_record", "A crash left a partially written record on disk.") { $0.incidents.recordsTorn },
    Scenario.Mark("damage_found", "A process found a corrupted or misplaced disk record at startup.") {
      $0.incidents.damageFound
    },
  ]

  private init(_ name: String, dropped reason: DropReason, _ explanation: String) {
    self.init(name, explanation) { $0.messages.dropped[reason.rawValue] }
  }
}

// MARK: - Plan

extension Scenario {
  /// Builds the program-independent parts of a simulation plan.
  package func plan<P: Program>(
    seed: UInt64, programs: [P], workload: Arrivals<P.Requests>?,
    _ telemetry: TelemetryPlan
  ) -> SimulationPlan<P> {
    let nodes = cluster.nodes.count
    var plan = SimulationPlan(
      seed: seed, programs: programs, nodes: nodes,
      names: processNames, network: network, disks: disks.profiles(programs.count),
      clocks: clocks.profiles(programs.count), faults: faults.relinked,
      workload: workload, restartAfter: cluster.restartAfter, shufflesTies: ties == .seeded,
      duration: duration, telemetry: telemetry)
    plan.services = cluster.program.about.services.count
    plan.resources = resources
    plan.diskBudget = diskBudget
    plan.clockStart = clockStart ?? .zero
    plan.choices = choices
    plan.recordsFaultTimeline = evaluatesGroup
    plan.stopsAtViolation = onViolation == .stop
    plan.healing = heals == .core ? .core(at: healAt) : .all
    plan.healAt = healAt
    plan.domains = cluster.failureDomains
    plan.schedule = self.schedule
    return plan
  }
}

extension Scenario.WorkloadPlan {
  /// Returns the arrival schedule of client requests.
  ///
  /// - Parameters:
  ///   - nodes: the number of nodes. Client indices start at this number.
  ///   - servers: the nodes to which a request can be directed; empty if clients choose their own server.
  ///   - source: creates the source of the program's requests.
  package func arrivals<Source: RequestSource>(nodes: Int, servers: [String] = [], _ source: (Generator) -> Source)
    -> Arrivals<Source>
  {
    let generator = Generator(
      operations.base, readsAfter: finalReads == nil ? nil : maxOperations, through: servers)
    let pacing: Arrivals<Source>.Pacing =
      switch pacing {
      case .rate(let rate): .rate(milliPerSecond: rate)
      case .think(let time, let inFlight): .think(time, inFlight: inFlight)
      }
    var workload = Arrivals(
      source: source(generator), pacing: pacing, start: start, stop: stop, targets: nodes..<(nodes + clients))
    workload.only = only
    // Clients that spawn a process per operation cannot start all final reads at once.
    let interval = finalReadPeriod.map { $0 / Int64(max(1, generator.finalReads.count)) } ?? Self.finalReadInterval
    workload.finalReads = generator.finalReads.indices.map { (finalReads ?? stop) + interval * Int64($0) }
    return workload
  }

  private static let finalReadInterval = Nanoseconds.milliseconds(10)

  /// Returns the maximum duration of the final reads for the given number of servers, at the default read interval.
  package func maxFinalReadDuration(through servers: Int) -> Nanoseconds {
    Self.finalReadInterval * Int64(maxFinalReads(through: servers)) + timeout
  }

  /// Returns an upper bound on the number of final reads for the given number of servers.
  package func maxFinalReads(through servers: Int) -> Int {
    operations.base.finalReads(after: maxOperations).count * (servers + 1)
  }

  /// An upper bound on operation numbers, assuming that a client issues at most one operation per millisecond.
  private var maxOperations: UInt64 {
    let seconds = (stop - start).seconds
    let expected =
      switch pacing {
      case .rate(let rate): Double(rate) / 1_000 * seconds
      case .think(let time, let inFlight): Double(clients * inFlight) * (seconds / max(time.seconds, 0.001) + 1)
      }
    return UInt64(min(expected + 5 * expected.squareRoot() + 10, 10_000_000))
  }
}
