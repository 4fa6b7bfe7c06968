import FaultlineCompression
import FaultlinePrimitives
import FaultlineRaft

/// The serialized form of a store: its sessions with the results that they remember, then its values, each with the
/// fingerprint of the entry that wrote it. Equal stores have equal bytes, whatever their history.
extension KVStore {
  private static let name: StaticString = "FLKV"
  private static let format: UInt32 = 1

  /// - Parameter level: the level of zlib compression, from 1 to 9; 0 for none.
  package func snapshot(level: Int) -> [UInt8] {
    guard level == 0 else { return Frame.wrap(content(after: 0), as: Self.name, level: level) }
    // The header is written into room before the content, which may be too large for a second copy.
    var frame = content(after: Frame.headerSize)
    let header = Frame.header(for: [frame[Frame.headerSize...]], as: Self.name)
    frame.replaceSubrange(..<Frame.headerSize, with: header)
    return frame
  }

  /// - Parameter room: the number of zeros before the content.
  private func content(after room: Int) -> [UInt8] {
    var writer = WireWriter(capacity: 256)
    for _ in 0..<room { writer.write(UInt8(0)) }
    writer.write(Self.format)
    writer.write(fingerprint)
    sessions.encode(into: &writer)
    writer.write(UInt64(values.count + others.count))
    writer.reserve(size + 16 * (values.count + others.count))
    for place in values.placesByHash { Self.write(values[place], &writer) }
    for (_, value) in others.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) { Self.write(value, &writer) }
    return writer.bytes
  }

  /// - Parameters:
  ///   - sessions: the maximum number of open sessions.
  ///   - limit: the maximum size of the uncompressed content in bytes.
  /// - Throws: an error if the bytes are damaged or are not a snapshot of a store.
  package init(_ snapshot: [UInt8], sessions: Int, limit: Int) throws {
    self.init(sessions: sessions)
    var reader = WireReader(try Frame.unwrap(snapshot, as: Self.name, limit: limit))
    guard try reader.word32() == Self.format else {
      throw WireError(position: 0, expected: "a store's snapshot of format 1")
    }
    let sum = try reader.word64()
    for _ in 0..<(try reader.word32()) { try restore(KVSessions.Restored(from: &reader)) }
    for _ in 0..<(try reader.word64()) { restore(try Self.value(from: &reader)) }
    try reader.end()
    guard fingerprint == sum else { throw WireError(position: 4, expected: "the sum over what the snapshot holds") }
  }

  /// The bytes of all keys and values. It visits each of them.
  var size: Int {
    (values.places.map { values[$0] } + others.values).reduce(0) { size, value in
      size + value.entry.withCommand { $0[value.key].count + $0[value.value].count }
    }
  }

  private static func write(_ value: Value, _ writer: inout WireWriter) {
    writer.write(value.entry.fingerprint)
    value.entry.withCommand { bytes in
      writer.write(UnsafeRawBufferPointer(rebasing: bytes[value.key]))
      writer.write(UnsafeRawBufferPointer(rebasing: bytes[value.value]))
    }
  }

  private static func value(from reader: inout WireReader) throws(WireError) -> Value {
    let fingerprint = try reader.word64()
    let key = try reader.string()
    let bytes = key + (try reader.string())
    let entry = bytes.withUnsafeBytes { Entry(standingFor: fingerprint, bytes: $0) }
    return Value(entry: entry, key: 0..<key.count, value: key.count..<bytes.count)
  }
}

/// Properties of a store's snapshot that can be determined without decompressing it.
package enum KVSnapshot {
  /// A snapshot above the size limit could not be read back. A long log is better than that.
  static func fits(_ snapshot: Snapshot, _ limits: Limits) -> Bool {
    UInt64(snapshot.content.count) + bytesSaved(in: snapshot) <= UInt64(limits.snapshotBytes)
  }

  /// The number of bytes that compression has saved.
  package static func bytesSaved(in snapshot: Snapshot) -> UInt64 {
    let stored = UInt64(max(0, snapshot.content.count - Frame.headerSize))
    let content = Frame.contentSize(of: snapshot.content) ?? 0
    return content - min(content, stored)
  }
}
