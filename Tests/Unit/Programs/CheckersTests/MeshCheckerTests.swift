import FaultlineMembership
import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import FaultlineRouting
import Testing

@Suite("The mesh checker: membership, routing and ownership")
struct MeshCheckerTests {
  /// A three-node line topology with a checker.
  struct Fixture {
    var checker: MeshChecker
    var nodes: [Mesh]
    var now = Instant.zero
    var draws = DrawCounters()
    let settings: Boxed<MeshSettings>

    static let hello = MeshMessage.hello(Hello(number: 1, heard: 0, ago: 0, missed: 0, registry: 0))

    init(_ change: (inout MeshSettings) -> Void = { _ in }) throws {
      let links = [Edge(NodeID(0), NodeID(1)), Edge(NodeID(1), NodeID(2))]
      var plain = MeshSettings(
        topology: try Topology(nodes: 3, shape: .listed(links)), membership: .standard, routing: .standard,
        hello: .milliseconds(100), timeout: .seconds(1))
      change(&plain)
      checker = MeshChecker(nodes: 3, healing: plain.healing)
      let settings = Boxed(plain)
      self.settings = settings
      nodes = (0..<3).map { Mesh(id: NodeID($0), settings: settings) }
      for node in 0..<3 { step(node, .started(Recovered(files: [ContiguousArray<MeshRecord>](), restarts: 0))) }
    }

    var violatedNames: [String] { checker.violations.map { "\($0.invariant)" } }

    /// - Parameters:
    ///   - added: extra effects that a correct node would not produce.
    ///   - shown: a substitute node state to pass to the checker.
    @discardableResult
    mutating func step(
      _ node: Int, _ input: Input<Mesh>, adding added: [Effect<Mesh>] = [], showing shown: Mesh? = nil
    ) -> [Effect<Mesh>] {
      now = now + .milliseconds(1)
      var context = StepContext(
        monotonic: now, wall: now, telemetry: false, choices: Choices(seed: 1), process: Entities(UInt64(node)),
        draws: draws)
      var effects = Effects<Mesh>()
      nodes[node].step(input, context: &context, effects: &effects)
      draws = context.draws
      for effect in added { effects.append(effect) }
      checker.observe(input, effects: effects, program: shown ?? nodes[node], process: node, at: now)
      return Array(effects.items)
    }

    /// Delivers a claim about a member to the node.
    mutating func deliver(
      _ node: Int, _ claim: Membership.Update, from sender: UInt32 = 1, showing shown: Mesh? = nil
    ) {
      let ping = Membership.Message(
        .ping, sequence: 1, initiator: NodeID(sender), target: NodeID(UInt32(node)), updates: [claim])
      let packet = MeshPacket(from: NodeID(sender), to: NodeID(UInt32(node)), .membership(ping))
      step(node, .message(.packet(packet), from: Endpoint(NodeID(sender))), showing: shown)
    }
  }

  @Test(
    "A claim with an incarnation that the member never had violates incarnation-is-own", arguments: [UInt32(0), 1])
  func incarnations(_ incarnation: UInt32) throws {
    var fixture = try Fixture()
    fixture.deliver(0, Membership.Update(NodeID(2), .suspect, incarnation: incarnation))
    #expect(fixture.violatedNames == (incarnation == 0 ? [] : ["incarnation-is-own"]))
  }

