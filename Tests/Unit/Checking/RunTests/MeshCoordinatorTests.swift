import FaultlineControlLoop
import FaultlineEngine
import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import FaultlineRun
import FaultlineTestTraits
import Testing

@Suite("Mesh coordinator group")
struct MeshCoordinatorTests {
  /// Runs five nodes in a ring. By default, the first three are coordinators.
  static func mesh(
    _ faults: String, coordinators: String = "[n1, n2, n3]", seed: UInt64 = 1, until seconds: Int64
  ) throws -> Simulation<Mesh, MeshChecker> {
    let plan = try scenario(
      """
      faultline: 1
      name: coordinators
      duration: 200s
      cluster:
        nodes: 5
        program: mesh
        restart_after: 2s
        mesh: {topology: ring, requests: 20/s, healing: {coordinators: \(coordinators), interval: 2s}}
      network: {transport: datagram, latency: 1ms..5ms}
      faults: \(faults)
      expect: [safety, {measure: false_alarms, at_most: 1000}]
      """)
    guard let settings = plan.cluster.mesh else { throw CancellationError() }
    var simulation = settings.simulation(of: plan, seed: seed)
    _ = simulation.run(until: .zero + .seconds(seconds))
    return simulation
  }

  static func serviceStates(_ simulation: Simulation<Mesh, MeshChecker>, of node: Int) -> [Registry.ServiceState] {
    (0..<5).filter { simulation.isUp($0) }.map { simulation.program($0).registry[NodeID(UInt32(node))] }
  }

  /// Returns the nodes that lead the coordinator group.
  static func leaders(_ simulation: Simulation<Mesh, MeshChecker>) -> [Int] {
    (0..<5).filter { node in
      simulation.program(node).details.contains { "\($0.name)" == "coordinator" && "\($0.value)" == "decides" }
    }
  }

  static func versions(_ simulation: Simulation<Mesh, MeshChecker>) -> Set<UInt64> {
    Set((0..<5).filter { simulation.isUp($0) }.map { simulation.program($0).registry.version })
  }

  @Test("Without faults, the coordinator group has one leader and changes nothing", arguments: sampled(1...5))
  func quiet(seed: UInt64) throws {
    let simulation = try Self.mesh("[]", seed: seed, until: 30)
    #expect(Self.leaders(simulation).count == 1)
    #expect(Self.versions(simulation) == [0] && simulation.checker.healingEvents.isEmpty)
  }

  @Test("A crashed node loses ownership of its keys, and serves again after it restarts", .slow)
  func failover() throws {
    let faults = "[{at: 20s, for: 60s, crash: n5}]"
    var simulation = try Self.mesh(faults, until: 60)
    #expect(Self.serviceStates(simulation, of: 4) == Array(repeating: .drained, count: 4))
    #expect(Self.versions(simulation).count == 1)
    let owners = (0..<200).map { simulation.program(0).registry.owner(of: $0, nodes: 5) }
    #expect(!owners.contains(NodeID(4)))
    let began = simulation.checker.healingEvents.compactMap { event -> Remediation? in
      if case .began(let remediation, NodeID(4), against: .nodeDown, of: _) = event.kind {
        remediation
      } else {
        nil
      }
    }
    #expect(began == [.failover])
    _ = simulation.run(until: .zero + .seconds(150))
    #expect(Self.serviceStates(simulation, of: 4) == Array(repeating: .serving, count: 5))
    #expect(Self.versions(simulation).count == 1 && simulation.checker.violations.isEmpty)
    #expect(simulation.checker.staleExperience(Array(0..<5)) == 0)
  }

  @Test(
    "If the lead coordinator crashes, its successor takes the crashed node out of service", .slow,
    arguments: [1, 2, 3] as [UInt64])
  func leader(seed: UInt64) throws {
    let leader = try #require(try Self.leaders(Self.mesh("[]", seed: seed, until: 20)).first)
    let simulation = try Self.mesh("[{at: 20s, for: 150s, crash: n\(leader + 1)}]", seed: seed, until: 100)
    #expect(Self.serviceStates(simulation, of: leader) == Array(repeating: .drained, count: 4))
    let next = Self.leaders(simulation)
    #expect(next.count == 1 && next != [leader] && simulation.checker.violations.isEmpty)
  }

