import FaultlinePrimitives

/// The wire format of messages: fixed-width fields in declaration order. The program that embeds Raft encodes the
/// message kind separately, together with its own kinds. `hints` controls whether rejections include the
/// conflicting term and its first index, which older protocol versions omit.
extension Message {
  /// The names of message kinds 0 to 7.
  public static let kinds: [StaticString] = [
    "RequestVote", "VoteReply", "AppendEntries", "AppendReply", "PreVote", "PreVoteReply", "ReadIndex",
    "ReadIndexReply",
  ]
  /// The names of message kinds 13 and above. Programs use kinds 8 to 12 for their own messages.
  public static let laterKinds: [StaticString] = ["InstallSnapshot", "SnapshotReply", "TimeoutNow"]

  /// The bit set in a RequestVote's last term to mark a leadership transfer. Real terms never reach this value.
  private static var transferMark: UInt64 { 1 << 63 }

  public var kindName: StaticString { kind < 13 ? Self.kinds[Int(kind)] : Self.laterKinds[Int(kind) - 13] }

  @inlinable
  public var kind: UInt8 {
    switch self {
    case .requestVote(let message): message.isPreVote ? 4 : 0
    case .voteReply(let message): message.isPreVote ? 5 : 1
    case .appendEntries: 2
    case .appendReply: 3
    case .readIndex: 6
    case .readIndexReply: 7
    case .installSnapshot: 13
    case .snapshotReply: 14
    case .timeoutNow: 15
    }
  }

  /// Returns the exact number of bytes that `encode` writes.
  public func wireSize(hints: Bool = true) -> Int {
    switch self {
    case .requestVote: 24
    case .voteReply: 9
    case .appendEntries(let message): message.entries.reduce(44) { $0 + $1.wireSize }
    case .appendReply: hints ? 41 : 25
    case .readIndex: 16
    case .readIndexReply: 24
    case .installSnapshot(let message):
      60 + message.chunk.count + (message.name.configuration.map { $0.wireSize } ?? 0)
    case .snapshotReply: 33
    case .timeoutNow: 8
    }
  }

  public func encode(into writer: inout WireWriter, hints: Bool = true) {
    writer.write(term)
    switch self {
    case .requestVote(let message):
      writer.write(message.lastIndex)
      writer.write(message.isLeadershipTransfer ? message.lastTerm | Self.transferMark : message.lastTerm)
    case .voteReply(let message):
      writer.write(UInt8(message.granted ? 1 : 0))
    case .appendEntries(let message):
      writer.write(message.previousIndex)
      writer.write(message.previousTerm)
      writer.write(message.commit)
      writer.write(message.stamp.rawValue)
      writer.write(UInt32(message.entries.count))
      for entry in message.entries { entry.encode(into: &writer) }
    case .appendReply(let message):
      let (tag, words) = message.result.wireWords
      writer.write(message.stamp.rawValue)
      writer.write(tag)
      writer.write(words.0)
      guard hints else { return }
      writer.write(words.1)
      writer.write(words.2)
    case .readIndex(_, let ticket): writer.write(ticket)
    case .readIndexReply(_, let ticket, let index):
      writer.write(ticket)
      // `.max` encodes nil, because no log reaches that index.
      writer.write(index ?? .max)
    case .installSnapshot(let message):
      writer.write(message.stamp.rawValue)
      writer.write(message.name.lastIndex)
      // The marker bit indicates that a configuration follows. The group's initial configuration is omitted.
      let configuration = message.name.configuration
      writer.write(configuration == nil ? message.name.lastTerm : message.name.lastTerm | Entry.configurationMark)
      configuration?.encode(into: &writer)
      writer.write(message.name.size)
      writer.write(message.name.fingerprint)
      writer.write(message.offset)
      writer.write(message.chunk)
    case .snapshotReply(let message):
      let (tag, offset) = message.result.wireWords
      writer.write(message.stamp.rawValue)
      writer.write(message.lastIndex)
      writer.write(tag)
      writer.write(offset)
    case .timeoutNow: break
    }
  }

