import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// All rumors that a node knows: their numbers, ascending.
public struct GossipMessage: WireMessage, Hashable {
  public let rumours: [UInt64]

  public init(rumours: [UInt64]) { self.rumours = rumours }

  public static let kinds: [StaticString] = ["Rumours"]
  public var kind: UInt8 { 0 }
  public var wireSize: Int { 4 + 8 * rumours.count }

  public func encode(into writer: inout WireWriter) {
    writer.write(UInt32(rumours.count))
    for rumour in rumours { writer.write(rumour) }
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> GossipMessage {
    var rumours: [UInt64] = []
    for _ in 0..<(try reader.word32()) { rumours.append(try reader.word64()) }
    try reader.end()
    return GossipMessage(rumours: rumours)
  }

  public func fold(into digest: inout Digest) {
    digest.fold(UInt64(rumours.count))
    for rumour in rumours { digest.fold(rumour) }
  }
}

/// The rumors that a node knows, as they are stored on its disk.
public struct GossipRecord: StoredRecord, Hashable {
  public let rumours: [UInt64]

  package init(rumours: [UInt64]) { self.rumours = rumours }

  public var storedSize: Int { 8 * rumours.count }

  public func fold(into digest: inout Digest) {
    for rumour in rumours { digest.fold(rumour) }
  }
}

/// A workload that starts rumors: operation number n starts rumor n.
public struct RumourSource: RequestSource {
  public typealias Request = Rumour
  public typealias Response = Answer

  public struct Rumour: RecordedOperation, Hashable {
    public let number: UInt64

    public var name: StaticText { "begin" }
    public var arguments: [(name: StaticText, value: Value)] {
      [("rumour", .integer(Int64(clamping: number)))]
    }
    public func fold(into digest: inout Digest) { digest.fold(number) }
  }

  public enum Answer: RecordedOutcome, Hashable {
    /// The rumor is durable on the node that started it.
    case begun

    public var kind: OutcomeKind { .ok }
    public var results: [(name: StaticText, value: Value)] { [] }
    public func fold(into digest: inout Digest) { digest.fold(1) }
  }

  public init() {}

  public func request(number: UInt64, choices: Choices) -> Rumour { Rumour(number: number) }
}
