import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineEngine
import FaultlineHealing
import FaultlineMembership
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineRouting
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorkloads

/// The settings of the `mesh` program.
public struct MeshSettings: Hashable, Sendable {
  public internal(set) var topology: Topology
  /// The shape from which `topology` was made.
  package var shape: Shape
  /// The file from which the links of the topology (`shape`) were read, or nil if they did not come from a file.
  var shapeFile: DataFile?
  /// The interval between heartbeats to each neighbor; nil to disable heartbeats and assume that all links are up.
  public internal(set) var hello: Nanoseconds?
  public internal(set) var membership: Membership.Settings
  public internal(set) var routing: RoutingSettings
  /// The φ accrual threshold above which a silent neighbor is suspected, in thousandths; nil to detect failures
  /// with probes instead.
  package var phi: UInt64?
  /// The request rate of the whole mesh, in thousandths of a request per second.
  package var requests: UInt64?
  var traffic: [TrafficShape] = []
  var keys = MeshSource.defaultKeys
  /// The retry settings; nil if retries are disabled.
  var retry: RetrySettings?
  var scoring = ServiceScoring()
  /// The cost of processing a request: its CPU time, and the bytes of memory that it holds while in progress. If
  /// `work` is nil, requests use no CPU time or memory.
  public var work: Distribution?
  public var memory: UInt64 = 0
  /// The maximum number of concurrent requests on a node. Excess requests are rejected.
  public var queue = 64
  /// The timeout for each request attempt.
  public internal(set) var timeout: Nanoseconds
  /// How long the clients of a stopped node lose their requests before they use another node; nil if not set, which
  /// means at once.
  var reconnectTime: Nanoseconds?
  /// The services that requests depend on; nil if there are none.
  package var dependencies: DependencySettings?
  /// The self-healing settings; nil if healing is disabled.
  public var healing: HealingSettings?

  /// Creates mesh settings without a workload or healing.
  ///
  /// - Precondition: all durations are positive.
  public init(
    topology: Topology, shape: Shape = .full, membership: Membership.Settings = MeshSettings.probing,
    routing: RoutingSettings = .standard, hello: Nanoseconds? = .milliseconds(200),
    timeout: Nanoseconds = .seconds(2)
  ) {
    precondition(hello.map { $0 > .zero } ?? true && timeout > .zero)
    self.topology = topology
    self.shape = shape
    self.membership = membership
    self.routing = routing
    self.hello = hello
    self.timeout = timeout
  }

  /// The default failure detector settings. They follow the SWIM paper, and also enable pings to dead nodes, which
  /// reconnect the two sides of a healed partition.
  public static let probing: Membership.Settings = {
    var settings = Membership.Settings.standard
    settings.deadContactInterval = 5
    return settings
  }()
}

/// The self-healing settings of a mesh.
public struct HealingSettings: Hashable, Sendable {
  static let defaultReplaceAfter = Nanoseconds.seconds(60)

  /// The initial members of the coordinator group, in ascending order.
  package var coordinators: [NodeID]
  /// How long a coordinator may be silent before it is replaced; nil if coordinators are never replaced.
  var replaceAfter: Nanoseconds? = defaultReplaceAfter
  /// The settings of the loop that repairs the coordinator group. Set when a run is planned.
  var repair: Boxed<ClusterHealingSettings>?
  /// The spare nodes, which start out of service, in ascending order.
  package var spares: [NodeID] = []
  /// The CPU time needed to take over all keys of one node.
  var handover = Nanoseconds.zero
  /// The startup time of a spare: the delay between a scale-up action and the proposal to put the spare into
  /// service.
  var spareStart = Nanoseconds.zero
  /// The external program that replaces `loop.policy`; nil if there is none.
  var command: PolicyCommand?
  public internal(set) var rules: Rules
  /// The control loop settings, boxed so that all nodes share one copy.
  private(set) var sharedLoop: Boxed<LoopSettings>
  public internal(set) var loop: LoopSettings {
    get { sharedLoop.value }
    set { sharedLoop = Boxed(newValue) }
  }

  /// Creates healing settings. The coordinator group must not be empty by the time a mesh uses them.
  public init(coordinators: [NodeID], rules: Rules, loop: LoopSettings) {
    self.coordinators = coordinators
    self.rules = rules
    sharedLoop = Boxed(loop)
  }
}

