import FaultlineNode
import FaultlinePrimitives
import FaultlineReplicaProgram
import FaultlineReplication
import FaultlineTestTraits
import Testing

@Suite("A replica of shared objects")
struct ReplicaTests {
  static func node(_ id: UInt32 = 0, nodes: Int = 4, fanout: Int = 1, deltas: Int = 8) -> ProgramHarness<Replica> {
    var settings = ReplicaSettings(nodes: nodes, interval: .milliseconds(100), fanout: fanout, deltas: deltas)
    settings.replication.catchUp = .state
    return ProgramHarness(Replica(id: NodeID(id), settings: settings))
  }

  static func message(_ content: SyncMessage<SharedObjects>.Content, from node: UInt32) -> ReplicaMessage {
    ReplicaMessage(
      SyncMessage(from: ReplicaID(NodeID(node)), to: NodeID(1 - node), known: VersionVector(), content))
  }

  static func submit(
    _ node: inout ProgramHarness<Replica>, _ number: UInt64, _ operation: ReplicaOperation
  ) -> [Effect<Replica>] {
    node.step(.request(RequestID(number), operation))
  }

  static func records(_ effects: [Effect<Replica>]) -> [ReplicaRecord] {
    effects.compactMap { effect in
      switch effect {
      case .append(let record, _), .replace(_, let record): record
      default: nil
      }
    }
  }

  static func parcels(_ effects: [Effect<Replica>]) -> [(
    to: UInt32, parcel: DeltaSync<Versioned<SharedObjects>>.Parcel
  )] {
    sends(effects).compactMap { send in
      if case .parcel(let parcel) = send.message.content.content { (UInt32(send.to), parcel) } else { nil }
    }
  }

  @Test("The description of a delta lists its changes and the versions that its sender knows")
  func descriptions() throws {
    var node = Self.node()
    node.start()
    _ = Self.submit(&node, 1, .put(3, 40))
    _ = Self.submit(&node, 2, .increment(2))
    _ = node.step(.writeCompleted(WriteToken(1)))
    let sent = sends(node.step(.timerFired(TimerID(0))))
    let words = try #require(sent.first).message.summary
    #expect(words == "up to 2 of incarnation 0, version n1 to 2, counter 2, map 3 is 40")
  }

  @Test("A replica answers a request only after everything in the response is on disk")
  func answers() {
    var node = Self.node()
    node.start()
    #expect(replies(Self.submit(&node, 1, .increment(2))).isEmpty)
    #expect(replies(Self.submit(&node, 2, .read)).isEmpty, "the value is not durable yet")
    let answers = replies(node.step(.writeCompleted(WriteToken(1))))
    guard answers.count == 2, case .read(let reading) = answers[1] else {
      Issue.record("a change and a read were not answered")
      return
    }
    #expect(answers[0] == .done && reading.counter == 2)
    #expect(replies(Self.submit(&node, 4, .read)) == [.read(reading)], "nothing to wait for")
    #expect(replies(Self.submit(&node, 3, .remove(1))) == [.done], "nothing to remove, and nothing to wait for")
  }

  @Test("A replica sends deltas to other nodes, never to itself, and only after writing them")
  func propagates() {
    var node = Self.node(2)
    node.start()
    _ = Self.submit(&node, 1, .add(5))
    for _ in 0..<50 {
      let told = sends(node.step(.timerFired(TimerID(0))))
      #expect(told.count == 1 && told.allSatisfy { $0.to != 2 && $0.to < 4 && $0.after == WriteToken(1) })
    }
  }

  @Test("A replica stores a received delta once, and acknowledges it after the write")
  func receives() {
    var (source, node) = (Self.node(0), Self.node(1))
    source.start()
    node.start()
    _ = Self.submit(&source, 1, .write(7))
    let state = source.program.replicator.snapshot
    let parcel = Self.message(.parcel(.init(incarnation: 0, number: 1, receiver: nil, state: state)), from: 0)
    let first = node.hear(parcel, from: 0)
    #expect(Self.records(first).count == 1 && node.program.objects.register.value == 7)
    #expect(sends(first).map(\.message.content.content) == [.acknowledgement(number: 1, of: 0)])
    #expect(sends(first).map(\.after) == [WriteToken(1)])
    #expect(Self.records(node.hear(parcel, from: 0)).isEmpty, "nothing new, nothing written")
  }

  @Test("A delta for another incarnation of its receiver is neither merged nor acknowledged")
  func gap() {
    var node = Self.node(1)
    node.start()
    var elsewhere = Versioned<SharedObjects>()
    elsewhere.state.counter.add(1, by: ReplicaID(NodeID(0)))
    let late = DeltaSync<Versioned<SharedObjects>>.Parcel(incarnation: 0, number: 3, receiver: 5, state: elsewhere)
    #expect(node.hear(Self.message(.parcel(late), from: 0), from: 0).isEmpty)
    #expect(node.program.objects == SharedObjects())
  }

  @Test("A replica sends its full state until it gets an acknowledgement, then only deltas")
  func deltas() {
    var node = Self.node(0, nodes: 2)
    node.start()
    _ = Self.submit(&node, 1, .increment(1))
    var told = Self.parcels(node.step(.timerFired(TimerID(0))))
    #expect(told.map(\.parcel.receiver) == [nil])
    node.hear(Self.message(.acknowledgement(number: 1, of: 0), from: 1), from: 1)
    _ = Self.submit(&node, 2, .add(9))
    told = Self.parcels(node.step(.timerFired(TimerID(0))))
    #expect(told.map(\.parcel.receiver) == [0] && told[0].parcel.state.state.counter.value == 0)
    #expect(told[0].parcel.state.state.set.elements == [9])
  }

