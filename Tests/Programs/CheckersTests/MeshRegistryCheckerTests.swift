import FaultlineCRDT
import FaultlineControlLoop
import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("The mesh checker: registry and lessons")
struct MeshRegistryCheckerTests {
  typealias Scene = MeshCheckerTests.Scene

  static func registry(_ decisions: [(UInt32, Registry.ServiceState)], version: UInt64) -> MeshMessage {
    var registry = Registry()
    for (node, serviceState) in decisions {
      registry.apply(Registry.Decision(NodeID(node), serviceState), version: version)
    }
    return .registry(registry)
  }

  static func hear(_ node: Int, _ message: MeshMessage, from sender: UInt32, _ scene: inout Scene) {
    scene.step(node, .message(message, from: Endpoint(NodeID(sender))))
  }

  // MARK: The registry

  @Test("Two different registries with the same version violate registry-agrees", arguments: [UInt32(0), 2])
  func twoRegistries(other: UInt32) throws {
    var scene = try Scene()
    Self.hear(0, Self.registry([(2, .drained)], version: 1), from: 1, &scene)
    Self.hear(2, Self.registry([(other, .drained)], version: 1), from: 1, &scene)
    #expect(scene.fired == (other == 2 ? [] : ["registry-agrees"]))
  }

  @Test("Two standings of one node in the same registry version violate registry-agrees")
  func twoStandings() throws {
    var scene = try Scene()
    Self.hear(0, Self.registry([(2, .drained)], version: 3), from: 1, &scene)
    Self.hear(2, Self.registry([(2, .quarantined)], version: 3), from: 1, &scene)
    #expect(scene.fired == ["registry-agrees"])
    #expect(scene.checker.violations[0].detail.contains("version 3: n3 quarantined"))
  }

  @Test(
    "Returning to an earlier registry version without a restart violates registry-moves-on",
    arguments: [false, true])
  func goesBack(forgets: Bool) throws {
    var scene = try Scene()
    Self.hear(0, Self.registry([(2, .drained)], version: 2), from: 1, &scene)
    if forgets { scene.nodes[0] = Mesh(id: NodeID(0), settings: scene.settings) }
    Self.hear(0, Self.registry([(1, .drained)], version: 1), from: 1, &scene)
    #expect(scene.fired == (forgets ? ["registry-moves-on"] : []))
    #expect(scene.nodes[0].registry.version == (forgets ? 1 : 2))
  }

  @Test("After a restart a node may learn an earlier registry version than it knew before")
  func newLife() throws {
    var scene = try Scene()
    Self.hear(0, Self.registry([(2, .drained)], version: 2), from: 1, &scene)
    scene.checker.observeCrash(process: 0, at: scene.now)
    scene.nodes[0] = Mesh(id: NodeID(0), settings: scene.settings)
    scene.step(0, .started(Recovered(files: [ContiguousArray<MeshRecord>](), restarts: 1)))
    Self.hear(0, Self.registry([(1, .drained)], version: 1), from: 1, &scene)
    #expect(scene.fired == [])
  }

  // MARK: Lessons

  /// A message with one lesson, from a node outside the mesh.
  static func lesson(_ report: Report) -> MeshMessage {
    let replica = ReplicaID(NodeID(7))
    var clock = HybridClock()
    var sharedExperience = SharedExperience()
    _ = sharedExperience.learn(report, as: replica, at: { clock.tick(.zero, replica) })
    return .sharedExperience(ExperienceParcel(.init(incarnation: 0, number: 1, receiver: nil, state: sharedExperience)))
  }

  static func learners() throws -> Scene {
    try Scene { $0.healing = HealingSettings(coordinators: [NodeID(1)], rules: .standard, loop: .standard) }
  }

  @Test(
    "Nodes that know the same lessons but have different states violate lessons-agree", arguments: [true, false])
  func sharedExperience(succeeds: Bool) throws {
    var scene = try Self.learners()
    Self.hear(0, Self.lesson(.checked(.runaway, .restart, success: true, took: .zero)), from: 1, &scene)
    Self.hear(2, Self.lesson(.checked(.runaway, .restart, success: succeeds, took: .zero)), from: 1, &scene)
    #expect(scene.fired == (succeeds ? [] : ["lessons-agree"]))
    #expect(scene.checker.watchesHealing)
  }

