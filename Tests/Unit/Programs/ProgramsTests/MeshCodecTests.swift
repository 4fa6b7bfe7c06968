import FaultlineCRDT
import FaultlineControlLoop
import FaultlineHealing
import FaultlineMembership
import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import FaultlineRouting
import FaultlineTestTraits
import Testing

@Suite("Encoding of mesh messages")
struct MeshCodecTests {
  static let sharedExperience: SharedExperience = {
    var learner = SharedExperienceTests.Learner(2)
    for report in SharedExperienceTests.reports { _ = learner.learn(report) }
    return learner.sharedExperience
  }()

  static let further: [MeshPacket.Content] = {
    let report = FailureReport(
      period: .seconds(2), entries: [FailedCalls(owner: NodeID(3), share: 1_200_000)], isOverloaded: true)
    let accusation = Membership.Update(NodeID(3), .suspect, incarnation: 2).accused(by: NodeID(0))
    return [
      .failures(report), .dependency(.call(1)), .dependency(.result(1)),
      .dependency(.failed(RequestID(1))),
      .membership(
        Membership.Message(.ping, sequence: 7, initiator: NodeID(1), target: NodeID(2), updates: [accusation])),
    ]
  }()

  static let contents: [MeshPacket.Content] =
    [
      .membership(
        Membership.Message(
          .ping, sequence: 7, initiator: NodeID(1), target: NodeID(2),
          updates: [Membership.Update(NodeID(3), .suspect, incarnation: 2)])),
      .membership(Membership.Message(.ack, sequence: .max, initiator: NodeID(.max), target: NodeID(2))),
      .membership(Membership.Message(.pingRequest, sequence: 0, initiator: NodeID(1), target: NodeID(2))),
      .ask(RequestID(5), MeshOperation(key: 6)),
      .ask(RequestID(.max), MeshOperation(key: .max, work: .seconds(315_576_000))),
      .answer(RequestID(5)), .rejection(RequestID(.max)),
    ]
    + CodecTests.raft.map { .coordinators($0) } + [.call(isResponse: false), .call(isResponse: true)]
    + further + Registry.ServiceState.allCases.map { .proposal(Registry.Decision(NodeID(9), $0)) }

  static let messages: [MeshMessage] =
    [
      .hello(Hello(number: 0, heard: 0, ago: 0, missed: 0, registry: 0)),
      .hello(Hello(number: 1, heard: 2, ago: 3, missed: 4, registry: 5)),
      .hello(Hello(number: .max, heard: .max, ago: .max, missed: .max, registry: .max)),
      .routing(.summary(Summary(count: 3, sum: 99, isResponse: true))),
      .routing(.adverts([Advert(origin: NodeID(1), sequence: 4, links: [])])),
    ]
    + contents.map { .packet(MeshPacket(from: NodeID(1), to: NodeID(2), hops: 3, $0)) }
    + RegistryTests.registries.map { .registry($0) }
    + [
      .sharedExperience(
        ExperienceParcel(.init(incarnation: 0, number: 0, receiver: nil, state: SharedExperience()))),
      .sharedExperience(ExperienceParcel(.init(incarnation: 1, number: 2, receiver: 0, state: sharedExperience))),
      .sharedExperience(
        ExperienceParcel(.init(incarnation: .max, number: .max, receiver: nil, state: sharedExperience))),
      .learned(number: 1, of: 2, in: 3), .learned(number: .max, of: .max, in: .max),
    ]

  @Test("The examples cover every kind of message, and no two have the same digest")
  func kinds() {
    #expect(Set(Self.messages.map { Int($0.kind) }) == Set(MeshMessage.kinds.indices))
    #expect(Set(Self.messages.map(CodecTests.digest)).count == Self.messages.count)
    #expect(Set(Self.messages.filter(\.isHealingTraffic).map(\.kind)) == [9, 10, 11, 12, 13, 14])
  }

  @Test(
    "Every message round-trips through encoding, and has the declared size", .slow,
    arguments: messages.indices)
  func roundTrip(_ number: Int) throws {
    let message = Self.messages[number]
    let bytes = CodecTests.encoded(message)
    #expect(bytes.count == message.wireSize && bytes.first == message.kind)
    let back = try CodecTests.decoded(bytes, as: MeshMessage.self)
    #expect(back == message && CodecTests.encoded(back) == bytes)
    #expect(CodecTests.digest(back) == CodecTests.digest(message) && !message.summary.isEmpty)
    for count in 0..<bytes.count {
      #expect(throws: WireError.self) { try CodecTests.decoded(Array(bytes[..<count]), as: MeshMessage.self) }
    }
    #expect(throws: WireError.self) { try CodecTests.decoded(bytes + [0], as: MeshMessage.self) }
  }

  @Test("A message with one changed byte is either decoded consistently or rejected", arguments: messages.indices)
  func damaged(_ number: Int) {
    let bytes = CodecTests.encoded(Self.messages[number])
    for position in bytes.indices {
      for change: UInt8 in [0xFF, 0x01, 0x80] {
        var damaged = bytes
        damaged[position] ^= change
        guard let other = try? CodecTests.decoded(damaged, as: MeshMessage.self) else { continue }
        // Whatever was decoded has a size and a description.
        #expect(other.wireSize == damaged.count && !other.summary.isEmpty)
      }
    }
  }

  @Test("Damaged and random bytes are either decoded or rejected, without a crash", .slow)
  func hostile() {
    var rng = SeededRandom(seed: 2)
    for round in 0..<20_000 {
      var bytes = CodecTests.encoded(Self.messages[round % Self.messages.count])
      if round % 4 == 0 { bytes = [UInt8(rng.below(14))] + rng.bytes(upTo: 80) }
      for _ in 0..<round % 4 { bytes[Int(rng.below(UInt64(bytes.count)))] = UInt8(rng.below(256)) }
      guard let message = try? CodecTests.decoded(bytes, as: MeshMessage.self) else { continue }
      #expect(message.wireSize == CodecTests.encoded(message).count)
    }
  }

  @Test("Negative work and work of more than ten years are rejected")
  func work() {
    func bytes(_ work: UInt64) -> [UInt8] {
      let ask = MeshPacket(from: NodeID(1), to: NodeID(2), .ask(RequestID(1), MeshOperation(key: 2)))
      var writer = WireWriter()
      writer.write(work)
      return CodecTests.encoded(MeshMessage.packet(ask)).dropLast(8) + writer.bytes
    }
    func isRejected(_ work: UInt64) -> Bool { (try? CodecTests.decoded(bytes(work), as: MeshMessage.self)) == nil }
    #expect(!isRejected(315_576_000_000_000_000) && isRejected(315_576_000_000_000_001))
    #expect(isRejected(.max) && isRejected(1 << 63))
  }

  @Test("Shared experience with an invalid flag is rejected")
  func flag() {
    var bytes = CodecTests.encoded(Self.messages.first { $0.kind == 13 }!)
    bytes[1] = 2
    #expect(throws: WireError.self) { try CodecTests.decoded(bytes, as: MeshMessage.self) }
  }
}
