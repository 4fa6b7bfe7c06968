import FaultlineReplication
import Testing

@Suite("Replication and garbage collection")
struct ReplicatorTests {
  typealias Members = RemoveWinsSet<Int>

  struct Group {
    var replicas: [Replicator<Members>]
    var bytes = 0

    init(evictAfter: Nanoseconds? = nil) {
      let nodes = (0..<3).map { NodeID($0) }
      replicas = nodes.map {
        Replicator(ReplicaID($0), members: nodes, settings: ReplicatorSettings(evictAfter: evictAfter))
      }
    }

    mutating func add(_ element: Int, at node: Int) {
      replicas[node].change(at: .zero) { $0.add(element, by: $1.replica) }
    }
    mutating func remove(_ element: Int, at node: Int) {
      replicas[node].change(at: .zero) { $0.remove(element, by: $1.replica) }
    }

    mutating func send(from: Int, to: Int) throws {
      var message: SyncMessage? = replicas[from].message(for: NodeID(UInt32(to)))
      while let encoded = message?.encoded() {
        bytes += encoded.count
        message =
          replicas[message?.sender.node.index == from ? to : from].receive(try SyncMessage(decoding: encoded)).reply
      }
    }

    /// Synchronizes these nodes and collects garbage once per second.
    mutating func run(_ nodes: [Int], seconds: Range<Int64>) throws {
      for second in seconds {
        for from in nodes { replicas[from].collect(at: .zero + .seconds(second)) }
        for from in nodes { for to in nodes where to != from { try send(from: from, to: to) } }
      }
    }
  }

  @Test("A tombstone is kept for an offline member, and then wins over that member's addition")
  func waits() throws {
    var group = Group()
    group.remove(1, at: 0)
    group.add(1, at: 2)
    try group.run([0, 1], seconds: 0..<100)
    #expect(group.replicas[0].state.tombstones == 1 && group.replicas[0].unconfirmed == [NodeID(2)])
    try group.run([0, 1, 2], seconds: 100..<104)
    #expect(group.replicas.allSatisfy { $0.state.elements.isEmpty && $0.state.tombstones == 0 })
  }

  @Test("An acknowledgement confirms nothing while its sender has changes that the receiver lacks")
  func unseenChanges() throws {
    var group = Group()
    group.remove(1, at: 0)
    group.add(1, at: 2)
    group.replicas[0].collect(at: .zero)
    for peer in 1...2 { try group.send(from: 0, to: peer) }
    #expect(group.replicas[0].collect(at: .zero) == nil && group.replicas[0].unconfirmed == [NodeID(2)])
  }

  @Test("An evicted member keeps its changes, and does not resurrect removed elements")
  func eviction() throws {
    var group = Group(evictAfter: .seconds(10))
    for element in 1...2 { group.add(element, at: 0) }
    try group.run([0, 1, 2], seconds: 0..<1)
    for element in 1...2 { group.remove(element, at: 0) }
    for element in 2...3 { group.add(element, at: 2) }
    try group.run([0, 1], seconds: 1..<12)
    #expect(group.replicas[0].state.tombstones == 2)
    try group.run([0, 1], seconds: 12..<13)
    #expect(group.replicas[0].state.tombstones == 0)
    try group.run([0, 1, 2], seconds: 13..<14)
    #expect(group.replicas.allSatisfy { $0.state.elements == [2, 3] })
  }

  @Test("A minority evicts no member, and the eviction timeout starts once it regains a majority")
  func minority() throws {
    var group = Group(evictAfter: .seconds(10))
    group.remove(1, at: 0)
    try group.run([0], seconds: 0..<100)
    try group.run([0, 1], seconds: 100..<105)
    #expect(group.replicas[0].state.tombstones == 1)
  }

  @Test("A message for another member is ignored, because it would leave a gap")
  func misdelivered() throws {
    var group = Group()
    group.add(1, at: 0)
    try group.send(from: 0, to: 1)
    group.add(2, at: 0)
    group.replicas[2].receive(group.replicas[0].message(for: NodeID(1)))
    #expect(group.replicas[2].snapshot == Versioned())
  }

  @Test("A restarted replica is sent only what it lacks")
  func digests() throws {
    var group = Group()
    for element in 0..<5_000 { group.add(element, at: 0) }
    try group.send(from: 0, to: 1)
    #expect(group.bytes < group.replicas[0].snapshot.wireSize / 4, "the first transfer is compressed")
    group.replicas[1] = Replicator(
      ReplicaID(NodeID(1), incarnation: 1), members: [NodeID(0), NodeID(1)],
      stored: [try Versioned(bytes: group.replicas[1].snapshot.bytes)])
    group.remove(7, at: 0)
    group.bytes = 0
    try group.send(from: 1, to: 0)
    try group.send(from: 0, to: 1)
    #expect(group.replicas[0].snapshot == group.replicas[1].snapshot && group.bytes < 1_000)
  }
}