  @Test("A claim with an incarnation that the member has reached is valid")
  func refutation() throws {
    var fixture = try Fixture()
    fixture.deliver(2, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    #expect(fixture.nodes[2].members.incarnation == 1)
    fixture.deliver(0, Membership.Update(NodeID(2), .alive, incarnation: 1))
    #expect(fixture.violatedNames == [])
  }

  @Test(
    "Reviving a dead member without a later incarnation violates death-is-final",
    arguments: [false, true])
  func resurrection(_ forgets: Bool) throws {
    var fixture = try Fixture()
    fixture.checker.observeCrash(process: 2, at: fixture.now)
    fixture.deliver(0, Membership.Update(NodeID(2), .dead, incarnation: 0))
    if forgets {
      // The node has forgotten that the member is dead, and treats the claim as new.
      fixture.nodes[0] = Mesh(id: NodeID(0), settings: fixture.settings)
      fixture.deliver(0, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    } else {
      fixture.deliver(0, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    }
    #expect(fixture.violatedNames == (forgets ? ["death-is-final"] : []))
  }

  @Test(
    "Reviving a dead member because of an earlier incarnation violates death-is-final", arguments: [UInt32(0), 2])
  func resurrectionInEarlier(_ incarnation: UInt32) throws {
    var fixture = try Fixture()
    for incarnation in [UInt32(0), 1] {
      fixture.deliver(2, Membership.Update(NodeID(2), .suspect, incarnation: incarnation))
    }
    fixture.deliver(0, Membership.Update(NodeID(2), .dead, incarnation: 1))
    fixture.nodes[0] = Mesh(id: NodeID(0), settings: fixture.settings)
    fixture.deliver(0, Membership.Update(NodeID(2), .alive, incarnation: incarnation))
    #expect(fixture.violatedNames == (incarnation == 2 ? [] : ["death-is-final"]))
  }

  @Test("Answering a request for a key that another node owns violates owner-serves")
  func wrongOwner() throws {
    var fixture = try Fixture()
    let key = try #require((0..<1_000).first { Registry().owner(of: $0, nodes: 3) == NodeID(2) })
    let packet = MeshPacket(from: NodeID(0), to: NodeID(1), .ask(RequestID(4), MeshOperation(key: key)))
    let answer = MeshPacket(from: NodeID(1), to: NodeID(0), .answer(RequestID(4)))
    fixture.step(
      1, .message(.packet(packet), from: Endpoint(NodeID(0))),
      adding: [.send(.packet(answer), to: Endpoint(NodeID(0)), after: nil, under: nil)])
    #expect(fixture.violatedNames == ["owner-serves"])
    fixture.step(
      1, .message(Fixture.hello, from: Endpoint(NodeID(0))), adding: [.reply(RequestID(5), .served(by: NodeID(1)))])
    #expect(fixture.violatedNames == ["owner-serves", "owner-serves"])
  }

  @Test("A response to a request that no node has served violates owner-serves", arguments: [false, true])
  func unserved(_ serves: Bool) throws {
    var fixture = try Fixture()
    let key = try #require((0..<1_000).first { Registry().owner(of: $0, nodes: 3) == NodeID(2) })
    if serves {
      let packet = MeshPacket(from: NodeID(0), to: NodeID(2), .ask(RequestID(4), MeshOperation(key: key)))
      fixture.step(2, .message(.packet(packet), from: Endpoint(NodeID(1))))
    }
    fixture.step(
      0, .message(Fixture.hello, from: Endpoint(NodeID(1))), adding: [.reply(RequestID(4), .served(by: NodeID(2)))])
    #expect(fixture.violatedNames == (serves ? [] : ["owner-serves"]))
  }

  @Test("Sending a message to a node that is not a neighbor violates links-are-kept", arguments: [UInt32(1), 2])
  func unknownIDs(_ receiver: UInt32) throws {
    var fixture = try Fixture()
    fixture.step(
      0, .message(Fixture.hello, from: Endpoint(NodeID(1))),
      adding: [.send(Fixture.hello, to: Endpoint(NodeID(receiver)), after: nil, under: nil)])
    #expect(fixture.violatedNames == (receiver == 1 ? [] : ["links-are-kept"]))
  }

  @Test("The checker records when a crash was first detected, and when each node learned of it")
  func detection() throws {
    var fixture = try Fixture()
    let crash = fixture.now
    fixture.checker.observeCrash(process: 2, at: crash)
    fixture.deliver(0, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    #expect(fixture.checker.detections == [fixture.now - crash])
    #expect(
      fixture.checker.spreads.map(\.number) == [3] && fixture.checker.spreads[0].knownAt[0] == nil,
      "a suspected member does not count as dead")
    fixture.deliver(0, Membership.Update(NodeID(2), .dead, incarnation: 0))
    #expect(fixture.checker.spreads[0].knownAt[0] == fixture.now && fixture.checker.spreads[0].begunAt == crash)
    #expect(fixture.checker.falseDeaths == 0 && fixture.checker.detections.count == 1)
    fixture.step(2, .started(Recovered(files: [ContiguousArray<MeshRecord>](), restarts: 1)))
    #expect(fixture.checker.spreads[0].knownAt[0] == nil && fixture.checker.spreads[0].knownAt[1] == fixture.now)
    fixture.deliver(1, Membership.Update(NodeID(0), .dead, incarnation: 0), from: 2)
    #expect(fixture.checker.falseDeaths == 1 && fixture.violatedNames == [])
  }
}
