import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import FaultlineRouting
import FaultlineTestTraits
import Testing

@Suite("A mesh node whose requests take processing time")
struct MeshServingTests {
  /// A node in the topology of `MeshTests` that serves at most two requests at once.
  static func node(_ id: UInt32) throws -> ProgramHarness<Mesh> {
    var settings = try MeshTests.settings().value
    settings.work = .constant(.milliseconds(1))
    settings.queue = 2
    settings.memory = 100
    var node = ProgramHarness(Mesh(id: NodeID(id), settings: Boxed(settings)))
    node.start()
    return node
  }

  static func ask(_ number: UInt64, _ owner: UInt32, from source: UInt32 = 0) -> MeshPacket {
    let operation = MeshOperation(key: MeshTests.requestedKey(of: owner), work: .milliseconds(7))
    return MeshPacket(from: NodeID(source), to: NodeID(owner), .ask(RequestID(number), operation))
  }

  static func works(_ effects: [Effect<Mesh>]) -> [(work: UInt64, demand: Demand)] {
    effects.compactMap { if case .work(let work, let demand) = $0 { (work.rawValue, demand) } else { nil } }
  }

  static func registry(_ version: UInt64, without node: UInt32, _ serviceState: Registry.ServiceState = .drained)
    -> Registry
  {
    var registry = Registry()
    registry.apply(Registry.Decision(NodeID(node), serviceState), version: version)
    return registry
  }

  // MARK: Work

  @Test("A node answers a request when its work is done")
  func works() throws {
    var node = try Self.node(3)
    let effects = node.hear(.packet(Self.ask(9, 3)), from: 2)
    #expect(sends(effects).isEmpty)
    #expect(Self.works(effects).map(\.demand) == [Demand(time: .milliseconds(7), memory: 100)])
    let answer = MeshTests.packets(node.step(.workDone(WorkID(0))))
    #expect(answer.map(\.to) == [2] && answer[0].packet.content == .answer(RequestID(9)))
    #expect(sends(node.step(.workDone(WorkID(0)))).isEmpty, "no request gets two responses")
  }

  @Test("A node rejects requests beyond its capacity, and accepts more when one is done")
  func rejects() throws {
    var node = try Self.node(3)
    for number: UInt64 in 1...2 { node.hear(.packet(Self.ask(number, 3)), from: 2) }
    let rejection = MeshTests.packets(node.hear(.packet(Self.ask(3, 3)), from: 2))
    #expect(rejection.map(\.packet.content) == [.rejection(RequestID(3))])
    #expect(rejection[0].packet.destination == NodeID(0))
    let operation = MeshOperation(key: MeshTests.requestedKey(of: 3))
    #expect(replies(node.step(.request(RequestID(4), operation))) == [.overloaded])
    node.step(.workDone(WorkID(0)))
    #expect(Self.works(node.hear(.packet(Self.ask(5, 3)), from: 2)).map(\.work) == [2])
  }

  @Test(
    "A node's own request ends when its work is done or its timeout expires",
    arguments: [true, false])
  func own(inTime: Bool) throws {
    var node = try Self.node(3)
    let operation = MeshOperation(key: MeshTests.requestedKey(of: 3), work: .milliseconds(7))
    #expect(replies(node.step(.request(RequestID(1), operation))).isEmpty)
    if inTime {
      #expect(replies(node.step(.workDone(WorkID(0)))) == [.served(by: NodeID(3))])
      #expect(replies(node.step(.timerFired(TimerID(2)), after: .seconds(1))).isEmpty)
    } else {
      #expect(replies(node.step(.timerFired(TimerID(2)), after: .seconds(1))) == [.timedOut])
      #expect(replies(node.step(.workDone(WorkID(0)))).isEmpty)
    }
  }

  @Test("A request that its owner rejects fails as overloaded")
  func refused() throws {
    var node = try Self.node(0)
    node.step(.request(RequestID(1), MeshOperation(key: MeshTests.requestedKey(of: 3))))
    let rejection = MeshMessage.packet(MeshPacket(from: NodeID(3), to: NodeID(0), .rejection(RequestID(1))))
    #expect(replies(node.hear(rejection, from: 1)) == [.overloaded])
    #expect(replies(node.hear(rejection, from: 1)).isEmpty)
  }

  // MARK: Owners