  @Test("A side without a majority of coordinators changes nothing and catches up after the partition", .slow)
  func minority() throws {
    let faults = "[{at: 20s, for: 60s, partition: {groups: [[n1, n5], [n2, n3, n4]]}}]"
    var simulation = try Self.mesh(faults, until: 75)
    for node in [0, 4] { #expect(simulation.program(node).registry.version == 0) }
    for node in 1...3 {
      let registry = simulation.program(node).registry
      #expect(registry[NodeID(0)] == .drained && registry[NodeID(4)] == .drained)
    }
    _ = simulation.run(until: .zero + .seconds(190))
    #expect(Self.versions(simulation).count == 1)
    #expect(simulation.program(0).registry.deviations.isEmpty && simulation.checker.violations.isEmpty)
  }

  @Test("A coordinator group without a majority has no leader and changes nothing")
  func noMajority() throws {
    let simulation = try Self.mesh("[{at: 20s, for: 100s, crash: [n1, n2]}]", until: 100)
    #expect(Self.versions(simulation) == [0] && Self.leaders(simulation).isEmpty)
    #expect(simulation.checker.violations.isEmpty)
  }

  @Test("Fewer than half of the nodes are ever taken out of service")
  func cap() throws {
    let faults =
      "[{at: 20s, for: 150s, crash: n3}, {at: 60s, for: 110s, crash: n4}, {at: 100s, for: 70s, crash: n5}]"
    let simulation = try Self.mesh(faults, coordinators: "[n1]", until: 160)
    #expect(simulation.program(0).registry.deviations.count == 2)
    #expect(simulation.program(0).registry.deviations == simulation.program(1).registry.deviations)
    #expect(simulation.checker.violations.isEmpty)
  }

  // MARK: Restarts, and incidents lost in a crash

  /// Creates a five-node ring whose requests use CPU time and memory.
  static func working(
    _ faults: String, remediations: String = "[restart, reroute, throttle, failover, quarantine, release]",
    seed: UInt64 = 1
  ) throws -> Simulation<Mesh, MeshChecker> {
    let plan = try scenario(
      """
      faultline: 1
      name: coordinators-at-work
      duration: 200s
      cluster:
        nodes: 5
        program: mesh
        restart_after: 2s
        mesh:
          topology: ring
          requests: 40/s
          work: 10ms
          memory: 1MiB
          healing: {coordinators: 3, interval: 2s, remediations: \(remediations)}
      network: {transport: datagram, latency: 1ms..5ms}
      resources: {memory: 256MiB, idle: 32MiB}
      faults: \(faults)
      expect: [safety, {measure: false_alarms, at_most: 1000}]
      """)
    guard let settings = plan.cluster.mesh else { throw CancellationError() }
    return settings.simulation(of: plan, seed: seed)
  }

  static func restarts(_ simulation: Simulation<Mesh, MeshChecker>, of node: Int) -> UInt64 {
    simulation.recording().draws[node].incarnations
  }

  @Test(
    "An overloaded coordinator restarts itself and rejoins the group", .slow, arguments: [1, 2, 3] as [UInt64])
  func restart(seed: UInt64) throws {
    var simulation = try Self.working("[{at: 20s, for: 170s, load: {nodes: n1, cpu: 95%}}]", seed: seed)
    _ = simulation.run(until: .zero + .seconds(150))
    #expect(Self.restarts(simulation, of: 0) == 1 && simulation.recording().incidents.exits == 1)
    #expect(Self.versions(simulation).count == 1 && Self.leaders(simulation).count == 1)
    #expect(simulation.program(0).registry.deviations.isEmpty && simulation.checker.violations.isEmpty)
    #expect(simulation.recording().faults[0].hadEffect)
  }

  @Test("A node that leaks memory restarts before it is killed; without remediation it is killed", .slow)
  func leak() throws {
    let faults = "[{at: 20s, for: 150s, leak: {nodes: n4, rate: 5MB/s}}]"
    var simulation = try Self.working(faults)
    _ = simulation.run(until: .zero + .seconds(190))
    #expect(Self.restarts(simulation, of: 3) >= 2 && simulation.checker.violations.isEmpty)
    func killed(_ simulation: Simulation<Mesh, MeshChecker>) -> UInt64 {
      simulation.recording().faults[0].effects[FaultRecord.Effect.processesKilled.rawValue]
    }
    #expect(killed(simulation) == 0)
    #expect(simulation.recording().faults[0].effects[FaultRecord.Effect.memoryLeaked.rawValue] > 600_000_000)
    var unremediated = try Self.working(faults, remediations: "[]")
    _ = unremediated.run(until: .zero + .seconds(190))
    #expect(killed(unremediated) >= 2 && unremediated.recording().incidents.exits == 0)
  }

  @Test("The other nodes restart a hung node and take it out of service meanwhile", .slow)
  func hang() throws {
    var simulation = try Self.working("[{at: 20s, for: 170s, pause: n5}]")
    _ = simulation.run(until: .zero + .seconds(150))
    #expect(Self.restarts(simulation, of: 4) == 1 && simulation.isUp(4))
    #expect(simulation.program(0).registry.deviations.isEmpty && simulation.checker.violations.isEmpty)
    #expect(Self.versions(simulation).map { $0 >= 2 } == [true])
  }

  @Test("A crash loses the node's open incidents, and its next incarnation does not resume them", .slow)
  func lost() throws {
    let faults = "[{at: 20s, for: 60s, load: {nodes: n4, cpu: 95%, of: host}}, {at: 26s, for: 20s, crash: n4}]"
    var simulation = try Self.working(faults)
    _ = simulation.run(until: .zero + .seconds(190))
    let events = simulation.checker.healingEvents.filter { $0.node == NodeID(3) }
    let lost = events.filter { if case .lost = $0.kind { true } else { false } }
    #expect(lost.contains { $0.at == .zero + .seconds(26) })
    for event in lost {
      let begun = events.contains { other in
        if case .diagnosed = other.kind { other.incident == event.incident && other.at <= event.at } else { false }
      }
      #expect(begun)
    }
    // Every incident is over, and all nodes agree on that.
    for node in 0..<5 {
      let sharedExperience = simulation.program(node).healing.experienceReplica.sharedExperience
      #expect(sharedExperience.open.elements.isEmpty && sharedExperience.balance.value == 0)
    }
    #expect(simulation.checker.staleExperience(Array(0..<5)) == 0 && simulation.checker.violations.isEmpty)
  }

  @Test("A fork of a mesh with healing continues like the original", .slow, arguments: [30, 60] as [Int64])
  func forks(moment: Int64) throws {
    var original = try Self.mesh("[{at: 20s, for: 30s, crash: n5}]", until: moment)
    var fork = original.fork()
    _ = fork.run(until: .zero + .seconds(90))
    _ = original.run(until: .zero + .seconds(90))
    #expect(fork.digest == original.digest)
  }
}
