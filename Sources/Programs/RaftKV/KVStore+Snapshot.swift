import FaultlineCompression
import FaultlinePrimitives
import FaultlineRaft

/// Serializes a store: first the sessions with their cached results, then the values, each with the fingerprint of
/// the entry that wrote it. Equal stores produce equal bytes, regardless of their history.
extension KVStore {
  private static let name: StaticString = "FLKV"
  private static let format: UInt32 = 1

  /// Serializes the store as a snapshot.
  ///
  /// - Parameter level: the zlib compression level, from 1 to 9, or 0 for no compression.
  package func snapshot(level: Int) -> [UInt8] {
    guard level == 0 else { return Frame.wrap(content(after: 0), as: Self.name, level: level) }
    // Reserve space for the header, to avoid a second copy of potentially large content.
    var frame = content(after: Frame.headerSize)
    let header = Frame.header(for: [frame[Frame.headerSize...]], as: Self.name)
    frame.replaceSubrange(..<Frame.headerSize, with: header)
    return frame
  }

  /// Serializes the store, preceded by `padding` zero bytes.
  private func content(after padding: Int) -> [UInt8] {
    var writer = WireWriter(capacity: 256)
    for _ in 0..<padding { writer.write(UInt8(0)) }
    writer.write(Self.format)
    writer.write(fingerprint)
    sessions.encode(into: &writer)
    writer.write(UInt64(values.count + others.count))
    writer.reserve(size + 16 * (values.count + others.count))
    for slot in values.slotsByHash { Self.write(values[slot], &writer) }
    for (_, value) in others.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) { Self.write(value, &writer) }
    return writer.bytes
  }

  /// Restores a store from a snapshot.
  ///
  /// - Parameters:
  ///   - sessions: the maximum number of open sessions.
  ///   - limit: the maximum size of the uncompressed content in bytes.
  /// - Throws: an error if the bytes are damaged or are not a snapshot of a store.
  package init(_ snapshot: [UInt8], sessions: Int, limit: Int) throws {
    self.init(sessions: sessions)
    var reader = WireReader(try Frame.unwrap(snapshot, as: Self.name, limit: limit))
    guard try reader.word32() == Self.format else {
      throw WireError(position: 0, expected: "a store snapshot in format 1")
    }
    let sum = try reader.word64()
    for _ in 0..<(try reader.word32()) { try restore(KVSessions.Restored(from: &reader)) }
    for _ in 0..<(try reader.word64()) { restore(try Self.value(from: &reader)) }
    try reader.end()
    guard fingerprint == sum else { throw WireError(position: 4, expected: "a matching snapshot checksum") }
  }

  /// The total size of all keys and values in bytes. O(n).
  var size: Int {
    (values.occupiedSlots.map { values[$0] } + others.values).reduce(0) { size, value in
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
    let entry = bytes.withUnsafeBytes { Entry(originalFingerprint: fingerprint, bytes: $0) }
    return Value(entry: entry, key: 0..<key.count, value: key.count..<bytes.count)
  }
}

/// Properties of a store's snapshot that can be determined without decompressing it.
package enum KVSnapshot {
  /// Whether the uncompressed snapshot is within the size limit. A snapshot over the limit could not be read back,
  /// so in that case the server does not compact its log.
  static func fits(_ snapshot: Snapshot, _ limits: Limits) -> Bool {
    UInt64(snapshot.content.count) + bytesSaved(in: snapshot) <= UInt64(limits.snapshotBytes)
  }

  /// The number of bytes saved by compression.
  package static func bytesSaved(in snapshot: Snapshot) -> UInt64 {
    let stored = UInt64(max(0, snapshot.content.count - Frame.headerSize))
    let content = Frame.contentSize(of: snapshot.content) ?? 0
    return content - min(content, stored)
  }
}
