import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import Testing

/// A single-server cluster: a request is committed as soon as the server's next write completes.
struct SingleServer {
  var harness: ProgramHarness<RaftKV>
  private var written: UInt64 = 1
  /// The session of each client.
  private(set) var sessions: [UInt32: LogIndex] = [:]

  init(sessions: Int = 16) {
    harness = ProgramHarness(RaftKV(server: NodeID(0), settings: RaftKVSettings(servers: 1, sessions: sessions)))
    harness.start()
    harness.step(.timerFired(TimerID(0)), after: .milliseconds(400))
    harness.step(.writeCompleted(WriteToken(1)))
    complete()
  }

  @discardableResult
  mutating func open(for client: UInt32) -> LogIndex {
    harness.hear(.openSession(SessionRequest(requestID: RequestID(0))), from: client)
    guard case .sessionOpened(let answer)? = sends(complete()).first?.message else { return 0 }
    sessions[client] = answer.session
    return answer.session
  }

  var fingerprint: UInt64 { harness.program.fingerprint }

  @discardableResult
  mutating func complete() -> [Effect<RaftKV>] {
    // Requests are written to disk when the timer that ends the instant fires.
    harness.step(.timerFired(TimerID(2)))
    written += 1
    return harness.step(.writeCompleted(WriteToken(written)))
  }

  /// Sends a request and returns the response, or nil if there is none.
  @discardableResult
  mutating func submit(
    _ operation: KVOperation, as number: UInt64, attempt: UInt32 = 1, oldestOpen: UInt64? = nil,
    from client: UInt32 = 5
  ) -> KVResponse.Answer? {
    let session = sessions[client] ?? open(for: client)
    let request = KVRequest(
      request: RequestID(number), attempt: attempt, session: session, oldestOpen: RequestID(oldestOpen ?? number),
      operation: operation)
    harness.hear(.request(request), from: client)
    guard case .response(let response)? = sends(complete()).first?.message else { return nil }
    return response.answer
  }

  /// Runs an operation and returns its result without the log index.
  mutating func result(_ operation: KVOperation, as number: UInt64) -> KVOutcome.Result? {
    guard case .outcome(let outcome)? = submit(operation, as: number) else { return nil }
    return outcome.result
  }
}

@Suite("The key-value store")
struct StoreTests {
  static let key = KVKey(number: 1)

  @Test("Get, put, delete and compare-and-set return the expected results")
  func semantics() {
    var server = SingleServer()
    let absent: [UInt8]? = nil
    #expect(server.result(.get(Self.key, .log), as: 1) == .value(absent))
    #expect(server.result(.put(Self.key, [1]), as: 2) == .done)
    #expect(server.result(.get(Self.key, .log), as: 3) == .value([1]))
    #expect(server.result(.compareAndSet(Self.key, expected: [2], new: [3]), as: 4) == .mismatch)
    #expect(server.result(.compareAndSet(Self.key, expected: nil, new: [3]), as: 5) == .mismatch)
    #expect(server.result(.compareAndSet(Self.key, expected: [1], new: [3]), as: 6) == .done)
    #expect(server.result(.delete(Self.key), as: 7) == .done)
    #expect(server.result(.compareAndSet(Self.key, expected: nil, new: [4]), as: 8) == .done)
    #expect(server.result(.get(Self.key, .log), as: 9) == .value([4]))
  }

  @Test("A list keeps every appended element; a set keeps each added element once")
  func collections() {
    var server = SingleServer()
    for (number, element) in [Array("7".utf8), Array("5".utf8), Array("7".utf8)].enumerated() {
      #expect(server.result(.append(Self.key, element), as: UInt64(2 * number + 1)) == .done)
      #expect(server.result(.add(KVKey(number: 2), element), as: UInt64(2 * number + 2)) == .done)
    }
    #expect(server.result(.get(Self.key, .log), as: 7) == .value(Array("\u{1E}7\u{1E}5\u{1E}7".utf8)))
    #expect(server.result(.get(KVKey(number: 2), .log), as: 8) == .value(Array("\u{1E}7\u{1E}5".utf8)))
  }

