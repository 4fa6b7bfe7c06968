import FaultlinePrimitives
import FaultlineRaft

/// The store's client sessions. Mutating methods return the delta to apply to the store's fingerprint.
struct KVSessions: Sendable {
  fileprivate struct Session: Sendable {
    /// The session ID: the index of the entry that opened the session.
    let id: LogIndex
    let client: UInt64
    /// The index of the last entry that used the session.
    var used: LogIndex
    /// The client's oldest pending request. Late duplicates of earlier requests are not applied.
    var oldestOpen: UInt64 = 0
    var outcomes: ContiguousArray<CachedResult> = []

    var checksum: UInt64 { avalanche(id &* MixingConstant.a ^ client) }

    // A method of the session, so that the array is accessed only once for each request.
    mutating func use(at index: LogIndex, oldestOpen oldest: UInt64) -> UInt64 {
      used = index
      guard oldest > oldestOpen else { return 0 }
      var change = KVSessions.checksum(id, oldest) &- KVSessions.checksum(id, oldestOpen)
      oldestOpen = oldest
      var kept = 0
      for position in outcomes.indices {
        if outcomes[position].request < oldest {
          change &-= outcomes[position].checksum
        } else {
          if kept != position { outcomes.swapAt(kept, position) }
          kept += 1
        }
      }
      if kept < outcomes.count { outcomes.removeLast(outcomes.count - kept) }
      return change
    }
  }

  fileprivate struct CachedResult: Sendable {
    let request: UInt64
    let outcome: KVOutcome
    let checksum: UInt64
  }

  /// The open sessions, in ascending order of `id`.
  private var sessions: ContiguousArray<Session> = []

  var count: Int { sessions.count }

  func find(_ id: LogIndex) -> Int? {
    let slot = sessions.indices.partitioningIndex { sessions[$0].id >= id }
    return slot < sessions.count && sessions[slot].id == id ? slot : nil
  }

  mutating func open(_ id: LogIndex, _ client: UInt64) -> UInt64 {
    sessions.append(Session(id: id, client: client, used: id))
    return sessions[sessions.count - 1].checksum
  }

  /// Evicts the least recently used session. Returns the value to subtract from the store's fingerprint.
  ///
  /// - Precondition: at least one session is open.
  mutating func closeOldest() -> UInt64 {
    var oldest = 0
    for slot in sessions.indices where sessions[slot].used < sessions[oldest].used { oldest = slot }
    let session = sessions.remove(at: oldest)
    return session.outcomes.reduce(session.checksum &+ Self.checksum(session.id, session.oldestOpen)) {
      $0 &+ $1.checksum
    }
  }

  /// Records that the log entry at `index` uses the session in `slot`, and discards the cached results of requests
  /// older than `oldestOpen`.
  mutating func use(_ slot: Int, at index: LogIndex, oldestOpen: UInt64) -> UInt64 {
    sessions[slot].use(at: index, oldestOpen: oldestOpen)
  }

  func isCompleted(_ request: UInt64, in slot: Int) -> Bool { request < sessions[slot].oldestOpen }

  func outcome(of request: UInt64, in slot: Int) -> KVOutcome? {
    for known in sessions[slot].outcomes where known.request == request { return known.outcome }
    return nil
  }

  /// Returns whether the cached result of `request` belongs to the operation with the given hash.
  func isRecorded(_ operation: UInt64, as request: UInt64, in slot: Int) -> Bool {
    sessions[slot].outcomes.contains {
      $0.request == request && $0.checksum == Self.checksum(request, operation, $0.outcome)
    }
  }

  private static func checksum(_ request: UInt64, _ operation: UInt64, _ outcome: KVOutcome) -> UInt64 {
    avalanche(foldedProduct(operation ^ MixingConstant.d, request ^ MixingConstant.e ^ outcome.result.word))
  }

  /// Caches the outcome of a request. Returns the value to add to the store's fingerprint.
  ///
  /// - Parameter operation: a hash of the operation that produced the result.
  mutating func record(_ outcome: KVOutcome, of request: UInt64, in slot: Int, operation: UInt64) -> UInt64 {
    let checksum = Self.checksum(request, operation, outcome)
    sessions[slot].outcomes.append(CachedResult(request: request, outcome: outcome, checksum: checksum))
    return checksum
  }

  // MARK: Snapshots

  /// A session that was read from a snapshot.
  struct Restored {
    fileprivate let session: Session
    fileprivate let position: Int

    init(from reader: inout WireReader) throws(WireError) {
      position = reader.position
      var session = Session(
        id: try reader.word64(), client: try reader.word64(), used: try reader.word64(),
        oldestOpen: try reader.word64())
      for _ in 0..<(try reader.word32()) {
        let request = try reader.word64()
        let checksum = try reader.word64()
        let position = reader.position
        let outcome = try KVOutcome.decode(kind: try reader.byte(), at: position, from: &reader)
        session.outcomes.append(CachedResult(request: request, outcome: outcome, checksum: checksum))
      }
      self.session = session
    }
  }

  func encode(into writer: inout WireWriter) {
    writer.write(UInt32(sessions.count))
    for session in sessions {
      writer.write(session.id)
      writer.write(session.client)
      writer.write(session.used)
      writer.write(session.oldestOpen)
      writer.write(UInt32(session.outcomes.count))
      for known in session.outcomes {
        writer.write(known.request)
        writer.write(known.checksum)
        known.outcome.encode(into: &writer)
      }
    }
  }

  /// Restores a session from a snapshot. Returns the value to add to the store's fingerprint.
  mutating func restore(_ restored: Restored) throws(WireError) -> UInt64 {
    let session = restored.session
    guard session.id > sessions.last?.id ?? 0 else {
      throw WireError(position: restored.position, expected: "session IDs in ascending order")
    }
    sessions.append(session)
    return session.outcomes.reduce(session.checksum &+ Self.checksum(session.id, session.oldestOpen)) {
      $0 &+ $1.checksum
    }
  }

  private static func checksum(_ id: LogIndex, _ oldestOpen: UInt64) -> UInt64 {
    oldestOpen == 0 ? 0 : avalanche(id &* MixingConstant.b &+ oldestOpen)
  }
}

extension KVOutcome.Result {
  /// A number that identifies the kind of result. It is included in checksums, so that different results for the
  /// same log entry have different checksums.
  fileprivate var word: UInt64 {
    switch self {
    case .value(nil): 1 << 56
    case .value: 2 << 56
    case .mismatch: 3 << 56
    default: 0
    }
  }
}
