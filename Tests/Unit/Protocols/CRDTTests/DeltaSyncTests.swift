import FaultlineCRDT
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Delta synchronization")
struct DeltaSyncTests {
  let peer = NodeID(1)
  let other = NodeID(2)

  /// A replica of a counter.
  private struct Source {
    var state = GCounter()
    var sync: DeltaSync<GCounter>

    init(incarnation: UInt32 = 0, capacity: Int = 4) {
      sync = DeltaSync(incarnation: incarnation, capacity: capacity)
    }

    mutating func count(by replica: UInt32 = 0, from peer: ReplicaID? = nil) {
      sync.record(state.add(1, by: ReplicaID(NodeID(replica))), from: peer)
    }

    func parcel(_ peer: NodeID) -> DeltaSync<GCounter>.Parcel { sync.parcel(for: peer, of: state) }
  }

  @Test("A peer that has acknowledged nothing is sent the full state")
  func whole() {
    var source = Source()
    source.count()
    #expect(source.parcel(peer) == .init(incarnation: 0, number: 1, receiver: nil, state: source.state))
  }

  @Test("A peer that has acknowledged earlier changes is sent only later ones")
  func since() {
    var source = Source()
    source.count(by: 0)
    source.sync.acknowledge(1, of: 0, by: peer, in: 3)
    #expect(source.parcel(peer).state == GCounter() && source.parcel(peer).receiver == 3)
    source.count(by: 5)
    #expect(source.parcel(peer).state.value == 1 && source.parcel(peer).number == 2)
    #expect(source.parcel(other).state.value == 2)
  }

  @Test("A peer that lags behind the stored deltas is sent the full state")
  func lagging() {
    var source = Source(capacity: 4)
    source.count()
    source.sync.acknowledge(1, of: 0, by: peer, in: 0)
    for _ in 0..<4 { source.count() }
    #expect(source.parcel(peer).receiver == 0, "just kept")
    source.count()
    #expect(source.parcel(peer).receiver == nil)
  }

  @Test("Changes received from a peer are not sent back to it")
  func noEcho() {
    var source = Source()
    source.count()
    source.sync.acknowledge(1, of: 0, by: peer, in: 0)
    source.count(by: 1, from: ReplicaID(peer))
    #expect(source.parcel(peer).state == GCounter() && source.parcel(peer).number == 2)
    source.sync.acknowledge(1, of: 0, by: other, in: 0)
    #expect(source.parcel(other).state.value == 1)
  }

  @Test("Changes received from a peer's earlier incarnation are sent back, as it may have lost them")
  func receivedFromEarlierIncarnation() {
    var source = Source()
    source.count()
    source.sync.acknowledge(1, of: 0, by: peer, in: 1)
    source.count(by: 1, from: ReplicaID(peer, incarnation: 0))
    #expect(source.parcel(peer).receiver == 1 && source.parcel(peer).state.value == 1)
  }

  @Test("A late acknowledgement does not undo a newer one")
  func late() {
    var source = Source()
    for _ in 0..<3 { source.count() }
    source.sync.acknowledge(3, of: 0, by: peer, in: 0)
    source.sync.acknowledge(1, of: 0, by: peer, in: 0)
    #expect(source.parcel(peer).state == GCounter())
    source.sync.acknowledge(9, of: 0, by: peer, in: 0)
    #expect(source.parcel(peer).number == 3, "an acknowledgement of unsent changes is ignored")
  }

  @Test("A restarted peer is sent the full state, as it may have lost everything")
  func newIncarnation() {
    var source = Source()
    source.count()
    source.sync.acknowledge(1, of: 0, by: peer, in: 0)
    source.sync.observe(peer, in: 1)
    #expect(source.parcel(peer).receiver == nil)
    source.sync.acknowledge(1, of: 0, by: peer, in: 1)
    source.sync.acknowledge(1, of: 0, by: peer, in: 0)
    source.sync.observe(peer, in: 0)
    #expect(source.parcel(peer).receiver == 1, "messages from the previous incarnation are ignored")
  }

  @Test("Acknowledgements for a replica's own earlier incarnation are ignored")
  func ownEarlierIncarnation() {
    var source = Source(incarnation: 2)
    source.count()
    source.sync.acknowledge(1, of: 1, by: peer, in: 0)
    #expect(source.parcel(peer).receiver == nil)
  }

  @Test("A replica merges only deltas for its current incarnation, but any full state")
  func incarnationMatch() {
    let sync = DeltaSync<GCounter>(incarnation: 4, capacity: 1)
    #expect(sync.canMerge(.init(incarnation: 0, number: 1, receiver: nil, state: GCounter())))
    #expect(sync.canMerge(.init(incarnation: 0, number: 1, receiver: 4, state: GCounter())))
    #expect(!sync.canMerge(.init(incarnation: 0, number: 1, receiver: 3, state: GCounter())))
  }

