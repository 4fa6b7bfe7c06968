import FaultlineCRDT
import FaultlineControlLoop
import FaultlineHealing
import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("The mesh checker: registry and shared experience")
struct MeshRegistryCheckerTests {
  typealias Fixture = MeshCheckerTests.Fixture

  static func registry(_ decisions: [(UInt32, Registry.ServiceState)], version: UInt64) -> MeshMessage {
    var registry = Registry()
    for (node, serviceState) in decisions {
      registry.apply(Registry.Decision(NodeID(node), serviceState), version: version)
    }
    return .registry(registry)
  }

  static func deliver(_ node: Int, _ message: MeshMessage, from sender: UInt32, _ fixture: inout Fixture) {
    fixture.step(node, .message(message, from: Endpoint(NodeID(sender))))
  }

  // MARK: The registry

  @Test("Two different registries with the same version violate registry-agrees", arguments: [UInt32(0), 2])
  func twoRegistries(other: UInt32) throws {
    var fixture = try Fixture()
    Self.deliver(0, Self.registry([(2, .drained)], version: 1), from: 1, &fixture)
    Self.deliver(2, Self.registry([(other, .drained)], version: 1), from: 1, &fixture)
    #expect(fixture.violatedNames == (other == 2 ? [] : ["registry-agrees"]))
  }

  @Test("Two service states for one node in the same registry version violate registry-agrees")
  func conflictingServiceStates() throws {
    var fixture = try Fixture()
    Self.deliver(0, Self.registry([(2, .drained)], version: 3), from: 1, &fixture)
    Self.deliver(2, Self.registry([(2, .quarantined)], version: 3), from: 1, &fixture)
    #expect(fixture.violatedNames == ["registry-agrees"])
    #expect(fixture.checker.violations[0].detail.contains("version 3: n3 quarantined"))
  }

  @Test(
    "Returning to an earlier registry version without a restart violates registry-monotonicity",
    arguments: [false, true])
  func goesBack(forgets: Bool) throws {
    var fixture = try Fixture()
    Self.deliver(0, Self.registry([(2, .drained)], version: 2), from: 1, &fixture)
    if forgets { fixture.nodes[0] = Mesh(id: NodeID(0), settings: fixture.settings) }
    Self.deliver(0, Self.registry([(1, .drained)], version: 1), from: 1, &fixture)
    #expect(fixture.violatedNames == (forgets ? ["registry-monotonicity"] : []))
    #expect(fixture.nodes[0].registry.version == (forgets ? 1 : 2))
  }

  @Test("After a restart a node may learn an earlier registry version than it knew before")
  func newIncarnation() throws {
    var fixture = try Fixture()
    Self.deliver(0, Self.registry([(2, .drained)], version: 2), from: 1, &fixture)
    fixture.checker.observeCrash(process: 0, at: fixture.now)
    fixture.nodes[0] = Mesh(id: NodeID(0), settings: fixture.settings)
    fixture.step(0, .started(Recovered(files: [ContiguousArray<MeshRecord>](), restarts: 1)))
    Self.deliver(0, Self.registry([(1, .drained)], version: 1), from: 1, &fixture)
    #expect(fixture.violatedNames == [])
  }

  // MARK: Shared experience

  /// Returns a message with one experience update from a node outside the mesh.
  static func experienceMessage(_ report: Report) -> MeshMessage {
    let replica = ReplicaID(NodeID(7))
    var clock = HybridClock()
    var sharedExperience = SharedExperience()
    _ = sharedExperience.learn(report, as: replica, at: { clock.tick(.zero, replica) })
    return .sharedExperience(
      ExperienceParcel(.init(incarnation: 0, number: 1, receiver: nil, state: sharedExperience)))
  }

  static func learners() throws -> Fixture {
    try Fixture { $0.healing = HealingSettings(coordinators: [NodeID(1)], rules: .standard, loop: .standard) }
  }

  @Test(
    "Nodes with the same experience updates but different states violate experience-converges",
    arguments: [true, false])
  func sharedExperience(succeeds: Bool) throws {
    var fixture = try Self.learners()
    Self.deliver(
      0, Self.experienceMessage(.checked(.runaway, .restart, success: true, took: .zero)), from: 1, &fixture)
    Self.deliver(
      2, Self.experienceMessage(.checked(.runaway, .restart, success: succeeds, took: .zero)), from: 1, &fixture)
    #expect(fixture.violatedNames == (succeeds ? [] : ["experience-converges"]))
    #expect(fixture.checker.watchesHealing)
  }