  public static func decode(
    kind: UInt8, from reader: inout WireReader, hints: Bool = true
  ) throws(WireError) -> Message {
    let start = reader.position
    let term = try reader.word64()
    // A damaged term near the end of the range would leave no term to campaign in.
    guard term < 1 << 63 else { throw WireError(position: start, expected: "a term below 2⁶³") }
    switch kind {
    case 0, 4:
      let lastIndex = try reader.word64()
      let position = reader.position
      let word = try reader.word64()
      let isLeadershipTransfer = word & transferMark != 0
      guard kind == 0 || !isLeadershipTransfer else {
        throw WireError(position: position, expected: "a term below 2⁶³")
      }
      return .requestVote(
        RequestVote(
          term: term, lastIndex: lastIndex, lastTerm: word & ~transferMark, isPreVote: kind == 4,
          isLeadershipTransfer: isLeadershipTransfer))
    case 1, 5: return .voteReply(VoteReply(term: term, granted: try reader.flag(), isPreVote: kind == 5))
    case 2:
      var message = AppendEntries(
        term: term, previousIndex: try reader.word64(), previousTerm: try reader.word64(),
        commit: try reader.word64(), stamp: try stamp(from: &reader), entries: [])
      for _ in 0..<(try reader.word32()) { message.entries.append(try Entry.decode(from: &reader)) }
      return .appendEntries(message)
    case 3:
      let stamp = try stamp(from: &reader)
      let position = reader.position
      let tag = try reader.byte()
      let index = try reader.word64()
      let hint = hints ? (try reader.word64(), try reader.word64()) : (0, 0)
      guard let result = AppendReply.Result(wireTag: tag, words: (index, hint.0, hint.1)) else {
        throw WireError(position: position, expected: "the result of an AppendEntries")
      }
      return .appendReply(AppendReply(term: term, stamp: stamp, result: hints ? result : result.withoutHint))
    case 6: return .readIndex(term: term, ticket: try reader.word64())
    case 7:
      let ticket = try reader.word64()
      let index = try reader.word64()
      return .readIndexReply(term: term, ticket: ticket, index: index == .max ? nil : index)
    case 13: return .installSnapshot(try installSnapshot(term, from: &reader))
    case 14:
      let stamp = try stamp(from: &reader)
      let index = try reader.word64()
      let position = reader.position
      let tag = try reader.byte()
      guard let result = SnapshotReply.Result(wireTag: tag, offset: try reader.word64()) else {
        throw WireError(position: position, expected: "the result of an InstallSnapshot")
      }
      return .snapshotReply(SnapshotReply(term: term, stamp: stamp, lastIndex: index, result: result))
    case 15: return .timeoutNow(TimeoutNow(term: term))
    default: throw WireError(position: reader.position, expected: "a Raft message kind")
    }
  }

  private static func stamp(from reader: inout WireReader) throws(WireError) -> Stamp {
    let position = reader.position
    guard let stamp = Stamp(rawValue: try reader.word64()) else {
      throw WireError(position: position, expected: "a round stamp with a valid data loss kind")
    }
    return stamp
  }

  private static func installSnapshot(
    _ term: Term, from reader: inout WireReader
  ) throws(WireError) -> InstallSnapshot {
    let stamp = try stamp(from: &reader)
    let lastIndex = try reader.word64()
    let mark = try reader.word64()
    let lastTerm = mark & ~Entry.configurationMark
    let configuration = mark == lastTerm ? nil : try Configuration.decode(from: &reader)
    let name = Snapshot.Name(
      lastIndex: lastIndex, lastTerm: lastTerm, configuration: configuration, size: try reader.word64(),
      fingerprint: try reader.word64())
    let position = reader.position
    // Reject impossible indices, and entries from a term later than the leader's.
    guard name.lastIndex > 0, name.lastIndex < 1 << 62, name.lastTerm > 0, name.lastTerm <= term else {
      throw WireError(position: position, expected: "a snapshot with a valid last index and term")
    }
    let offset = try reader.word64()
    let chunk = try reader.string()
    guard offset <= name.size, UInt64(chunk.count) <= name.size - offset else {
      throw WireError(position: position, expected: "a chunk within the bounds of the snapshot")
    }
    return InstallSnapshot(term: term, stamp: stamp, name: name, offset: offset, chunk: chunk)
  }