  @Test("A node counts as missing a lesson only while another live node has it")
  func missing() throws {
    var scene = try Self.learners()
    #expect(scene.checker.lessonsMissing([0, 1, 2]) == 0)
    Self.hear(0, Self.lesson(.threshold(.loss, ppmOfDefault: 950_000)), from: 1, &scene)
    #expect(scene.checker.lessonsMissing([0, 1, 2]) == 2 && scene.checker.lessonsMissing([1, 2]) == 0)
    #expect(scene.fired == [])
  }

  @Test("Only messages for healing are counted as such, with their bytes")
  func counts() throws {
    var scene = try Self.learners()
    let registry = Self.registry([(2, .drained)], version: 1)
    // The node forwards the registry to its other neighbor.
    Self.hear(1, registry, from: 0, &scene)
    #expect(scene.checker.healingMessages == 1 && scene.checker.healingBytes == UInt64(registry.wireSize))
    scene.step(1, .timerFired(TimerID(0)))
    #expect(scene.checker.healingMessages == 1, "hellos are there for all else")
  }
}

@Suite("The mesh checker: requests that take processing time")
struct MeshWorkCheckerTests {
  typealias Scene = MeshCheckerTests.Scene

  static func scene() throws -> Scene { try Scene { $0.work = .constant(.milliseconds(1)) } }

  static func key(of owner: UInt32) -> UInt64 {
    (0..<1_000).first { Registry().owner(of: $0, nodes: 3) == NodeID(owner) }!
  }

  static func ask(_ request: UInt64, _ owner: UInt32) -> Input<Mesh> {
    let operation = MeshOperation(key: key(of: owner), work: .milliseconds(5))
    let packet = MeshPacket(from: NodeID(0), to: NodeID(owner), .ask(RequestID(request), operation))
    return .message(.packet(packet), from: Endpoint(NodeID(1)))
  }

  @Test(
    "An answer before the owner has done the work violates owner-serves",
    arguments: [true, false])
  func answers(isDone: Bool) throws {
    var scene = try Self.scene()
    scene.step(2, Self.ask(4, 2))
    if isDone { scene.step(2, .workDone(WorkID(0))) }
    scene.step(
      0, .message(Scene.hello, from: Endpoint(NodeID(1))), adding: [.reply(RequestID(4), .served(by: NodeID(2)))])
    #expect(scene.fired == (isDone ? [] : ["owner-serves"]))
  }

  @Test("If a key moves while its request is processed, the node that accepted the request may answer")
  func moves() throws {
    var scene = try Self.scene()
    scene.step(2, Self.ask(4, 2))
    let registry = MeshRegistryCheckerTests.registry([(2, .drained)], version: 1)
    MeshRegistryCheckerTests.hear(2, registry, from: 1, &scene)
    scene.step(2, .workDone(WorkID(0)))
    scene.step(
      0, .message(Scene.hello, from: Endpoint(NodeID(1))), adding: [.reply(RequestID(4), .served(by: NodeID(2)))])
    #expect(scene.fired == [])
  }

  @Test("Doing the work for a key that another node owns violates owner-serves", arguments: [1, 2])
  func usurped(owner: UInt32) throws {
    var scene = try Self.scene()
    scene.step(2, Self.ask(4, owner))
    let answer = MeshPacket(from: NodeID(2), to: NodeID(0), .answer(RequestID(4)))
    scene.step(
      2, .workDone(WorkID(9)), adding: [.send(.packet(answer), to: Endpoint(NodeID(1)), after: nil, under: nil)])
    #expect(scene.fired == (owner == 2 ? [] : ["owner-serves"]))
  }

  @Test("A node may answer its own client after the work only if it owns the key", arguments: [0, 1])
  func own(owner: UInt32) throws {
    var scene = try Self.scene()
    scene.step(0, .request(RequestID(4), MeshOperation(key: Self.key(of: owner), work: .milliseconds(5))))
    scene.step(0, .workDone(WorkID(0)), adding: owner == 0 ? [] : [.reply(RequestID(4), .served(by: NodeID(0)))])
    #expect(scene.fired == (owner == 0 ? [] : ["owner-serves"]))
  }
}
