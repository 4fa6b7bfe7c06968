import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Partitions")
struct PartitionTests {
  /// The pairs of sender and receiver whose messages arrive during the partition, if all nodes send to all.
  static func reachablePairs(
    _ shape: PartitionShape, nodes: Int, seed: UInt64 = 1, domains: FailureDomains = FailureDomains()
  ) -> Set<[Int]> {
    let probes = (0..<nodes).map { index in
      Probe((0..<nodes).filter { $0 != index }.map { (.milliseconds(20), .send(UInt64(index), to: UInt32($0))) })
    }
    let fault = PlannedFault.once(at: .milliseconds(10), for: .milliseconds(100), .partition(shape, hold: false))
    var harness = ProbeHarness(probes, seed: seed, faults: [fault], domains: domains)
    harness.run(for: .milliseconds(100))
    var pairs: Set<[Int]> = []
    for index in 0..<nodes { for number in harness[index].numbers { pairs.insert([Int(number), index]) } }
    return pairs
  }

  static func all(_ nodes: Int, where hears: (Int, Int) -> Bool) -> Set<[Int]> {
    var pairs: Set<[Int]> = []
    for from in 0..<nodes { for to in 0..<nodes where from != to && hears(from, to) { pairs.insert([from, to]) } }
    return pairs
  }

  @Test("Isolated nodes can reach each other but no other node")
  func isolate() {
    let isolated = Self.reachablePairs(.isolate(hosts(1, 3)), nodes: 5)
    #expect(isolated == Self.all(5) { [1, 3].contains($0) == [1, 3].contains($1) })
  }

  @Test("Isolated clients cannot communicate with nodes, and nodes still reach each other")
  func clients() {
    let probes = (0..<4).map { index in
      Probe((0..<4).filter { $0 != index }.map { (.milliseconds(20), .send(UInt64(index), to: UInt32($0))) })
    }
    let fault = PlannedFault.once(
      at: .milliseconds(10), for: .milliseconds(100), .partition(.isolate(.clients), hold: false))
    var harness = ProbeHarness(probes, faults: [fault], clients: 1)
    harness.run(for: .milliseconds(100))
    #expect((0..<4).map { harness[$0].numbers.sorted() } == [[1, 2], [0, 2], [0, 1], []])
  }

  @Test("A one-way partition between two random nodes always selects different nodes")
  func randomLink() {
    for seed: UInt64 in 1...20 {
      let heard = Self.reachablePairs(.oneWay(from: .random, to: .random), nodes: 3, seed: seed)
      #expect(heard.count == 5)
    }
  }

  @Test("A one-way partition cuts at least one link, unless both sides name the same node")
  func linked() {
    let sides: [Selector] = [
      .all, .random, .majority, .minority, .some, hosts(1), hosts(0, 2), .domain(.zone, .random),
    ]
    let zones = FailureDomains(zones: (0..<3).map { HostGroup(name: "z\($0)", hosts: [NodeID($0)]) })
    for from in sides {
      for to in sides where from != hosts(1) || to != hosts(1) {
        for seed: UInt64 in 1...5 {
          let heard = Self.reachablePairs(.oneWay(from: from, to: to), nodes: 3, seed: seed, domains: zones)
          #expect(heard.count < 6, "from \(from) to \(to)")
        }
      }
    }
    #expect(Self.reachablePairs(.oneWay(from: hosts(1), to: hosts(1)), nodes: 3).count == 6)
  }

  @Test("A one-way partition leaves the other direction open")
  func oneWay() {
    let heard = Self.reachablePairs(.oneWay(from: hosts(2), to: .others), nodes: 4)
    #expect(heard == Self.all(4) { from, _ in from != 2 })
  }

  @Test("A partition separates groups, and a node outside all groups keeps its links")
  func groups() {
    let heard = Self.reachablePairs(
      .groups([[NodeID(0), NodeID(1)], [NodeID(2)]]), nodes: 4)
    #expect(heard == Self.all(4) { !($0 < 2 && $1 == 2) && !($0 == 2 && $1 < 2) })
  }

  @Test("A partition into halves has random sides of ⌊n/2⌋ and ⌈n/2⌉ nodes", arguments: [2, 4, 5])
  func halves(nodes: Int) {
    var splits: Set<Set<[Int]>> = []
    for seed in 1...30 as ClosedRange<UInt64> {
      let heard = Self.reachablePairs(.halves, nodes: nodes, seed: seed)
      let small = nodes / 2
      let large = nodes - small
      #expect(heard.count == small * (small - 1) + large * (large - 1))
      splits.insert(heard)
    }
    #expect(nodes == 2 ? splits.count == 1 : splits.count >= 3)
  }

