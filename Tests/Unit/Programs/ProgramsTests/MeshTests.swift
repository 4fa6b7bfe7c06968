import FaultlineMembership
import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import FaultlineRouting
import Testing

@Suite("A mesh node")
struct MeshTests {
  /// Returns settings for the line topology n1 – n2 – n3 – n4.
  static func settings(hello: Nanoseconds? = .milliseconds(100)) throws -> Boxed<MeshSettings> {
    let links = (0..<3).map { Edge(NodeID($0), NodeID($0 + 1)) }
    return Boxed(
      MeshSettings(
        topology: try Topology(nodes: 4, shape: .listed(links)), membership: .standard, routing: .standard,
        hello: hello, timeout: .seconds(1)))
  }

  static func node(_ id: UInt32, hello: Nanoseconds? = .milliseconds(100)) throws -> ProgramHarness<Mesh> {
    var node = ProgramHarness(Mesh(id: NodeID(id), settings: try settings(hello: hello)))
    node.start()
    return node
  }

  static func packets(_ effects: [Effect<Mesh>]) -> [(to: UInt32, packet: MeshPacket)] {
    sends(effects).compactMap { send in
      if case .packet(let packet) = send.message { (send.to, packet) } else { nil }
    }
  }

  static func ask(_ node: inout ProgramHarness<Mesh>, _ number: UInt64, key: UInt64) -> [Effect<Mesh>] {
    let operation = (0..<UInt64.max).lazy.map { MeshSource().request(number: $0, choices: Choices(seed: 1)) }
      .first { $0.key == key }!
    return node.step(.request(RequestID(number), operation))
  }

  /// A key that the workload requests and that this node owns.
  static func requestedKey(of owner: UInt32) -> UInt64 {
    (0..<UInt64.max).lazy.map { MeshSource().request(number: $0, choices: Choices(seed: 1)).key }
      .first { Registry().owner(of: $0, nodes: 4) == NodeID(owner) }!
  }

  static func hello(_ number: UInt32) -> MeshMessage {
    .hello(Hello(number: number, heard: 0, ago: 0, missed: 0, registry: 0))
  }

  @Test("Keys are spread evenly over the nodes")
  func owners() {
    var counts = [0, 0, 0, 0]
    for key in 0..<UInt64(40_000) { counts[Registry().owner(of: key, nodes: 4).index] += 1 }
    #expect(counts.allSatisfy { (9_500...10_500).contains($0) })
  }

  @Test("A node serves its own keys immediately and forwards other requests toward their owner")
  func routesRequests() throws {
    var node = try Self.node(0)
    #expect(replies(Self.ask(&node, 1, key: Self.requestedKey(of: 0))) == [.served(by: NodeID(0))])
    let sent = Self.packets(Self.ask(&node, 2, key: Self.requestedKey(of: 3)))
    #expect(sent.map(\.to) == [1] && sent[0].packet.destination == NodeID(3))
  }

  @Test("A node forwards packets for others, and answers requests for its own keys")
  func forwards() throws {
    let key = Self.requestedKey(of: 3)
    let packet = MeshPacket(from: NodeID(0), to: NodeID(3), .ask(RequestID(9), MeshOperation(key: key)))
    var between = try Self.node(1)
    let handed = Self.packets(between.hear(.packet(packet), from: 0))
    #expect(handed.map(\.to) == [2] && handed[0].packet.hops == 1)
    var owner = try Self.node(3)
    let answered = Self.packets(owner.hear(.packet(handed[0].packet), from: 2))
    #expect(answered.map(\.to) == [2] && answered[0].packet.content == .answer(RequestID(9)))
    #expect(answered[0].packet.destination == NodeID(0))
    var other = try Self.node(2)
    let astray = MeshPacket(from: NodeID(0), to: NodeID(2), .ask(RequestID(9), MeshOperation(key: key)))
    let passed = Self.packets(other.hear(.packet(astray), from: 1))
    #expect(passed.map(\.to) == [3] && passed[0].packet.destination == NodeID(3), "only the owner serves a key")
    #expect(passed[0].packet.source == NodeID(0) && passed[0].packet.content == astray.content)
  }

  @Test("A packet is dropped after as many hops as there are nodes", arguments: [UInt16(3), 4])
  func hopLimit(_ hops: UInt16) throws {
    var node = try Self.node(1)
    let packet = MeshPacket(from: NodeID(0), to: NodeID(3), hops: hops, .answer(RequestID(1)))
    #expect(Self.packets(node.hear(.packet(packet), from: 0)).isEmpty == (hops == 4))
  }

  @Test("A request ends with its first response, or when its timeout expires")
  func answers() throws {
    var node = try Self.node(0)
    let key = Self.requestedKey(of: 2)
    _ = Self.ask(&node, 1, key: key)
    _ = Self.ask(&node, 2, key: key)
    let answer = MeshMessage.packet(MeshPacket(from: NodeID(2), to: NodeID(0), .answer(RequestID(1))))
    #expect(replies(node.hear(answer, from: 1)) == [.served(by: NodeID(2))])
    #expect(replies(node.hear(answer, from: 1)).isEmpty)
    #expect(
      replies(node.step(.timerFired(TimerID(2)), after: .milliseconds(10))).isEmpty, "the timeout has not expired")
    #expect(replies(node.step(.timerFired(TimerID(2)), after: .seconds(1))) == [.timedOut])
  }

  @Test("A link is down after three silent rounds, and then carries only hellos")
  func silence() throws {
    var node = try Self.node(1)
    var number: UInt32 = 0
    func round(_ heard: [UInt32]) {
      number += 1
      for neighbor in heard { node.hear(Self.hello(number), from: neighbor) }
      let hellos = sends(node.step(.timerFired(TimerID(0)))).filter { $0.message.kind == 0 }
      #expect(hellos.map(\.to) == [0, 2], "hellos continue, so that the link can recover")
    }
    let key = Self.requestedKey(of: 3)
    for _ in 0..<2 { round([0]) }
    #expect(Self.packets(Self.ask(&node, 1, key: key)).map(\.to) == [2])
    round([0])
    #expect(replies(Self.ask(&node, 2, key: key)) == [.unreachable])
    for _ in 0..<2 { round([0, 2]) }
    #expect(replies(Self.ask(&node, 3, key: key)) == [.unreachable], "two good rounds do not restore the link")
    round([0, 2])
    #expect(Self.packets(Self.ask(&node, 4, key: key)).map(\.to) == [2])
  }

  @Test("Without hellos every link counts as working")
  func noHellos() throws {
    var node = try Self.node(0, hello: nil)
    for _ in 0..<20 { #expect(!sends(node.step(.timerFired(TimerID(1)))).contains { $0.message.kind == 0 }) }
    #expect(Self.packets(Self.ask(&node, 1, key: Self.requestedKey(of: 1))).map(\.to) == [1])
  }

  @Test("Membership probes and their acks are routed across the mesh")
  func probes() throws {
    var node = try Self.node(0)
    let ping = try #require(
      (0..<20).lazy.map { _ in Self.packets(node.step(.timerFired(TimerID(3)))) }.first { !$0.isEmpty }?.first)
    #expect(ping.to == 1, "the ping goes to the only neighbor")
    var target = try Self.node(ping.packet.destination.rawValue)
    let ack = Self.packets(target.hear(.packet(ping.packet), from: ping.packet.destination.rawValue - 1))
    #expect(ack.count == 1 && ack[0].packet.destination == NodeID(0))
    guard case .membership(let message) = ack[0].packet.content else {
      Issue.record("expected a membership message as the ack")
      return
    }
    #expect(message.form == .ack)
  }
}