  /// A replica that records which changes it has, so that missing earlier changes show as a gap.
  private struct TrackingReplica {
    let id: NodeID
    var state = CausalContext()
    var sync: DeltaSync<CausalContext>

    init(_ id: Int, incarnation: UInt32) {
      self.id = NodeID(UInt32(id))
      sync = DeltaSync(incarnation: incarnation, capacity: 3)
    }

    mutating func change() {
      var delta = CausalContext()
      delta.insert(state.next(ReplicaID(id, incarnation: sync.incarnation)))
      sync.record(delta)
    }

    /// Whether a replica has more than one range of dots, or one that does not begin with its first.
    var hasGap: Bool { state.ranges.contains { $0.numbers.lowerBound != 1 } }
  }

  private struct InFlightDelta {
    let from: NodeID
    let to: Int
    let parcel: DeltaSync<CausalContext>.Parcel
  }

  private struct Receipt {
    let from: NodeID
    let incarnation: UInt32
    let to: Int
    let parcel: DeltaSync<CausalContext>.Parcel
  }

  @Test(
    "No replica receives a change before earlier ones, despite network faults and restarts",
    arguments: sampled(1...200))
  func noGaps(seed: Int) {
    var numbers = SeededRandom(seed)
    var knowers = (0..<3).map { TrackingReplica($0, incarnation: 0) }
    var letters: [InFlightDelta] = []
    var receipts: [Receipt] = []
    for _ in 0..<400 {
      let who = numbers.next(below: 3)
      switch numbers.next(below: 16) {
      case 0: knowers[who] = TrackingReplica(who, incarnation: knowers[who].sync.incarnation + 1)
      case 1...3: knowers[who].change()
      case 4...7:
        let to = (who + 1 + numbers.next(below: 2)) % 3
        let parcel = knowers[who].sync.parcel(for: NodeID(UInt32(to)), of: knowers[who].state)
        for _ in 0..<numbers.next(below: 3) {
          letters.append(InFlightDelta(from: knowers[who].id, to: to, parcel: parcel))
        }
      case 8...11 where !letters.isEmpty:
        let letter = letters.remove(at: numbers.next(below: letters.count))
        knowers[letter.to].sync.observe(letter.from, in: letter.parcel.incarnation)
        guard knowers[letter.to].sync.canMerge(letter.parcel) else { continue }
        if knowers[letter.to].state.merge(letter.parcel.state) {
          knowers[letter.to].sync.record(
            letter.parcel.state, from: ReplicaID(letter.from, incarnation: letter.parcel.incarnation))
        }
        #expect(!knowers[letter.to].hasGap)
        receipts.append(
          Receipt(
            from: knowers[letter.to].id, incarnation: knowers[letter.to].sync.incarnation, to: letter.from.index,
            parcel: letter.parcel))
      case _ where !receipts.isEmpty:
        let receipt = receipts.remove(at: numbers.next(below: receipts.count))
        knowers[receipt.to].sync.acknowledge(
          receipt.parcel.number, of: receipt.parcel.incarnation, by: receipt.from, in: receipt.incarnation)
      default: break
      }
    }
    // The network has no more faults.
    for _ in 0..<60 {
      for who in 0..<3 {
        for to in 0..<3 where to != who {
          let parcel = knowers[who].sync.parcel(for: NodeID(UInt32(to)), of: knowers[who].state)
          if knowers[to].state.merge(parcel.state) {
            knowers[to].sync.record(parcel.state, from: ReplicaID(knowers[who].id, incarnation: parcel.incarnation))
          }
          let incarnation = knowers[to].sync.incarnation
          knowers[who].sync.acknowledge(parcel.number, of: parcel.incarnation, by: knowers[to].id, in: incarnation)
        }
      }
    }
    #expect(knowers[0].state == knowers[1].state && knowers[1].state == knowers[2].state)
  }

  /// A CRDT that counts how many changes were copied to build it.
  private struct Copied: CRDT {
    var changes = 0
    var copies = 0

    mutating func merge(_ other: Copied) -> Bool {
      changes += other.changes
      copies += other.copies + changes
      return true
    }

    var wireSize: Int { 0 }
    func encode(into writer: inout WireWriter) {}
    static func decode(from reader: inout WireReader) throws(WireError) -> Copied { Copied() }
    func fold(into digest: inout Digest) {}
  }

  @Test("Merging n deltas for a peer copies each change at most log n times")
  func copies() {
    var sync = DeltaSync<Copied>(incarnation: 0, capacity: 1_024)
    sync.acknowledge(0, of: 0, by: peer, in: 0)
    for _ in 0..<1_024 { sync.record(Copied(changes: 1)) }
    let sent = sync.parcel(for: peer, of: Copied()).state
    #expect(sent.changes == 1_024 && sent.copies <= 10 * 1_024)
  }
}
