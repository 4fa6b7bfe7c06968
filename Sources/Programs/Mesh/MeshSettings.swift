import FaultlineControlLoop
import FaultlineLanguage
import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRouting
import FaultlineScenarios
import FaultlineWorld

/// The settings of the program `mesh`.
public struct MeshSettings: Hashable, Sendable {
  public internal(set) var topology: Topology
  /// The shape from which `topology` was made.
  package var shape: Shape
  /// The time between two hellos to each neighbor; nil if nodes send none and assume that every link works.
  public internal(set) var hello: Nanoseconds?
  /// The number of consecutive missing hellos after which a link counts as down, and of received ones after which it is
  /// up again.
  public internal(set) var missedHellos: UInt8
  public internal(set) var membership: Membership.Settings
  public internal(set) var routing: RoutingSettings
  /// The φ, in thousandths, above which a silent neighbor is suspected; nil if failed probes raise the suspicions.
  package var phi: UInt64?
  /// The rate of requests for random keys over all nodes, in thousandths of a request per second; nil for none.
  package var requests: UInt64?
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
      .degradedAnswers,
    ])

  package var usesResources: Bool { work != nil }

  /// Requests stop early enough for the last one to be answered.
  package func requestWindow(in duration: Nanoseconds) -> Range<Instant>? {
    requests.map { _ in .zero..<(.zero + max(duration - timeout, Nanoseconds(1))) }
  }

  /// Rejects a request timeout that is not shorter than the run.
  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {
    guard requests != nil, timeout >= duration else { return }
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
    let shared = Boxed(self)
    let nodes = 0..<topology.nodes
    let programs = nodes.map { Mesh(id: NodeID(UInt32($0)), settings: shared) }
    let workload = requests.flatMap { rate in
      scenario.operationWindow.map { window in
        Arrivals(
          source: MeshSource(work: work), pacing: .rate(milliPerSecond: rate), start: window.lowerBound,
          stop: window.upperBound, targets: nodes)
      }
    }
    return scenario.plan(seed: seed, programs: programs, workload: workload, telemetry)
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> MeshChecker { MeshChecker(nodes: topology.nodes) }
}

extension Scenario.Cluster {
  /// The settings of `mesh`; nil if another program runs.
  package var mesh: MeshSettings? { program.settings as? MeshSettings }
}