extension MeshSettings: ProgramSettings {
  package static let about = ProgramDescription(
    "mesh", faults: [Leave.self], operationsKey: "mesh.requests", heals: true,
    measures: [
      .spreadTime, .detectionTime, .falseDeaths, .diagnosisTime, .healTime, .healRate, .falseAlarms, .wrongActions,
      .thrash, .incidentsOpen, .staleExperience, .healingMessages, .healingBytes, .falseDeathsOfHealthy,
      .falseDeathsAtHealthy, .remediations, .remediationsPerIncident, .repeatedRemediations, .alerts, .timeToAlert,
      .degradedAnswers, .responseTime, .spareTime, .utility, .harm, .benefit, .utilityLost, .leaderChanges,
      .elections, .electionTime, .splitVote, .failoverTime, .membershipChanges, .membershipChangesOpen,
    ])

  package var additionalRoles: [ProgramTraits.Role] {
    guard healing != nil else { return [] }
    return [
      .init("leader", tag: "leader"), .init("follower", tag: "follower"),
      .init("followers", tag: "follower", selectsAll: true), .init("candidate", tag: "candidate"),
      .init("coordinators", tag: "coordinator", selectsAll: true),
    ]
  }

  package var findsLeader: Bool { healing != nil }
  package var usesResources: Bool { work != nil }
  package var startsProcesses: Bool { healing?.command != nil }

  /// The base request rate before `traffic` factors, in thousandths of a request per second; nil if there is no
  /// workload.
  var rate: UInt64? {
    let peak = traffic.lazy.compactMap(\.trace).first.map { UInt64(max($0.peak * 1e3, 1)) }
    return requests ?? peak
  }

  /// Returns the period in which requests are issued. It ends one timeout before the run does, so that the last
  /// request can complete.
  package func requestWindow(in duration: Nanoseconds) -> Range<Instant>? {
    rate.map { _ in .zero..<(.zero + max(duration - timeout, Nanoseconds(1))) }
  }

  /// Returns the default trace sampler for runs with more than 20,000 requests. It keeps about 15,000 request
  /// traces (3 MB compressed) and all other traces.
  package func defaultSampler(lasting duration: Nanoseconds) -> Sampler? {
    let requests = Double(rate ?? 0) / 1e3 * duration.seconds
    guard requests > 20_000 else { return nil }
    let share = Ratio(max(UInt64(1_000 * 15_000 / requests), 1), 1_000)
    return .parentBased(.init(root: .byName([.init("ask", .ratio(share))], others: .alwaysOn)))
  }

  package func notes(lasting duration: Nanoseconds) -> [String] {
    (shapeFile?.notes ?? []) + traffic.flatMap { $0.notes(lasting: duration) }
  }

  /// Rejects a request timeout that is not shorter than the run.
  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {
    guard rate != nil, timeout >= duration else { return }
    throw ScenarioError(
      at: cluster.value.location,
      "cluster.mesh: found a request timeout of \(Units.text(timeout)) in a run of \(Units.text(duration)); "
        + "increase the run's duration")
  }

  /// Returns the settings with `node` removed and later nodes renumbered. Returns nil if the result would be
  /// invalid, for example because the node is a dependency, is the only coordinator, or is required by the
  /// topology.
  package func without(node: Int) -> MeshSettings? {
    func moved(_ end: NodeID) -> NodeID { end.index > node ? NodeID(end.rawValue - 1) : end }
    var smaller = self
    smaller.shapeFile = nil
    if case .listed(let edges) = shape {
      let kept = edges.filter { $0.first.index != node && $0.second.index != node }
      smaller.shape = .listed(kept.map { Edge(moved($0.first), moved($0.second), cost: $0.cost) })
    }
    smaller.healing?.coordinators = healing?.coordinators.filter { $0.index != node }.map(moved) ?? []
    smaller.healing?.spares = healing?.spares.filter { $0.index != node }.map(moved) ?? []
    smaller.dependencies?.upstream = dependencies?.upstream.map(moved) ?? []
    smaller.dependencies?.nameService = dependencies?.nameService.map(moved)
    if let dependencies, (dependencies.upstream + [dependencies.nameService]).contains(NodeID(UInt32(node))) {
      return nil
    }
    if (smaller.healing?.spares.count ?? 0) * 2 >= topology.nodes - 1 { return nil }
    if smaller.healing?.coordinators.isEmpty == true { return nil }
    guard let topology = try? Topology(nodes: topology.nodes - 1, shape: smaller.shape) else { return nil }
    smaller.topology = topology
    return smaller
  }

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<Mesh> {
    var mesh = self
    mesh.topology = topology(weightedByLatencyIn: scenario.network)
    mesh.healing?.loop.nodes = topology.nodes
    mesh.healing?.loop.restartLosesClients = reconnectTime ?? .zero > .zero
    if let command = healing?.command {
      mesh.healing?.loop.policy = command.policy(nodes: scenario.cluster.nodes)
    } else if healing?.loop.policy == .oracle {
      mesh.healing?.install(Oracle(of: self, in: scenario, seed: seed))
    }
    mesh.healing?.prepareRepair(in: scenario.cluster)
    let shared = Boxed(mesh)
    let nodes = 0..<topology.nodes
    let programs = nodes.map { Mesh(id: NodeID(UInt32($0)), settings: shared) }
    var workload = rate.flatMap { rate in
      scenario.operationWindow.map { window in
        Arrivals(
          source: MeshSource(work: work, keys: keys), pacing: .rate(milliPerSecond: rate), start: window.lowerBound,
          stop: window.upperBound, targets: nodes)
      }
    }
    workload?.curve = traffic.curve(within: scenario.duration, seed: seed)
    workload?.reconnectTime = reconnectTime ?? .zero
    if requests == nil { workload?.recordedTimes = traffic.recordedTimes }
    return scenario.plan(seed: seed, programs: programs, workload: workload, telemetry)
  }

