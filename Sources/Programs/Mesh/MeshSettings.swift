import FaultlineControlLoop
import FaultlineLanguage
import FaultlineMembership
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRouting
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorkloads
import FaultlineWorld

/// The settings of the program `mesh`.
public struct MeshSettings: Hashable, Sendable {
  public internal(set) var topology: Topology
  /// The shape from which `topology` was made.
  package var shape: Shape
  /// The file that lists the links of `shape`; nil if there is none.
  var shapeFile: DataFile?
  /// Whether the cost of a link is its latency, if the links differ in that.
  var weighsLatency = true
  /// The time between two hellos to each neighbor; nil if nodes send none and assume that every link works.
  public internal(set) var hello: Nanoseconds?
  /// The number of consecutive missing hellos after which a link counts as down, and of received ones after which it is
  /// up again.
  public internal(set) var missedHellos: UInt8
  public internal(set) var membership: Membership.Settings
  public internal(set) var routing: RoutingSettings
  /// The φ, in thousandths, above which a silent neighbor is suspected; nil if failed probes raise the suspicions.
  package var phi: UInt64?
  /// The least standard deviation of the times between hellos, or nil for a tenth of `hello`; and what is added to their mean.
  var phiDeviation: Nanoseconds?
  var phiPause = Nanoseconds.zero
  /// The rate of requests over all nodes, or that for each node, in thousandths of a request per second.
  package var requests: UInt64?
  var requestsPerNode: UInt64?
  var traffic: [TrafficShape] = []
  var keys = MeshSource.standardKeys
  /// nil if failed requests are not tried again.
  var retry: RetrySettings?
  var utility = Utility()
  /// Whether each run is repeated without remedies, even if no expectation needs that.
  var measuresHarm = false
  /// The processor time of a request, and the memory in bytes that it holds meanwhile. If `work` is nil, requests need
  /// neither.
  public var work: Distribution?
  public var memory: UInt64 = 0
  /// The maximum number of requests that an owner works on at once. It rejects more.
  public var queue = 64
  /// How long a request waits for its answer.
  public internal(set) var timeout: Nanoseconds
  /// nil if requests need nothing but the processor.
  package var dependencies: DependencySettings?
  /// nil if the nodes do not repair faults.
  public var healing: HealingSettings?

  /// - Precondition: all times are above zero, and `missedHellos` is at least one.
  public init(
    topology: Topology, shape: Shape = .full, membership: Membership.Settings = MeshSettings.probing,
    routing: RoutingSettings = .standard, hello: Nanoseconds? = .milliseconds(200), missedHellos: UInt8 = 3,
    timeout: Nanoseconds = .seconds(2)
  ) {
    precondition(hello.map { $0 > .zero } ?? true && timeout > .zero && missedHellos >= 1)
    self.topology = topology
    self.shape = shape
    self.membership = membership
    self.routing = routing
    self.hello = hello
    self.missedHellos = missedHellos
    self.timeout = timeout
  }

  /// The settings of the paper, plus pings to dead nodes, so that the two sides of a healed partition find each other
  /// again.
  public static let probing: Membership.Settings = {
    var settings = Membership.Settings.standard
    settings.deadContactInterval = 5
    return settings
  }()
}

/// How a mesh repairs its faults.
public struct HealingSettings: Hashable, Sendable {
  /// The nodes that decide for the whole mesh, ascending.
  package var council: [NodeID]
  /// The nodes that begin out of service, ascending.
  package var spares: [NodeID] = []
  /// A region is this many nodes with consecutive numbers.
  package var regionSize = 10
  /// The processor time that it takes to take over as many keys as one node owns.
  var handover = Nanoseconds.zero
  /// The time from the order to scale up until the council is asked to take the spare into service.
  var spareStart = Nanoseconds.zero
  /// The program that takes the place of `loop.policy`; nil if there is none.
  var command: PolicyCommand?
  public internal(set) var rules: Rules
  /// Boxed, because all nodes share it.
  private(set) var sharedLoop: Boxed<LoopSettings>
  public internal(set) var loop: LoopSettings {
    get { sharedLoop.value }
    set { sharedLoop = Boxed(newValue) }
  }

  /// - Parameter council: must not be empty when a mesh uses it.
  public init(council: [NodeID], rules: Rules, loop: LoopSettings) {
    self.council = council
    self.rules = rules
    sharedLoop = Boxed(loop)
  }
}

extension MeshSettings: ProgramSettings {
  package static let about = ProgramDescription(
    "mesh", faults: [Leave.self], operationsKey: "mesh.requests", heals: true,
    measures: [
      .spreadTime, .detectionTime, .falseDeaths, .diagnosisTime, .healTime, .healRate, .falseAlarms, .wrongActions,
      .thrash, .incidentsOpen, .lessonsMissing, .healingMessages, .healingBytes, .falseDeathsOfHealthy,
      .falseDeathsAtHealthy, .remedies, .remediesPerIncident, .repeatedRemedies, .handOvers, .handOverTime,
      .degradedAnswers, .responseTime, .spareTime, .utility, .harm, .benefit, .utilityLost,
    ])

