import FaultlineCRDT
import FaultlineHealing
import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftHosting
import FaultlineRouting

/// A message between neighboring mesh nodes. Traffic for more distant nodes is wrapped in a `packet` and forwarded
/// hop by hop.
public enum MeshMessage: WireMessage, Hashable {
  /// A link heartbeat.
  case hello(Hello)
  case routing(FaultlineRouting.Message)
  case packet(MeshPacket)
  /// The latest registry decided by the coordinator group.
  case registry(Registry)
  /// Updates to the `SharedExperience` that the receiver may lack. Indirect, so that this rare case does not
  /// increase the size of the enum.
  indirect case sharedExperience(ExperienceParcel)
  /// Acknowledges all `SharedExperience` deltas up to sequence number `number`. `of` is the incarnation of the node
  /// that produced the deltas, and `in` is the incarnation of the node that acknowledges them.
  case learned(number: UInt64, of: UInt32, in: UInt32)

  public static let kinds: [StaticString] =
    ["Hello"] + FaultlineRouting.Message.kinds + Membership.Message.kinds
    + [
      "Ask", "Answer", "Refusal", "Coordinator", "Proposal", "Call", "Registry", "Experience", "ExperienceAck",
      "Dependency",
    ]

  public var kind: UInt8 {
    switch self {
    case .hello: 0
    case .routing(let message): 1 + message.kind
    case .packet(let packet):
      switch packet.content {
      case .membership(let message): 3 + message.kind
      case .ask: 6
      case .answer: 7
      case .rejection: 8
      case .coordinators: 9
      case .proposal: 10
      case .call, .failures: 11
      case .dependency: 15
      }
    case .registry: 12
    case .sharedExperience: 13
    case .learned: 14
    }
  }

  /// Whether the message is used only for healing.
  public var isHealingTraffic: Bool { (9...14).contains(kind) }

  public var wireSize: Int {
    switch self {
    case .hello: 25
    case .routing(let message): 1 + message.wireSize
    case .packet(let packet): 1 + packet.wireSize
    case .registry(let registry): 1 + registry.wireSize
    case .sharedExperience(let parcel): 2 + parcel.content.wireSize
    case .learned: 17
    }
  }

  public func encode(into writer: inout WireWriter) {
    writer.write(kind)
    switch self {
    case .hello(let hello):
      writer.write(hello.number)
      writer.write(hello.heard)
      writer.write(hello.ago)
      writer.write(hello.missed)
      writer.write(hello.registry)
      writer.write(hello.load.busy)
      writer.write(hello.load.own)
      writer.write(hello.load.linkDamage)
    case .routing(let message): message.encode(into: &writer)
    case .packet(let packet): packet.encode(into: &writer)
    case .registry(let registry): registry.encode(into: &writer)
    case .sharedExperience(let parcel):
      writer.write(UInt8(parcel.content.receiver == nil ? 1 : 0))
      parcel.content.encode(into: &writer)
    case .learned(let number, let incarnation, let own):
      writer.write(number)
      writer.write(incarnation)
      writer.write(own)
    }
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> MeshMessage {
    let position = reader.position
    let message: MeshMessage
    switch try reader.byte() {
    case 0:
      var hello = Hello(
        number: try reader.word32(), heard: try reader.word32(), ago: try reader.word32(),
        missed: try reader.byte(),
        registry: try reader.word64())
      hello.load = NodeLoad(busy: try reader.byte(), own: try reader.byte(), linkDamage: try reader.byte())
      message = .hello(hello)
    case let kind where kind <= 2:
      message = .routing(try FaultlineRouting.Message.decode(kind: kind - 1, from: &reader))
    case let kind where kind <= 11 || kind == 15:
      message = .packet(try MeshPacket.decode(kind: kind, from: &reader))
    case 12: message = .registry(try Registry.decode(from: &reader))
    case 13:
      let isFullState = try reader.flag()
      message = .sharedExperience(ExperienceParcel(try .decode(isFullState: isFullState, from: &reader)))
    case 14: message = .learned(number: try reader.word64(), of: try reader.word32(), in: try reader.word32())
    default: throw WireError(position: position, expected: "a mesh message kind")
    }
    try reader.end()
    return message
  }

  public func fold(into digest: inout Digest) {
    digest.fold(UInt64(kind))
    switch self {
    case .hello(let hello):
      let load = UInt64(hello.load.linkDamage) << 56 | UInt64(hello.load.busy) << 48 | UInt64(hello.load.own) << 40
      digest.fold(
        UInt64(hello.number) << 32 | UInt64(hello.heard), load | UInt64(hello.ago) << 8 | UInt64(hello.missed))
      digest.fold(hello.registry)
    case .routing(let message): message.fold(into: &digest)
    case .packet(let packet): packet.fold(into: &digest)
    case .registry(let registry): registry.fold(into: &digest)
    case .sharedExperience(let parcel): parcel.content.fold(into: &digest)
    case .learned(let number, let incarnation, let own):
      digest.fold(number, UInt64(incarnation) << 32 | UInt64(own))
    }
  }

  public var summary: String {
    switch self {
    case .hello(let hello): "number \(hello.number)"
    case .routing(let message): message.summary
    case .packet(let packet): packet.summary
    case .registry(let registry): registry.summary
    case .sharedExperience(let parcel):
      "up to \(parcel.content.number) of incarnation \(parcel.content.incarnation)"
    case .learned(let number, let incarnation, _): "\(number) of incarnation \(incarnation)"
    }
  }
}

/// A record on a node's disk: coordinator group state, the reason for a self-initiated restart, or a request log
/// entry. A restarted node recovers all other state from its peers.
public enum MeshRecord: StoredRecord, Hashable {
  case coordinators(RaftRecord)
  case restart(Restart)
  case requests(upTo: UInt64)

  /// A self-initiated restart, recorded for the node's next incarnation.
  public struct Restart: Hashable, Sendable {
    /// When the node decided to restart, on the wall clock.
    public let at: Instant
    /// The raw value of the `Cause` that led to the restart.
    public let cause: UInt8
    /// The times of earlier restarts that still count toward the `RemediationLimit`.
    public var earlier: [Instant] = []
  }

  /// The file that holds the `restart` record, followed by the request log.
  static let restartFile = FileID(4)

  public var storedSize: Int {
    switch self {
    case .coordinators(let record): record.storedSize
    case .restart(let restart): 9 + 8 * restart.earlier.count
    case .requests: 8
    }
  }

  public func fold(into digest: inout Digest) {
    switch self {
    case .coordinators(let record): record.fold(into: &digest)
    case .restart(let restart):
      for moment in [restart.at] + restart.earlier {
        digest.fold(UInt64(bitPattern: moment.nanoseconds), UInt64(restart.cause))
      }
    case .requests(let number): digest.fold(number)
    }
  }
}
