import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// A log command that either opens a session or carries a client operation. Servers parse it in place, without
/// copying the entry's bytes.
package enum KVCommand {
  /// A byte range within a log entry's encoded command.
  package typealias Span = Range<Int>

  case openSession(client: UInt64, requestID: RequestID)
  case operation(KVCommandHead, KVCommandBody)

  /// Encodes an open-session command in 17 bytes. The encoding is never empty, because an empty command is a no-op.
  package static func bytes(openingFor client: Endpoint, requestID: RequestID) -> [UInt8] {
    var writer = WireWriter(capacity: 17)
    writer.write(UInt8(0))
    writer.write(client.word)
    writer.write(requestID.rawValue)
    return writer.bytes
  }

  /// The size in bytes of the header that precedes the operation in an encoded request.
  static let headSize = 25

  /// Encodes a request as a command: the header followed by the operation.
  package static func bytes(of request: KVRequest) -> [UInt8] {
    var writer = WireWriter(capacity: headSize + request.operation.wireSize)
    writer.write(UInt8(1))
    writer.write(request.session)
    writer.write(request.request.rawValue)
    writer.write(request.oldestOpen.rawValue)
    request.operation.encode(into: &writer)
    return writer.bytes
  }

  /// Parses a command. Returns nil for a no-op or an entry that was corrupted in transit.
  init?(_ bytes: UnsafeRawBufferPointer) {
    var reader = SpanReader(bytes)
    switch reader.byte() {
    case 0:
      guard let client = reader.word(), let requestID = reader.word(), reader.isAtEnd else { return nil }
      self = .openSession(client: client, requestID: RequestID(requestID))
    case 1:
      guard let session = reader.word(), let request = reader.word(), let oldest = reader.word(),
        let body = KVCommandBody(&reader), reader.isAtEnd
      else { return nil }
      self = .operation(KVCommandHead(session: session, request: request, oldestOpen: oldest), body)
    default: return nil
    }
  }
}

package struct KVCommandHead {
  let session: LogIndex
  let request: UInt64
  let oldestOpen: UInt64
}

/// A parsed operation whose key and values are byte ranges within the log entry.
package struct KVCommandBody {
  let kind: KVOperation.Kind
  let key: KVCommand.Span
  /// The value to write; empty if the operation has none.
  let value: KVCommand.Span
  /// The value that a compare-and-set expects; nil if it expects the key to be absent, and for all other operations.
  let expected: KVCommand.Span?

  @inline(__always)
  fileprivate init?(_ reader: inout SpanReader) {
    guard let kind = reader.byte().flatMap(KVOperation.Kind.init), let key = reader.string() else { return nil }
    self.kind = kind
    self.key = key
    switch kind {
    case .get:
      guard reader.byte() != nil else { return nil }
      value = 0..<0
      expected = nil
    case .delete:
      value = 0..<0
      expected = nil
    case .put, .append, .add:
      guard let string = reader.string() else { return nil }
      value = string
      expected = nil
    case .cas:
      switch reader.byte() {
      case 0: expected = nil
      case 1:
        guard let string = reader.string() else { return nil }
        expected = string
      default: return nil
      }
      guard let string = reader.string() else { return nil }
      value = string
    }
  }
}

/// Reads the wire format in place. Inlined because every server reads every entry.
private struct SpanReader {
  private let bytes: UnsafeRawBufferPointer
  private var position = 0

  init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

  var isAtEnd: Bool { position == bytes.count }

  @inline(__always)
  mutating func byte() -> UInt8? {
    guard position < bytes.count else { return nil }
    defer { position += 1 }
    return bytes[position]
  }

  @inline(__always)
  mutating func word() -> UInt64? {
    guard bytes.count - position >= 8 else { return nil }
    defer { position += 8 }
    return UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: UInt64.self))
  }

  @inline(__always)
  mutating func string() -> KVCommand.Span? {
    guard bytes.count - position >= 4 else { return nil }
    let count = Int(UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: UInt32.self)))
    guard count <= bytes.count - position - 4 else { return nil }
    let start = position + 4
    position = start + count
    return start..<position
  }
}