  package var usesResources: Bool { work != nil }
  package var startsProcesses: Bool { healing?.command != nil }

  /// The rate of requests at the factor 1 of `traffic`, in thousandths of a request per second; nil if there are none.
  var rate: UInt64? {
    let peak = traffic.first { $0.kind == .trace }.map { UInt64(max($0.peak * 1e3, 1)) }
    return requests ?? requestsPerNode.map { $0 * UInt64(topology.nodes) } ?? peak
  }

  /// Requests stop early enough for the last one to be answered.
  package func requestWindow(in duration: Nanoseconds) -> Range<Instant>? {
    rate.map { _ in .zero..<(.zero + max(duration - timeout, Nanoseconds(1))) }
  }

  /// Keeps the traces of about 15,000 requests, which take 3 MB when they are compressed, and all other traces.
  package func usualSampler(lasting duration: Nanoseconds) -> Sampler? {
    let requests = Double(rate ?? 0) / 1e3 * duration.seconds
    guard requests > 20_000 else { return nil }
    let share = Ratio(max(UInt64(1_000 * 15_000 / requests), 1), 1_000)
    return .parentBased(.init(root: .byName([.init("ask", .ratio(share))], others: .alwaysOn)))
  }

  /// Rejects a request timeout that is not shorter than the run.
  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {
    guard rate != nil, timeout >= duration else { return }
    throw ScenarioError(
      at: cluster.value.place,
      "cluster.mesh: requests wait for \(Units.text(timeout)) in a run of \(Units.text(duration)); "
        + "expected the run to be longer")
  }

  /// Returns the mesh without one of its nodes; the numbers of later nodes decrease by one. Returns nil if the
  /// council would be empty, if others depend on the node, or if the shape is not possible with the remaining nodes.
  package func without(node: Int) -> MeshSettings? {
    func moved(_ end: NodeID) -> NodeID { end.index > node ? NodeID(end.rawValue - 1) : end }
    var smaller = self
    smaller.shapeFile = nil
    if case .listed(let edges) = shape {
      let kept = edges.filter { $0.first.index != node && $0.second.index != node }
      smaller.shape = .listed(kept.map { Edge(moved($0.first), moved($0.second), cost: $0.cost) })
    }
    smaller.healing?.council = healing?.council.filter { $0.index != node }.map(moved) ?? []
    smaller.healing?.spares = healing?.spares.filter { $0.index != node }.map(moved) ?? []
    smaller.dependencies?.upstream = dependencies?.upstream.map(moved) ?? []
    smaller.dependencies?.nameService = dependencies?.nameService.map(moved)
    if let dependencies, (dependencies.upstream + [dependencies.nameService]).contains(NodeID(UInt32(node))) {
      return nil
    }
    if (smaller.healing?.spares.count ?? 0) * 2 >= topology.nodes - 1 { return nil }
    if smaller.healing?.council.isEmpty == true { return nil }
    guard let topology = try? Topology(nodes: topology.nodes - 1, shape: smaller.shape) else { return nil }
    smaller.topology = topology
    return smaller
  }

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<Mesh> {
    var mesh = self
    if weighsLatency { mesh.topology = topology(weightedByLatencyIn: scenario.network) }
    mesh.healing?.loop.nodes = topology.nodes
    if let command = healing?.command {
      mesh.healing?.loop.policy = Policy(
        ExternalPolicy(command, nodes: scenario.cluster.nodes), phases: command.replaces)
    } else if healing?.loop.policy == .oracle {
      mesh.healing?.follow(Oracle(of: self, in: scenario, seed: seed))
    }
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
    return scenario.plan(seed: seed, programs: programs, workload: workload, telemetry)
  }

  /// The topology with costs in proportion to the median round trip of each link; unchanged if all links have the same one.
  private func topology(weightedByLatencyIn network: NetworkPlan) -> Topology {
    guard network.matrix != nil || network.exceptions.contains(where: { $0.change.latency != nil }) else {
      return topology
    }
    func median(_ from: NodeID, _ to: NodeID) -> Nanoseconds { network.profile(from: from, to: to).latency.median }
    let links = (0..<topology.nodes).map { NodeID(UInt32($0)) }.flatMap { node in
      topology.neighbours(of: node).filter { node < $0 }.map {
        (node, $0, (median(node, $0) + median($0, node)).seconds)
      }
    }
    guard links.contains(where: { $0.2 != links[0].2 }) else { return topology }
    return (try? Topology(nodes: topology.nodes, shape: .listed(Edge.scaled(links)))) ?? topology
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> MeshChecker { MeshChecker(nodes: topology.nodes) }
}

extension Scenario.Cluster {
  /// The settings of `mesh`; nil if another program runs.
  package var mesh: MeshSettings? { program.settings as? MeshSettings }
}

extension MeshSettings: PolicySettings {
  package var policyCommand: PolicyCommand? { healing?.command }
}
