import FaultlineGossipProgram
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import FaultlineTestTraits
import Testing

@Suite("Message encoding")
struct CodecTests {
  static let operations: [KVOperation] = [
    .get(KVKey(number: 1), .log), .get(KVKey(number: 1), .stale), .put(KVKey([]), []),
    .put(KVKey(number: 2), [1, 2, 3]), .delete(KVKey([0, 255])),
    .compareAndSet(KVKey(number: 3), expected: nil, new: [4]),
    .compareAndSet(KVKey(number: 3), expected: [], new: [4]),
    .compareAndSet(KVKey(number: 3), expected: [5, 6], new: []),
    .append(KVKey(number: 4), [7]), .add(KVKey(number: 5), [8, 9]),
  ]

  static let results: [KVOutcome.Result] = [
    .value(nil), .value([]), .value([7, 8]), .done, .mismatch, .refused, .unknown, .overloaded,
  ]

  static let answers: [KVResponse.Answer] =
    results.map { .outcome(KVOutcome($0, index: 4)) }
    + [.refused(leader: nil), .refused(leader: NodeID(2)), .expired]

  static let raft: [Message] = [
    .requestVote(RequestVote(term: 1, lastIndex: 2, lastTerm: 3)),
    .voteReply(VoteReply(term: 1, granted: true)), .voteReply(VoteReply(term: 1, granted: false)),
    .appendEntries(AppendEntries(term: 4, previousIndex: 3, previousTerm: 2, commit: 1, entries: [])),
    .appendEntries(
      AppendEntries(
        term: 4, previousIndex: 3, previousTerm: 2, commit: 1,
        entries: [.noop(term: 4), Entry(term: 4, command: [1, 2, 3])])),
    .appendReply(AppendReply(term: 5, result: .matched(6))),
    .appendReply(AppendReply(term: 5, result: .rejected(previous: 6, conflictTerm: 7, conflictIndex: 8))),
    .appendReply(AppendReply(term: 5, round: 9, result: .stale)),
    .requestVote(RequestVote(term: 1, lastIndex: 2, lastTerm: 3, isPreVote: true)),
    .voteReply(VoteReply(term: 1, granted: true, isPreVote: true)),
    .readIndex(term: 3, ticket: 4),
    .readIndexReply(term: 3, ticket: 4, index: 5),
    .readIndexReply(term: 3, ticket: 4, index: nil),
    .installSnapshot(
      InstallSnapshot(term: 6, round: 7, name: snapshot, offset: 1, chunk: [8, 9])),
    .installSnapshot(InstallSnapshot(term: 6, round: 7, name: snapshot, offset: 1, chunk: [8, 10])),
    .snapshotReply(
      SnapshotReply(term: 6, round: 7, incarnation: 2, lost: .entries, lastIndex: 5, result: .holds(3))),
    .snapshotReply(
      SnapshotReply(term: 6, round: 7, incarnation: 2, lost: .nothing, lastIndex: 5, result: .refused)),
    .snapshotReply(SnapshotReply(term: 6, round: 7, incarnation: 2, lost: .nothing, lastIndex: 5, result: .stale)),
  ]

  static let snapshot = Snapshot.Name(lastIndex: 5, lastTerm: 4, size: 3, fingerprint: 99)

  static let messages: [KVMessage] =
    raft.map { .raft($0) }
    + raft.map { .raft($0.written(in: .lowest), WireHeader(version: .lowest, highest: .newest)) }
    + [.versionRefused(WireHeader(version: .lowest, highest: .newest))]
    + operations.map {
      .request(
        KVRequest(request: RequestID(9), attempt: 2, session: 3, oldestOpen: RequestID(8), seen: 7, operation: $0))
    }
    + answers.map { .response(KVResponse(request: RequestID(9), attempt: 2, answer: $0)) }
    + [
      .openSession(SessionRequest(requestID: RequestID(3))),
      .sessionOpened(SessionResponse(requestID: RequestID(3), session: 4, leader: nil)),
      .sessionOpened(SessionResponse(requestID: RequestID(3), session: 0, leader: NodeID(1))),
    ]

  static func encoded(_ message: some WireMessage) -> [UInt8] {
    var writer = WireWriter()
    message.encode(into: &writer)
    return writer.bytes
  }