  /// Returns the topology with link costs proportional to median round-trip times. If all round-trip times are
  /// equal, the costs are unchanged.
  private func topology(weightedByLatencyIn network: NetworkPlan) -> Topology {
    guard network.exceptions.contains(where: { $0.change.latency != nil }) else {
      return topology
    }
    func median(_ from: NodeID, _ to: NodeID) -> Nanoseconds { network.profile(from: from, to: to).latency.median }
    let links = (0..<topology.nodes).map { NodeID(UInt32($0)) }.flatMap { node in
      topology.neighbors(of: node).filter { node < $0 }.map {
        (node, $0, (median(node, $0) + median($0, node)).seconds)
      }
    }
    guard links.contains(where: { $0.2 != links[0].2 }) else { return topology }
    return (try? Topology(nodes: topology.nodes, shape: .listed(Edge.scaled(links)))) ?? topology
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> MeshChecker {
    var checker = MeshChecker(nodes: topology.nodes, healing: healing)
    checker.coordinators?.history = RaftGroupRecorder(scenario, healing: healing?.repairSettings)
    return checker
  }

  package func group(nodes: Int) -> GroupPlan {
    let all = (0..<nodes).map { NodeID(UInt32($0)) }
    guard let healing else { return GroupPlan(members: all) }
    var group = GroupPlan(members: healing.coordinators)
    group.spares = all.filter { !healing.coordinators.contains($0) }
    group.reportsMembership = true
    group.reportsDataLoss = true
    group.scoring = scoring
    return group
  }
}

extension Scenario.Cluster {
  /// The settings of the `mesh` program; nil if the cluster runs a different program.
  package var mesh: MeshSettings? { program.settings as? MeshSettings }
}

extension MeshSettings: PolicySettings {
  /// The costs that a score assumes if the scenario does not set them, so that no remediation is free.
  private static let scoredReconnectTime = "10s", scoredAddressLifetime = "2m"

  package var policyCommands: [PolicyCommand] { healing?.command.map { [$0] } ?? [] }

  package var scoreReferences: ScoreReferences? {
    guard rate != nil else { return nil }
    let isUseful: KeyValuePairs<Remediation, Bool> = [
      .throttle: usesResources, .degrade: dependencies != nil, .scaleUp: healing?.spares.isEmpty == false,
    ]
    var combinations: [[Remediation]] = [[]]
    for (remediation, isUseful) in isUseful
    where isUseful && healing?.loop.remediations.contains(remediation) != false {
      combinations += combinations.map { $0 + [remediation] }
    }
    var references = ScoreReferences(policyKey: "cluster.mesh.healing.policy", included: Policy.included)
    references.fixed = combinations.dropFirst().map(Policy.always)
    references.oracle = .oracle
    if reconnectTime == nil { references.costs.append("cluster.mesh.reconnect=\(Self.scoredReconnectTime)") }
    if dependencies?.nameService != nil, dependencies?.addressLifetime == nil {
      references.costs.append("cluster.mesh.dependencies.address_lifetime=\(Self.scoredAddressLifetime)")
    }
    return references
  }
}
