import Faultline
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Each node sends all rumors that it knows to a few random peers, ten times a second.
public struct Rumors: FastProgram {
  public typealias Message = Known
  public typealias Record = Known
  public typealias Requests = NewRumors

  public static let requests: NewRumors? = NewRumors()
  public static let settings = [Setting("fanout", \Rumors.fanout, "The number of messages in each round.")]
  private static let round = TimerID(0)
  private static let file = FileID(0)
  private static let peer = Purpose(1000, "peer")
  private static let pause = Purpose(1001, "pause")

  public var fanout = 2
  /// The rumors that this node knows, in ascending order.
  public private(set) var known: [UInt64] = []
  private let id: NodeID
  private let nodes: Int
  private var writes: UInt64 = 0

  public init(id: NodeID, nodes: Int) {
    self.id = id
    self.nodes = nodes
  }

  public mutating func step(_ input: Input<Self>, context: inout StepContext, effects: inout Effects<Self>) {
    switch input {
    case .started(let disk):
      known = disk[Self.file].prefix.last?.rumors ?? []
      beginRound(&context, &effects)
    case .timerFired: beginRound(&context, &effects)
    case .message(let message, _): learn(message.rumors, &effects)
    case .request(let request, let rumor):
      learn([rumor.number], &effects)
      effects.append(.reply(request, NewRumors.Taken()))
    case .writeFailed: effects.append(.exit("a write failed"))
    default: break
    }
  }

  private mutating func learn(_ rumors: [UInt64], _ effects: inout Effects<Self>) {
    let before = known.count
    for rumor in rumors {
      let index = known.firstIndex { $0 >= rumor } ?? known.count
      if index == known.count || known[index] != rumor { known.insert(rumor, at: index) }
    }
    guard known.count > before else { return }
    writes += 1
    effects.append(.replace(Self.file, with: Known(rumors: known)))
    effects.append(.sync(WriteToken(writes), directory: true))
  }

  private func beginRound(_ context: inout StepContext, _ effects: inout Effects<Self>) {
    for _ in 0..<fanout where !known.isEmpty && nodes > 1 {
      let other = UInt32(context.choose(Self.peer, slot: 0, below: UInt64(nodes - 1)))
      let peer = Endpoint(NodeID(other < id.rawValue ? other : other + 1))
      effects.send(Known(rumors: known), to: peer, after: WriteToken(writes))
    }
    let pause = context.choose(Self.pause, slot: 1, from: .uniform(.milliseconds(88), .milliseconds(112)))
    effects.append(.setTimer(Self.round, after: pause))
  }
}

/// The rumors that a node knows. Used both as a message and as a disk record.
public struct Known: WireMessage, StoredRecord {
  let rumors: [UInt64]

  public static let kinds: [StaticString] = ["known"]
  public var kind: UInt8 { 0 }
  public var wireSize: Int { 4 + 8 * rumors.count }
  public var storedSize: Int { wireSize }
  public func fold(into digest: inout Digest) { for rumor in rumors { digest.fold(rumor) } }

  public func encode(into writer: inout WireWriter) {
    writer.write(UInt32(rumors.count))
    for rumor in rumors { writer.write(rumor) }
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> Known {
    Known(rumors: try (0..<reader.word32()).map { _ throws(WireError) in try reader.word64() })
  }
}

/// Generates client requests, each of which starts one of ten rumors.
public struct NewRumors: RequestSource {
  public typealias Response = Taken

  public struct Rumor: RecordedOperation {
    let number: UInt64
    public var name: StaticText { "start" }
    public var arguments: [(name: StaticText, value: Value)] { [("rumor", .integer(Int64(number)))] }
    public func fold(into digest: inout Digest) { digest.fold(number) }
  }

  public struct Taken: RecordedOutcome {
    public var kind: OutcomeKind { .ok }
    public var results: [(name: StaticText, value: Value)] { [] }
    public func fold(into digest: inout Digest) {}
  }

  public func request(number: UInt64, choices: Choices) -> Rumor { Rumor(number: number % 10) }
}