  static func decoded<M: WireMessage>(_ bytes: [UInt8], as type: M.Type) throws -> M {
    var reader = WireReader(bytes)
    return try M.decode(from: &reader)
  }

  static func digest(_ message: some WireMessage) -> String {
    var digest = Digest()
    message.fold(into: &digest)
    return digest.hexadecimal
  }

  @Test(
    "Every message round-trips through encoding, and has the declared size", .slow,
    arguments: 0..<messages.count)
  func roundTrip(_ number: Int) throws {
    let message = Self.messages[number]
    let bytes = Self.encoded(message)
    #expect(bytes.count == message.wireSize)
    let back = try Self.decoded(bytes, as: KVMessage.self)
    #expect(back.kind == message.kind)
    #expect(Self.digest(back) == Self.digest(message))
    #expect(Self.encoded(back) == bytes)
  }

  @Test("Different messages have different digests")
  func digests() { #expect(Set(Self.messages.map(Self.digest)).count == Self.messages.count) }

  @Test("A message with missing or extra bytes is rejected", .slow, arguments: 0..<messages.count)
  func truncated(_ number: Int) {
    let bytes = Self.encoded(Self.messages[number])
    for count in 0..<bytes.count {
      #expect(throws: WireError.self) { try Self.decoded(Array(bytes[..<count]), as: KVMessage.self) }
    }
    #expect(throws: WireError.self) { try Self.decoded(bytes + [0], as: KVMessage.self) }
  }

  @Test("Damaged and random bytes are either decoded or rejected, without a crash", .slow)
  func hostile() {
    var rng = SeededRandom(seed: 1)
    for round in 0..<20_000 {
      var bytes = Self.encoded(Self.messages[round % Self.messages.count])
      if round % 3 == 0 { bytes = rng.bytes(upTo: 80) }
      if round % 3 == 1 { bytes[Int(rng.below(UInt64(bytes.count)))] = UInt8(rng.below(256)) }
      if round % 3 == 2 { bytes[Int(rng.below(UInt64(bytes.count)))] ^= 1 << UInt8(rng.below(8)) }
      if let message = try? Self.decoded(bytes, as: KVMessage.self) {
        #expect(message.wireSize == Self.encoded(message).count)
      }
      _ = try? Self.decoded(bytes, as: GossipMessage.self)
    }
  }

  @Test("A server survives any message that can be decoded", arguments: sampled(0..<8))
  func hostileToServers(_ seed: UInt64) {
    var rng = SeededRandom(seed: seed)
    let version = WireVersion(rawValue: UInt8(1 + seed % 2))
    var server = ProgramHarness(
      RaftKV(server: NodeID(0), settings: RaftKVSettings(servers: 3, wireVersion: version)))
    server.start()
    for round in 0..<5_000 {
      var bytes = Self.encoded(Self.messages[Int(rng.below(UInt64(Self.messages.count)))])
      for _ in 0..<rng.below(4) { bytes[Int(rng.below(UInt64(bytes.count)))] = UInt8(rng.below(256)) }
      if let message = try? Self.decoded(bytes, as: KVMessage.self) {
        server.hear(message, from: UInt32(rng.below(4)))
      }
      if round % 50 == 0 { server.step(.timerFired(TimerID(0)), after: .milliseconds(400)) }
      if round % 3 == 0 { server.step(.timerFired(TimerID(2))) }
      if round % 7 == 0 { server.step(.timerFired(TimerID(1))) }
      if round % 5 == 0 { server.step(.writeCompleted(WriteToken(UInt64(round)))) }
    }
  }

  @Test("A message with the highest possible term is rejected")
  func lastTerm() {
    let message = KVMessage.raft(.voteReply(VoteReply(term: .max, granted: false)))
    #expect(throws: WireError.self) { try Self.decoded(Self.encoded(message), as: KVMessage.self) }
  }

  @Test("A gossip message round-trips through encoding", arguments: [[], [1], [1, 5, UInt64.max]])
  func gossip(_ rumors: [UInt64]) throws {
    let message = GossipMessage(rumors: rumors)
    let bytes = Self.encoded(message)
    #expect(bytes.count == message.wireSize)
    #expect(try Self.decoded(bytes, as: GossipMessage.self) == message)
    #expect(throws: WireError.self) { try Self.decoded(Array(bytes.dropLast()), as: GossipMessage.self) }
  }
}