  @Test("A node counts as missing an update only while another live node has it")
  func missing() throws {
    var fixture = try Self.learners()
    #expect(fixture.checker.staleExperience([0, 1, 2]) == 0)
    Self.deliver(0, Self.experienceMessage(.threshold(.loss, ppmOfDefault: 950_000)), from: 1, &fixture)
    #expect(fixture.checker.staleExperience([0, 1, 2]) == 2 && fixture.checker.staleExperience([1, 2]) == 0)
    #expect(fixture.violatedNames == [])
  }

  @Test("The healing message and byte counters exclude other traffic")
  func counts() throws {
    var fixture = try Self.learners()
    let registry = Self.registry([(2, .drained)], version: 1)
    // The node forwards the registry to its other neighbor.
    Self.deliver(1, registry, from: 0, &fixture)
    #expect(fixture.checker.healingMessages == 1 && fixture.checker.healingBytes == UInt64(registry.wireSize))
    fixture.step(1, .timerFired(TimerID(0)))
    #expect(fixture.checker.healingMessages == 1, "hellos do not count as healing traffic")
  }
}

@Suite("The mesh checker: requests that take processing time")
struct MeshWorkCheckerTests {
  typealias Fixture = MeshCheckerTests.Fixture

  static func fixture() throws -> Fixture { try Fixture { $0.work = .constant(.milliseconds(1)) } }

  static func key(of owner: UInt32) -> UInt64 {
    (0..<1_000).first { Registry().owner(of: $0, nodes: 3) == NodeID(owner) }!
  }

  static func ask(_ request: UInt64, _ owner: UInt32) -> Input<Mesh> {
    let operation = MeshOperation(key: key(of: owner), work: .milliseconds(5))
    let packet = MeshPacket(from: NodeID(0), to: NodeID(owner), .ask(RequestID(request), operation))
    return .message(.packet(packet), from: Endpoint(NodeID(1)))
  }

  @Test(
    "A response before the owner has done the work violates owner-serves",
    arguments: [true, false])
  func answers(isDone: Bool) throws {
    var fixture = try Self.fixture()
    fixture.step(2, Self.ask(4, 2))
    if isDone { fixture.step(2, .workDone(WorkID(0))) }
    fixture.step(
      0, .message(Fixture.hello, from: Endpoint(NodeID(1))), adding: [.reply(RequestID(4), .served(by: NodeID(2)))])
    #expect(fixture.violatedNames == (isDone ? [] : ["owner-serves"]))
  }

  @Test("If a key moves while its request is processed, the node that accepted the request may respond")
  func moves() throws {
    var fixture = try Self.fixture()
    fixture.step(2, Self.ask(4, 2))
    let registry = MeshRegistryCheckerTests.registry([(2, .drained)], version: 1)
    MeshRegistryCheckerTests.deliver(2, registry, from: 1, &fixture)
    fixture.step(2, .workDone(WorkID(0)))
    fixture.step(
      0, .message(Fixture.hello, from: Endpoint(NodeID(1))), adding: [.reply(RequestID(4), .served(by: NodeID(2)))])
    #expect(fixture.violatedNames == [])
  }

  @Test("Doing the work for a key that another node owns violates owner-serves", arguments: [1, 2])
  func wrongOwner(owner: UInt32) throws {
    var fixture = try Self.fixture()
    fixture.step(2, Self.ask(4, owner))
    let answer = MeshPacket(from: NodeID(2), to: NodeID(0), .answer(RequestID(4)))
    fixture.step(
      2, .workDone(WorkID(9)), adding: [.send(.packet(answer), to: Endpoint(NodeID(1)), after: nil, under: nil)])
    #expect(fixture.violatedNames == (owner == 2 ? [] : ["owner-serves"]))
  }

  @Test("A node may respond to its own client after the work only if it owns the key", arguments: [0, 1])
  func own(owner: UInt32) throws {
    var fixture = try Self.fixture()
    fixture.step(0, .request(RequestID(4), MeshOperation(key: Self.key(of: owner), work: .milliseconds(5))))
    fixture.step(0, .workDone(WorkID(0)), adding: owner == 0 ? [] : [.reply(RequestID(4), .served(by: NodeID(0)))])
    #expect(fixture.violatedNames == (owner == 0 ? [] : ["owner-serves"]))
  }
}
