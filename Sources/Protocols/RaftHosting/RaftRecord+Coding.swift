import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// The on-disk encoding of a record: a kind byte followed by the fields.
extension RaftRecord: EncodableRecord {
  package static let unreadable = RaftRecord.entry(.noop(term: 0))

  package func encode(into writer: inout WireWriter) {
    switch self {
    case .hardState(let state):
      writer.write(UInt8(0))
      writer.write(state.term)
      writer.write(state.vote?.rawValue ?? .max)
      writer.write(state.lost.rawValue)
    case .entry(let entry):
      writer.write(UInt8(1))
      entry.encode(into: &writer)
    case .snapshot(let snapshot):
      Self.encode(headOf: snapshot, into: &writer)
      writer.write(snapshot.content)
    }
  }

  package var parts: [[UInt8]] {
    var writer = WireWriter()
    guard case .snapshot(let snapshot) = self else {
      encode(into: &writer)
      return [writer.bytes]
    }
    Self.encode(headOf: snapshot, into: &writer)
    writer.write(UInt32(snapshot.content.count))
    return [writer.bytes, snapshot.content]
  }

  private static func encode(headOf snapshot: Snapshot, into writer: inout WireWriter) {
    writer.write(UInt8(2))
    writer.write(snapshot.lastIndex)
    writer.write(snapshot.lastTerm)
    writer.write(UInt8(snapshot.configuration == nil ? 0 : 1))
    snapshot.configuration?.encode(into: &writer)
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> RaftRecord {
    switch try reader.byte() {
    case 0:
      let term = try reader.word64()
      let vote = try reader.word32()
      let lost: DataLoss = try reader.value(expected: "a data loss kind")
      return .hardState(HardState(term: term, vote: vote == .max ? nil : NodeID(vote), lost: lost))
    case 1: return .entry(try Entry.decode(from: &reader))
    case 2:
      let index = try reader.word64()
      let term = try reader.word64()
      let configuration = try reader.flag() ? try Configuration.decode(from: &reader) : nil
      return .snapshot(
        Snapshot(lastIndex: index, lastTerm: term, configuration: configuration, content: try reader.string()))
    default: throw WireError(position: reader.position - 1, expected: "a record kind from 0 to 2")
    }
  }
}
