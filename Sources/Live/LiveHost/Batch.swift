import FaultlineCompression
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRecordings
import FaultlineTelemetry

/// A group of messages sent together, encoded identically on every transport. An empty batch serves as a handshake,
/// keepalive or acknowledgment.
package struct Batch: Sendable {
  /// The traffic class of a batch. Each lane to a peer uses a separate connection so that heartbeats are never
  /// queued behind snapshots.
  package enum Lane: UInt8, CaseIterable, Sendable { case control, entries, snapshots, client }

  package struct Header: Hashable, Sendable {
    /// A fingerprint of the cluster configuration, used to reject batches from other clusters.
    package var cluster: UInt64 = 0
    package var from = NodeID(0)
    package var to = NodeID(0)
    package var lane = Lane.client
    /// A random ID that the sending process chooses at startup. For each incarnation and lane, the receiver rejects
    /// any batch whose `sequence` did not increase.
    package var incarnation: UInt64 = 0
    package var sequence: UInt64 = 0

    package init() {}
  }

  package typealias Item = (message: KVMessage, context: TraceContext?)

  /// The process index used for spans that were started by another process.
  package static let remoteProcess = Int(UInt16.max)

  package static let maxItems = 4_096

  package var header: Header
  package var items: [Item]

  package init(_ header: Header = Header(), _ items: [Item] = []) {
    self.header = header
    self.items = items
  }

  /// Serializes the batch into a frame.
  ///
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

  /// Parses a batch from a frame.
  ///
  /// - Parameter limit: the maximum size after decompression, in bytes.
  /// - Throws: `Frame.FormatError` or `WireError`.
  package init(_ bytes: [UInt8], limit: Int) throws {
    self.init()
    var reader = WireReader(try Frame.unwrap(bytes, as: "FLBA", limit: limit))
    header.cluster = try reader.word64()
    header.incarnation = try reader.word64()
    header.sequence = try reader.word64()
    header.from = try NodeID(reader.word32())
    header.to = try NodeID(reader.word32())
    header.lane = try reader.value(expected: "a lane from 0 to 3")
    while reader.remaining > 0 {
      guard items.count < Self.maxItems else {
        throw WireError(position: reader.position, expected: "fewer messages in the batch")
      }
      items.append((try reader.message(), nil))
      guard try reader.flag() else { continue }
      let trace = try TraceID(high: reader.word64(), low: reader.word64())
      items[items.count - 1].context = TraceContext(
        trace: trace, span: try reader.word64(), process: Self.remoteProcess)
    }
  }
}
