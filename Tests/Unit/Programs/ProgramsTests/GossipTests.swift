import FaultlineGossipProgram
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("A gossip node")
struct GossipTests {
  static func node(_ id: UInt32 = 0, nodes: Int = 4, fanout: Int = 2) -> ProgramHarness<Gossip> {
    ProgramHarness(
      Gossip(
        id: NodeID(id), settings: GossipSettings(nodes: nodes, interval: .milliseconds(100), fanout: fanout)))
  }

  static func begin(_ node: inout ProgramHarness<Gossip>, _ number: UInt64) -> [Effect<Gossip>] {
    node.step(.request(RequestID(number), RumorSource().request(number: number, choices: Choices(seed: 1))))
  }

  @Test("A node stores each new rumor once, and keeps its rumors sorted")
  func learns() {
    var node = Self.node()
    node.start()
    node.hear(GossipMessage(rumors: [5, 2]), from: 1)
    #expect(!node.hear(GossipMessage(rumors: [3]), from: 2).isEmpty)
    #expect(node.hear(GossipMessage(rumors: [2, 3, 5]), from: 1).isEmpty, "nothing new, nothing written")
    #expect(node.program.known == [2, 3, 5])
  }

  @Test("A node sends rumors to other nodes, never to itself, and only after writing them")
  func propagates() {
    var node = Self.node(2)
    node.start()
    #expect(sends(node.step(.timerFired(TimerID(0)))).isEmpty, "the node has no rumors yet")
    node.hear(GossipMessage(rumors: [1]), from: 1)
    for _ in 0..<50 {
      let told = sends(node.step(.timerFired(TimerID(0))))
      #expect(told.count == 2)
      #expect(told.allSatisfy { $0.to != 2 && $0.to < 4 && $0.after == WriteToken(1) })
      #expect(told.allSatisfy { $0.message == GossipMessage(rumors: [1]) })
    }
  }

  @Test("A request is answered once its rumor is on disk")
  func begins() {
    var node = Self.node()
    node.start()
    #expect(replies(Self.begin(&node, 1)).isEmpty)
    #expect(replies(Self.begin(&node, 2)).isEmpty)
    #expect(replies(node.step(.writeCompleted(WriteToken(1)))) == [.begun])
    #expect(replies(node.step(.writeCompleted(WriteToken(2)))) == [.begun])
  }

  @Test("A request for a rumor that is already on disk is answered immediately")
  func beginsAgain() {
    var node = Self.node()
    node.start()
    node.hear(GossipMessage(rumors: [1]), from: 1)
    #expect(replies(Self.begin(&node, 1)).isEmpty, "not on disk yet")
    #expect(replies(node.step(.writeCompleted(WriteToken(1)))) == [.begun])
    #expect(replies(Self.begin(&node, 1)) == [.begun])
  }

  @Test("A restarted node recovers its rumors from disk")
  func restarts() {
    var node = Self.node()
    node.start()
    let written = Self.begin(&node, 7).compactMap { effect -> GossipRecord? in
      if case .replace(_, let record) = effect { record } else { nil }
    }
    var next = Self.node()
    next.start(written.map { [$0] })
    #expect(next.program.known == [7])
    #expect(sends(next.step(.timerFired(TimerID(0)))).allSatisfy { $0.message.rumors == [7] && $0.after == nil })
  }

  @Test(
    "If the two copies differ after a crash, a node rewrites both before it sends a rumor",
    arguments: [([7], [7, 8]), ([7, 8], [7]), ([], [7, 8])] as [([UInt64], [UInt64])])
  func differentCopies(first: [UInt64], second: [UInt64]) {
    var node = Self.node()
    let effects = node.start([[GossipRecord(rumors: first)], [GossipRecord(rumors: second)]])
    let written = effects.compactMap { if case .replace(_, let record) = $0 { record.rumors } else { nil } }
    #expect(written == [[7, 8], [7, 8]])
    #expect(sends(node.step(.timerFired(TimerID(0)))).map(\.after) == [WriteToken(1), WriteToken(1)])
  }

  @Test("A node whose write fails exits")
  func failedWrite() {
    var node = Self.node()
    node.start()
    guard case .exit? = node.step(.writeFailed(WriteToken(1))).first else {
      Issue.record("the node continued after a failed write")
      return
    }
  }
}
