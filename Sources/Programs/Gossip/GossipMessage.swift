import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A message with the sorted IDs of all rumors that the sender knows.
public struct GossipMessage: WireMessage, Hashable {
  public let rumors: [UInt64]

  public init(rumors: [UInt64]) { self.rumors = rumors }

  public static let kinds: [StaticString] = ["Rumors"]
  public var kind: UInt8 { 0 }
  public var wireSize: Int { 4 + 8 * rumors.count }

  public func encode(into writer: inout WireWriter) {
    writer.write(UInt32(rumors.count))
    for rumor in rumors { writer.write(rumor) }
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> GossipMessage {
    var rumors: [UInt64] = []
    for _ in 0..<(try reader.word32()) { rumors.append(try reader.word64()) }
    try reader.end()
    return GossipMessage(rumors: rumors)
  }

  public func fold(into digest: inout Digest) {
    digest.fold(UInt64(rumors.count))
    for rumor in rumors { digest.fold(rumor) }
  }
}

/// The rumors that a node knows, as they are stored on its disk.
public struct GossipRecord: StoredRecord, Hashable {
  public let rumors: [UInt64]

  package init(rumors: [UInt64]) { self.rumors = rumors }

  public var storedSize: Int { 8 * rumors.count }

  public func fold(into digest: inout Digest) {
    for rumor in rumors { digest.fold(rumor) }
  }
}

/// A workload that starts rumors: operation number n starts rumor n.
public struct RumorSource: RequestSource {
  public typealias Request = Rumor
  public typealias Response = Outcome

  public struct Rumor: RecordedOperation, Hashable {
    public let number: UInt64

    public var name: StaticText { "begin" }
    public var arguments: [(name: StaticText, value: Value)] {
      [("rumor", .integer(Int64(clamping: number)))]
    }
    public func fold(into digest: inout Digest) { digest.fold(number) }
  }

  public enum Outcome: RecordedOutcome, Hashable {
    /// The rumor is durable on the node that started it.
    case begun

    public var kind: OutcomeKind { .ok }
    public var results: [(name: StaticText, value: Value)] { [] }
    public func fold(into digest: inout Digest) { digest.fold(1) }
  }

  public init() {}

  public func request(number: UInt64, choices: Choices) -> Rumor { Rumor(number: number) }
}