  public func fold(into digest: inout Digest) {
    switch self {
    case .requestVote(let message):
      digest.fold(message.term, message.lastIndex)
      digest.fold(message.lastTerm, (message.isPreVote ? 1 : 0) | (message.isLeadershipTransfer ? 2 : 0))
    case .voteReply(let message):
      digest.fold(message.term, (message.granted ? 1 : 0) | (message.isPreVote ? 2 : 0))
    case .appendEntries(let message):
      digest.fold(message.term, message.previousIndex)
      digest.fold(message.previousTerm, message.commit)
      digest.fold(UInt64(message.entries.count), message.stamp.rawValue)
      for entry in message.entries { digest.fold(entry.fingerprint) }
    case .appendReply(let message):
      let (tag, words) = message.result.wireWords
      digest.fold(message.term, message.stamp.rawValue)
      digest.fold(words.0, words.1)
      digest.fold(words.2, UInt64(tag))
    case .readIndex(let term, let ticket): digest.fold(term, ticket)
    case .readIndexReply(let term, let ticket, let index):
      digest.fold(term, ticket)
      digest.fold(index ?? .max)
    case .installSnapshot(let message):
      digest.fold(message.term, message.stamp.rawValue)
      message.name.fold(into: &digest)
      digest.fold(message.offset)
      digest.fold(bytes: message.chunk)
    case .snapshotReply(let message):
      let (tag, offset) = message.result.wireWords
      digest.fold(message.term, message.stamp.rawValue)
      digest.fold(message.lastIndex, offset << 8 | UInt64(tag))
    case .timeoutNow(let message): digest.fold(message.term)
    }
  }
}

extension SnapshotReply.Result {
  fileprivate var wireWords: (tag: UInt8, offset: UInt64) {
    switch self {
    case .holds(let offset): (0, offset)
    case .refused: (1, 0)
    case .stale: (2, 0)
    }
  }

  fileprivate init?(wireTag: UInt8, offset: UInt64) {
    switch wireTag {
    case 0: self = .holds(offset)
    case 1: self = .refused
    case 2: self = .stale
    default: return nil
    }
  }
}

extension AppendReply.Result {
  fileprivate var wireWords: (tag: UInt8, words: (UInt64, UInt64, UInt64)) {
    switch self {
    case .matched(let index): (0, (index, 0, 0))
    case .rejected(let previous, let term, let index): (1, (previous, term, index))
    case .stale: (2, (0, 0, 0))
    }
  }

  fileprivate init?(wireTag: UInt8, words: (UInt64, UInt64, UInt64)) {
    switch wireTag {
    case 0: self = .matched(words.0)
    case 1: self = .rejected(previous: words.0, conflictTerm: words.1, conflictIndex: words.2)
    case 2: self = .stale
    default: return nil
    }
  }
}

extension Entry {
  package func encode(into writer: inout WireWriter) {
    writer.write(isConfiguration ? term | Self.configurationMark : term)
    withCommand { writer.write($0) }
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> Entry {
    let position = reader.position
    let mark = try reader.word64()
    let term = mark & ~Entry.configurationMark
    let command = try reader.string()
    guard mark != term else { return Entry(term: term, command: command) }
    guard let configuration = Configuration(bytes: command) else {
      throw WireError(position: position, expected: "a valid group configuration")
    }
    return Entry(term: term, configuration: configuration)
  }
}