  @Test("A duplicate request is applied once and gets the same response")
  func duplicate() {
    var server = SingleServer()
    let operation = KVOperation.compareAndSet(Self.key, expected: nil, new: [1])
    #expect(server.submit(operation, as: 1) == .outcome(KVOutcome(.done, index: 3)))
    let fingerprint = server.fingerprint
    // The index is that of the applied entry, not of the duplicate.
    #expect(server.submit(operation, as: 1, attempt: 2) == .outcome(KVOutcome(.done, index: 3)))
    #expect(server.fingerprint == fingerprint)
  }

  @Test("A request number that is used for another operation is a conflict, and nothing is written")
  func reusedNumber() {
    var server = SingleServer()
    let other = KVKey(number: 2)
    server.submit(.put(Self.key, [1]), as: 1)
    #expect(server.submit(.compareAndSet(other, expected: nil, new: [2]), as: 1) == .conflict)
    #expect(server.submit(.put(Self.key, [2]), as: 1) == .conflict)
    #expect(server.result(.put(Self.key, [1]), as: 1) == .done)
    #expect(server.result(.get(other, .log), as: 2) == .value(nil))
    #expect(server.result(.get(Self.key, .log), as: 3) == .value([1]))
  }

  @Test("A late copy of a request that its client has finished is not applied")
  func closed() {
    var server = SingleServer()
    server.submit(.put(Self.key, [1]), as: 1)
    server.submit(.put(Self.key, [2]), as: 2, oldestOpen: 2)
    #expect(server.submit(.put(Self.key, [1]), as: 1) == nil)
    #expect(server.result(.get(Self.key, .log), as: 3) == .value([2]))
  }

  @Test("Each client has its own session")
  func sessions() {
    var server = SingleServer()
    server.submit(.put(Self.key, [1]), as: 1, from: 5)
    server.submit(.put(Self.key, [2]), as: 9, from: 6)
    #expect(server.submit(.put(Self.key, [3]), as: 2, from: 5) == .outcome(KVOutcome(.done, index: 6)))
  }

  @Test("Opening too many sessions expires the least recently used one")
  func expiry() {
    var server = SingleServer(sessions: 2)
    server.open(for: 5)
    server.open(for: 6)
    #expect(server.result(.put(Self.key, [1]), as: 1) == .done)
    server.open(for: 7)
    #expect(server.submit(.put(Self.key, [2]), as: 2, from: 6) == .expired)
    #expect(server.result(.get(Self.key, .log), as: 3) == .value([1]))
    let fingerprint = server.fingerprint
    server.open(for: 6)
    #expect(server.fingerprint != fingerprint)
  }

  @Test("Stores with equal content have equal fingerprints, regardless of the order of requests")
  func fingerprints() {
    let requests: [(KVOperation, UInt64, UInt32)] = [
      (.put(KVKey(number: 1), [1]), 1, 5), (.put(KVKey(number: 2), [2]), 2, 6),
      (.put(KVKey(number: 3), [3]), 3, 7),
    ]
    var prints: Set<UInt64> = []
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
      var server = SingleServer()
      for client in 5...7 as ClosedRange<UInt32> { server.open(for: client) }
      // The same entries in any order: terms and bytes are equal.
      for position in order {
        let (operation, number, client) = requests[position]
        server.submit(operation, as: number, from: client)
      }
      prints.insert(server.fingerprint)
    }
    #expect(prints.count == 1)
  }

  @Test("Stores with different content have different fingerprints")
  func otherFingerprints() {
    var prints: Set<UInt64> = []
    for value in 0..<4 {
      var server = SingleServer()
      server.open(for: 5)
      prints.insert(server.fingerprint)
      server.submit(.put(Self.key, [UInt8(value)]), as: 1)
      prints.insert(server.fingerprint)
      server.submit(.delete(Self.key), as: 1, attempt: 2)
      prints.insert(server.fingerprint)
    }
    #expect(prints.count == 5, "empty, and four values; the second request of a number changes nothing")
  }
}
