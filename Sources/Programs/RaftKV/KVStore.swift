import FaultlineCompression
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// The replicated key-value state machine. It also caches the results of recent requests in each client session, so
/// that a request is applied only once even if it entered the log twice (Raft paper, section 8; dissertation, 6.3).
///
/// Sessions are part of the replicated state. Each session is opened by a log entry and identified by that entry's
/// index. Once the maximum number of sessions is reached, opening a session closes the least recently used one.
/// Session expiry therefore does not depend on any clock.
package struct KVStore: Sendable {
  package enum Answer {
    case outcome(KVOutcome)
    case opened(LogIndex)
    /// The request's session expired.
    case expired
    /// The session already used the request ID for another operation.
    case conflict
    /// The request is a late duplicate, for which the client already has an outcome.
    case late
    /// The entry contains no command for the store.
    case none
  }

  /// A stored value, represented as a byte range within the log entry that wrote it.
  struct Value: Sendable {
    let entry: Entry
    let key: KVCommand.Span
    let value: KVCommand.Span

    func holds(key other: UnsafeRawBufferPointer) -> Bool {
      entry.withCommand { bytes in Self.equal(bytes[key], other[...]) }
    }

    func holds(value other: Slice<UnsafeRawBufferPointer>) -> Bool {
      entry.withCommand { bytes in Self.equal(bytes[value], other) }
    }

    /// Returns whether two buffers have the same content, comparing eight bytes at a time.
    private static func equal(
      _ left: Slice<UnsafeRawBufferPointer>, _ right: Slice<UnsafeRawBufferPointer>
    ) -> Bool {
      guard left.count == right.count else { return false }
      let left = UnsafeRawBufferPointer(rebasing: left)
      let right = UnsafeRawBufferPointer(rebasing: right)
      var location = 0
      while location + 8 <= left.count {
        let word = left.loadUnaligned(fromByteOffset: location, as: UInt64.self)
        guard word == right.loadUnaligned(fromByteOffset: location, as: UInt64.self) else { return false }
        location += 8
      }
      while location < left.count {
        guard left[location] == right[location] else { return false }
        location += 1
      }
      return true
    }

    var bytes: [UInt8] { entry.withCommand { Array($0[value]) } }

    /// Creates a computed value that is not stored in any single log entry, such as a list after an append. Its
    /// fingerprint is derived from the modifying entry and the old value.
    static func derived(
      of value: [UInt8], _ key: UnsafeRawBufferPointer, by entry: Entry, from old: Value?
    ) -> Value {
      let fingerprint = foldedProduct(
        entry.fingerprint ^ MixingConstant.a, (old?.entry.fingerprint ?? 0) ^ MixingConstant.b)
      let bytes = Array(key) + value
      let derived = bytes.withUnsafeBytes { Entry(originalFingerprint: fingerprint, bytes: $0) }
      return Value(entry: derived, key: 0..<key.count, value: key.count..<bytes.count)
    }
  }

  /// The maximum number of open sessions.
  private let limit: Int
  // Values by the hash of their key.
  private(set) var values = HashTable<Value>()
  // Values of keys whose hash equals that of a key in `values`.
  private(set) var others: [[UInt8]: Value] = [:]
  private(set) var sessions = KVSessions()
  /// An order-independent checksum of the store's content.
  package private(set) var fingerprint: UInt64 = 0
  /// The number of duplicate requests that were not applied. Not part of the replicated state.
  private(set) var duplicates: UInt64 = 0

  /// Creates an empty store that keeps at most `limit` sessions open.
  ///
  /// - Precondition: `limit >= 1`.
  package init(sessions limit: Int) { self.limit = limit }

  subscript(key: KVKey) -> [UInt8]? {
    key.bytes.withUnsafeBytes { bytes in value(at: find(bytes, hash: Self.hash(bytes)))?.bytes }
  }

  /// Applies the entry at `index`.
  package mutating func apply(_ entry: Entry, at index: LogIndex) -> Answer {
    // Configurations are handled by Raft.
    guard !entry.isConfiguration else { return .none }
    return entry.withCommand { bytes in
      switch KVCommand(bytes) {
      case nil: .none
      case .openSession(let client, _): open(index, client)
      case .operation(let head, let body): apply(head, body, entry, bytes, at: index)
      }
    }
  }

  // MARK: Sessions

  private mutating func open(_ index: LogIndex, _ client: UInt64) -> Answer {
    if sessions.count >= limit { fingerprint &-= sessions.closeOldest() }
    fingerprint &+= sessions.open(index, client)
    return .opened(index)
  }

  private mutating func apply(
    _ head: KVCommandHead, _ body: KVCommandBody, _ entry: Entry, _ bytes: UnsafeRawBufferPointer,
    at index: LogIndex
  ) -> Answer {
    // A request without a session is applied each time it appears in the log.
    guard head.session != 0 else { return .outcome(KVOutcome(perform(body, entry, bytes), index: index)) }
    guard let session = sessions.find(head.session) else { return .expired }
    fingerprint &+= sessions.use(session, at: index, oldestOpen: head.oldestOpen)
    guard !sessions.isCompleted(head.request, in: session) else {
      duplicates += 1
      return .late
    }
    let operation = Self.hash(UnsafeRawBufferPointer(rebasing: bytes[KVCommand.headSize...]))
    if let known = sessions.outcome(of: head.request, in: session) {
      guard sessions.isRecorded(operation, as: head.request, in: session) else { return .conflict }
      duplicates += 1
      return .outcome(known)
    }
    let outcome = KVOutcome(perform(body, entry, bytes), index: index)
    fingerprint &+= sessions.record(outcome, of: head.request, in: session, operation: operation)
    return .outcome(outcome)
  }

  // MARK: Snapshots

  /// Restores a session and its cached results from a snapshot.
  mutating func restore(_ session: KVSessions.Restored) throws(WireError) {
    fingerprint &+= try sessions.restore(session)
  }

  mutating func restore(_ value: Value) {
    value.entry.withCommand { bytes in
      let key = UnsafeRawBufferPointer(rebasing: bytes[value.key])
      set(value, find(key, hash: Self.hash(key)), key)
    }
  }

  // MARK: Values

  private mutating func perform(
    _ body: KVCommandBody, _ entry: Entry, _ bytes: UnsafeRawBufferPointer
  ) -> KVOutcome.Result {
    let key = UnsafeRawBufferPointer(rebasing: bytes[body.key])
    let location = find(key, hash: Self.hash(key))
    switch body.kind {
    case .get: return .value(value(at: location)?.bytes)
    case .put: break
    case .delete:
      remove(location, key)
      return .done
    case .cas:
      let old = value(at: location)
      let matches =
        if let expected = body.expected { old?.holds(value: bytes[expected]) ?? false } else { old == nil }
      guard matches else { return .mismatch }
    case .append, .add:
      let old = value(at: location)
      let value = KVElements.adding(bytes[body.value], to: old?.bytes ?? [], isSet: body.kind == .add)
      if let value { set(.derived(of: value, key, by: entry, from: old), location, key) }
      return .done
    }
    set(Value(entry: entry, key: body.key, value: body.value), location, key)
    return .done
  }

  /// Where the value of a key is, or would be stored.
  private enum Location {
    /// The value is stored in `values` at the given index.
    case own(Int)
    /// The key is absent, and `values` has no entry for its hash.
    case free(hash: UInt64)
    /// The value belongs in `others` because of a hash collision with another key, either now or at the time the
    /// value was written.
    case other(hash: UInt64, Value?)
  }

  private func find(_ key: UnsafeRawBufferPointer, hash: UInt64) -> Location {
    let location = values.slot(of: hash)
    if let location, values[location].holds(key: key) { return .own(location) }
    let other = others.isEmpty ? nil : others[Array(key)]
    return location == nil && other == nil ? .free(hash: hash) : .other(hash: hash, other)
  }

  private func value(at location: Location) -> Value? {
    switch location {
    case .own(let location): values[location]
    case .free: nil
    case .other(_, let value): value
    }
  }

  private mutating func set(_ value: Value, _ location: Location, _ key: UnsafeRawBufferPointer) {
    switch location {
    case .own(let location):
      let hash = values.hash(at: location)
      fingerprint &+= Self.checksum(hash, value) &- Self.checksum(hash, values[location])
      values[location] = value
    case .free(let hash):
      fingerprint &+= Self.checksum(hash, value)
      values.insert(value, hash)
    case .other(let hash, let old):
      fingerprint &+= Self.checksum(hash, value) &- (old.map { Self.checksum(hash, $0) } ?? 0)
      others[Array(key)] = value
    }
  }

  private mutating func remove(_ location: Location, _ key: UnsafeRawBufferPointer) {
    switch location {
    case .own(let location):
      fingerprint &-= Self.checksum(values.hash(at: location), values[location])
      values.remove(at: location)
    case .free: break
    case .other(let hash, let old):
      if let old { fingerprint &-= Self.checksum(hash, old) }
      others[Array(key)] = nil
    }
  }

  // The fingerprint of the entry that wrote a value represents the value.
  private static func checksum(_ hash: UInt64, _ value: Value) -> UInt64 {
    avalanche(foldedProduct(hash ^ MixingConstant.a, value.entry.fingerprint ^ MixingConstant.b))
  }

  private static func hash(_ key: UnsafeRawBufferPointer) -> UInt64 {
    var hash = MixingConstant.c ^ UInt64(key.count)
    var position = 0
    while position + 8 <= key.count {
      let word = UInt64(littleEndian: key.loadUnaligned(fromByteOffset: position, as: UInt64.self))
      hash = foldedProduct(hash ^ word, MixingConstant.d)
      position += 8
    }
    var rest: UInt64 = 0
    while position < key.count {
      rest = rest << 8 | UInt64(key[position])
      position += 1
    }
    return foldedProduct(hash ^ rest, MixingConstant.e)
  }
}

// MARK: - Snapshots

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