  @Test("In a bridge partition, only one node can reach both halves")
  func bridge() {
    let heard = Self.reachablePairs(.bridge, nodes: 5)
    let reach = (0..<5).map { node in heard.count { $0[1] == node } }
    #expect(reach.sorted() == [2, 2, 2, 2, 4])
  }

  @Test("In a ring partition, each node can only reach its two neighbors")
  func ring() {
    let heard = Self.reachablePairs(.ring, nodes: 6)
    for node in 0..<6 {
      #expect(heard.count { $0[1] == node } == 2)
      #expect(heard.count { $0[0] == node } == 2)
    }
  }

  @Test("Messages in flight are lost when a partition begins, even if it heals before they arrive")
  func inFlight() {
    let cut = PlannedFault.once(
      at: .milliseconds(10), for: .milliseconds(5), .partition(.isolate(hosts(0)), hold: false))
    var harness = ProbeHarness(
      [Probe([(.milliseconds(9), .send(1, to: 1)), (.milliseconds(16), .send(2, to: 1))]), Probe()],
      network: .stream(.constant(.milliseconds(20))), faults: [cut])
    harness.run(for: .seconds(1))
    #expect(harness[1].numbers == [2])
    #expect(harness.dropped(.cut) == 1)
    #expect(harness.record(0).effects[FaultRecord.Effect.messagesCut.rawValue] == 1)
  }

  @Test("A holding partition delivers all held messages in order when it heals")
  func hold() {
    let cut = PlannedFault.once(
      at: .milliseconds(10), for: .milliseconds(50), .partition(.isolate(hosts(0)), hold: true))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 8, every: .milliseconds(10), first: .milliseconds(8))), Probe()],
      network: .stream(.constant(.milliseconds(5))), faults: [cut])
    harness.run(for: .seconds(1))
    #expect(harness[1].numbers == Array(0..<8))
    #expect(harness[1].messages[...5].allSatisfy { $0.at == .milliseconds(60) })
    #expect(harness[1].messages[6].at == .milliseconds(73))
    #expect(harness.record(0).effects[FaultRecord.Effect.messagesHeld.rawValue] == 6)
  }

  @Test("A link that several partitions cut opens when the last of them heals")
  func overlap() {
    let first = PlannedFault.once(
      1, at: .milliseconds(10), for: .milliseconds(40), .partition(.isolate(hosts(0)), hold: false))
    let second = PlannedFault.once(
      2, at: .milliseconds(30), for: .milliseconds(40),
      .partition(.oneWay(from: hosts(0), to: hosts(1)), hold: false))
    let sender = Probe(stream(to: 1, count: 10, every: .milliseconds(10), first: .milliseconds(5)))
    var harness = ProbeHarness([sender, Probe(), Probe()], faults: [first, second])
    harness.run(for: .seconds(1))
    #expect(harness[1].numbers == [0, 7, 8, 9])
    #expect(harness.record(0).effects[FaultRecord.Effect.messagesCut.rawValue] == 4)
    // Messages that the first partition already cuts are not effects of the second.
    #expect(harness.record(1).effects[FaultRecord.Effect.messagesCut.rawValue] == 2)
  }

  @Test("A link returns to its configured behavior when a link fault ends")
  func change() {
    var slow = LinkChange()
    slow.latency = .constant(.milliseconds(30))
    let fault = PlannedFault.once(
      at: .milliseconds(10), for: .milliseconds(20), .link(from: hosts(0), to: .others, slow))
    var harness = ProbeHarness(
      [
        Probe([
          (.milliseconds(5), .send(1, to: 1)), (.milliseconds(15), .send(2, to: 1)),
          (.milliseconds(60), .send(3, to: 1)),
        ]),
        Probe(),
      ], faults: [fault])
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [.milliseconds(6), .milliseconds(45), .milliseconds(61)])
    #expect(harness.record(0).effects[FaultRecord.Effect.messagesAffected.rawValue] == 1)
  }

  @Test("Messages in flight when a holding partition begins arrive before those sent during it")
  func heldInOrder() {
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 30, every: .milliseconds(1))), Probe()],
      network: .stream(.constant(.milliseconds(10))),
      faults: [
        .once(
          at: .milliseconds(5), for: .milliseconds(20),
          .partition(.oneWay(from: hosts(0), to: hosts(1)), hold: true))
      ])
    harness.run(for: .seconds(1))
    #expect(harness[1].numbers == Array(0..<30))
    #expect(harness.record(0).effects[FaultRecord.Effect.messagesHeld.rawValue] == 25)
  }
}
