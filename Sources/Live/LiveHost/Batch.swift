import FaultlineCompression
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRecordings
import FaultlineTelemetry

/// Messages that travel together, in the same bytes on every transport. A batch without messages opens a connection, keeps it
/// alive, or acknowledges another batch.
package struct Batch: Sendable {
  /// Each lane to a peer has a connection of its own, so that no heartbeat waits behind a snapshot.
  package enum Lane: UInt8, CaseIterable, Sendable { case control, entries, snapshots, client }

  package struct Header: Hashable, Sendable {
    /// Differs between clusters that must not be mixed.
    package var cluster: UInt64 = 0
    package var from = NodeID(0)
    package var to = NodeID(0)
    package var lane = Lane.client
    /// A number that the sending process has drawn, and one that grows with each batch of its lane. The receiver refuses a batch
    /// of the same process in which it has not grown.
    package var incarnation: UInt64 = 0
    package var sequence: UInt64 = 0

    package init() {}
  }

  package typealias Item = (message: KVMessage, context: TraceContext?)

  /// The process of a span that another process has begun.
  package static let remoteProcess = Int(UInt16.max)

  package static let mostItems = 4_096

  package var header: Header
  package var items: [Item]

  package init(_ header: Header = Header(), _ items: [Item] = []) { (self.header, self.items) = (header, items) }

  /// - Parameter compresses: whether batches of 4 KiB or more are compressed, if that makes them smaller.
  package func encoded(compresses: Bool = false) -> [UInt8] {
    let size = items.reduce(33) { $0 + $1.message.wireSize + ($1.context == nil ? 5 : 29) }
    var writer = WireWriter(capacity: size)
    for word in [header.cluster, header.incarnation, header.sequence] { writer.write(word) }
    writer.write(header.from.rawValue)
    writer.write(header.to.rawValue)
    writer.write(header.lane.rawValue)
    for (message, context) in items {
      writer.write(message)
      writer.write(UInt8(context == nil ? 0 : 1))
      guard let context else { continue }
      for word in [context.trace.high, context.trace.low, context.span] { writer.write(word) }
    }
    return Frame.wrap(writer.bytes, as: "FLBA", level: compresses && size >= 4_096 ? 1 : 0)
  }

  /// - Parameter limit: the maximum size after decompression, in bytes.
  /// - Throws: `Frame.Fault` or `WireError`.
  package init(_ bytes: [UInt8], limit: Int) throws {
    self.init()
    var reader = WireReader(try Frame.unwrap(bytes, as: "FLBA", limit: limit))
    (header.cluster, header.incarnation, header.sequence) = try (reader.word64(), reader.word64(), reader.word64())
    (header.from, header.to) = try (NodeID(reader.word32()), NodeID(reader.word32()))
    header.lane = try reader.value(expected: "a lane from 0 to 3")
    while reader.remaining > 0 {
      guard items.count < Self.mostItems else {
        throw WireError(position: reader.position, expected: "fewer messages")
      }
      items.append((try reader.message(), nil))
      guard try reader.flag() else { continue }
      let trace = try TraceID(high: reader.word64(), low: reader.word64())
      items[items.count - 1].context = TraceContext(
        trace: trace, span: try reader.word64(), process: Self.remoteProcess)
    }
  }
}