  @Test("A node adopts and forwards a newer registry, and ignores an older one")
  func adopts() throws {
    var node = try Self.node(1)
    let second = Self.registry(2, without: 3)
    let told = sends(node.hear(.registry(second), from: 0))
    #expect(told.map(\.to) == [2] && told[0].message == .registry(second))
    #expect(sends(node.hear(.registry(second), from: 2)).isEmpty)
    #expect(sends(node.hear(.registry(Self.registry(1, without: 0)), from: 0)).isEmpty)
    #expect(node.program.registry == second)
  }

  @Test("A neighbor whose hello shows an older registry is sent the newer one", arguments: [UInt64(4), 5, 6])
  func propagates(version: UInt64) throws {
    var node = try Self.node(1)
    node.hear(.registry(Self.registry(5, without: 3)), from: 0)
    let hello = Hello(number: 1, heard: 0, ago: 0, missed: 0, registry: version)
    let told = sends(node.hear(.hello(hello), from: 2))
    #expect(told.map(\.to) == (version < 5 ? [2] : []))
    let hellos = sends(node.step(.timerFired(TimerID(0)))).compactMap { send -> UInt64? in
      if case .hello(let hello) = send.message { hello.registry } else { nil }
    }
    #expect(hellos == [5, 5])
  }

  @Test("Requests go to the current owner of their key, and a former owner forwards them")
  func newOwner() throws {
    let registry = Self.registry(1, without: 3)
    let key = MeshTests.requestedKey(of: 3)
    let owner = registry.owner(of: key, nodes: 4)
    #expect(owner != NodeID(3))
    var former = try Self.node(3)
    former.hear(.registry(registry), from: 2)
    let passed = MeshTests.packets(former.hear(.packet(Self.ask(9, 3)), from: 2))
    #expect(passed.map(\.packet.destination) == [owner] && passed.map(\.packet.source) == [NodeID(0)])
    var asker = try Self.node(0)
    asker.hear(.registry(registry), from: 1)
    let effects = asker.step(.request(RequestID(1), MeshOperation(key: key)))
    if owner == NodeID(0) {
      #expect(Self.works(effects).count == 1)
    } else {
      #expect(MeshTests.packets(effects).map(\.packet.destination) == [owner])
    }
  }

  @Test(
    "A request that returns to its sender, which now owns the key, ends exactly once",
    arguments: [true, false], [true, false])
  func comesBack(works: Bool, isFull: Bool) throws {
    let registry = Self.registry(1, without: 3)
    let key = try #require(
      (0..<1_000).first {
        Registry().owner(of: $0, nodes: 4) == NodeID(3) && registry.owner(of: $0, nodes: 4) == NodeID(0)
      })
    let operation = MeshOperation(key: key, work: .milliseconds(7))
    var node = works ? try Self.node(0) : try MeshTests.node(0)
    if isFull { for number: UInt64 in 1...2 { node.hear(.packet(Self.ask(number, 0, from: 1)), from: 1) } }
    let asked = MeshTests.packets(node.step(.request(RequestID(9), operation)))
    #expect(asked.map(\.packet.destination) == [NodeID(3)])
    node.hear(.registry(registry), from: 1)
    let back = MeshMessage.packet(MeshPacket(from: NodeID(0), to: NodeID(0), hops: 4, asked[0].packet.content))
    var outcomes = replies(node.hear(back, from: 1))
    outcomes += replies(node.step(.workDone(WorkID(0))))
    // Duplicates and an expired timeout change nothing.
    outcomes += replies(node.hear(back, from: 1))
    outcomes += replies(node.step(.timerFired(TimerID(2)), after: .seconds(2)))
    outcomes += replies(node.hear(back, from: 1))
    for work: UInt64 in 1...3 { outcomes += replies(node.step(.workDone(WorkID(work)))) }
    #expect(outcomes == [works && isFull ? .overloaded : .served(by: NodeID(0))])
  }

  @Test("A node without healing ignores experience, acknowledgements, proposals and coordinator messages", .slow)
  func noHealing() throws {
    var node = try Self.node(1)
    for message in MeshCodecTests.messages where [9, 10, 13, 14].contains(message.kind) {
      var message = message
      if case .packet(let packet) = message {
        message = .packet(MeshPacket(from: NodeID(0), to: NodeID(1), packet.content))
      }
      // Any message shows that the neighbor is alive.
      node.hear(.learned(number: 0, of: 0, in: 0), from: 0)
      let before = "\(node.program)"
      #expect(node.hear(message, from: 0).isEmpty)
      #expect("\(node.program)" == before)
    }
  }
}