  @Test("A restarted replica has its stored state, a new replica ID and a clock that is not behind")
  func restarts() throws {
    var node = Self.node()
    node.start()
    let written = Self.records(Self.submit(&node, 1, .write(3)) + Self.submit(&node, 2, .add(1)))
    let before = try #require(node.program.objects.register.written?.at)
    var next = Self.node()
    _ = next.step(.started(Recovered(files: [ContiguousArray(written)], restarts: 1)))
    #expect(next.program.objects == node.program.objects)
    #expect(next.program.replica != node.program.replica && next.program.replica.node == NodeID(0))
    _ = Self.submit(&next, 3, .write(4))
    #expect(try #require(next.program.objects.register.written?.at) > before)
  }

  @Test("A restarting replica truncates its file at a torn record")
  func torn() {
    var node = Self.node()
    node.start()
    let written = Self.records(Self.submit(&node, 1, .add(1)) + Self.submit(&node, 2, .add(2)))
    var next = Self.node()
    let file = StoredFile(ContiguousArray(written), damagedRecords: [.init(position: 1, kind: .torn)])
    let effects = next.step(.started(Recovered(files: [file], restarts: 1)))
    #expect(next.program.objects.set.elements == [1])
    let cuts = effects.compactMap { if case .truncate(_, let keeping) = $0 { keeping } else { nil } }
    #expect(cuts == [1])
  }

  @Test("A replica compacts its file, which never holds more than 64 records")
  func compacts() {
    var node = Self.node()
    node.start()
    var kept: [ReplicaRecord] = []
    for number in 0..<500 {
      for effect in Self.submit(&node, UInt64(number), .increment(1)) {
        switch effect {
        case .append(let record, _): kept.append(record)
        case .replace(_, let record): kept = [record]
        default: break
        }
      }
      #expect(kept.count <= 64)
    }
    var next = Self.node()
    _ = next.step(.started(Recovered(files: [ContiguousArray(kept)], restarts: 1)))
    #expect(next.program.objects.counter.value == 500)
  }

  @Test("Until a file replacement is on disk, each change replaces the file again")
  func replacing() {
    var node = Self.node()
    node.start()
    var replaced: [UInt64] = []
    for number in UInt64(1)...70 {
      let effects = Self.submit(&node, number, .increment(1))
      if effects.contains(where: { if case .replace = $0 { true } else { false } }) { replaced.append(number) }
    }
    #expect(replaced == [65, 66, 67, 68, 69, 70])
    node.step(.writeCompleted(WriteToken(70)))
    #expect(!Self.submit(&node, 71, .increment(1)).contains { if case .replace = $0 { true } else { false } })
  }

  @Test("A replica sends deltas to as many different peers as its fanout")
  func fanout() {
    var node = Self.node(0, nodes: 6, fanout: 5)
    node.start()
    for _ in 0..<20 { #expect(Set(sends(node.step(.timerFired(TimerID(0)))).map(\.to)) == [1, 2, 3, 4, 5]) }
  }

  @Test("A replica whose write fails exits")
  func failedWrite() {
    var node = Self.node()
    node.start()
    guard case .exit? = node.step(.writeFailed(WriteToken(1))).first else {
      Issue.record("the node continued after a failed write")
      return
    }
  }

  @Test("The number of an object is its index among all objects")
  func numbers() {
    #expect(SharedObject.allCases.map { Int($0.number) } == Array(SharedObject.allCases.indices))
  }

  @Test("The tombstones of the shared objects are those of all their properties")
  func tombstones() {
    var node = Self.node()
    node.start()
    let source = ReplicaSource(objects: SharedObject.allCases)
    for number in UInt64(0)..<300 {
      _ = Self.submit(&node, number, source.request(number: number, choices: Choices(seed: number)))
    }
    let objects = node.program.objects
    let counts = Mirror(reflecting: objects).children.compactMap { ($0.value as? any CRDT)?.tombstones }
    #expect(counts.count == SharedObject.allCases.count)
    #expect(counts.count { $0 > 0 } >= 3)
    #expect(objects.tombstones == counts.reduce(0, +))
  }

  @Test("A message round-trips through encoding, and truncated bytes are rejected", arguments: sampled(0..<30))
  func codec(seed: UInt64) throws {
    var node = Self.node()
    node.start()
    for number in UInt64(0)..<20 {
      let operation = ReplicaSource(objects: SharedObject.allCases).request(
        number: number, choices: Choices(seed: seed))
      _ = Self.submit(&node, number, operation)
    }
    let contents: [SyncMessage<SharedObjects>.Content] = [
      .parcel(.init(incarnation: 3, number: seed, receiver: 2, state: node.program.replicator.snapshot)),
      .acknowledgement(number: seed, of: 1), .digestRequest, .digest([1, 2, 3]),
    ]
    let messages =
      sends(node.step(.timerFired(TimerID(0)))).map(\.message) + contents.map { Self.message($0, from: 1) }
    for message in messages {
      var writer = WireWriter()
      message.encode(into: &writer)
      #expect(writer.bytes.count == message.wireSize && writer.bytes.first == message.kind)
      var reader = WireReader(writer.bytes)
      #expect(try ReplicaMessage.decode(from: &reader) == message)
      for length in stride(from: 0, to: writer.bytes.count, by: 7) {
        var reader = WireReader(Array(writer.bytes.prefix(length)))
        #expect(throws: WireError.self) { try ReplicaMessage.decode(from: &reader) }
      }
    }
  }
}
