import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaftKVProgram
import FaultlineTelemetry
import Testing

@Suite("A key-value client")
struct ClientTests {
  static let done = KVOutcome(.done, index: 3)

  /// Returns a client that has a session and tries server 0 first.
  static func client() -> ProgramHarness<RaftKV> {
    var client = fresh()
    client.step(.request(RequestID(0), write))
    client.hear(.sessionOpened(SessionResponse(requestID: RequestID(0), session: 2, leader: nil)), from: 0)
    client.hear(.response(KVResponse(request: RequestID(0), attempt: 1, answer: .outcome(Self.done))), from: 0)
    return client
  }

  static let write = KVOperation.put(KVKey(number: 1), [1])

  static func fresh() -> ProgramHarness<RaftKV> {
    with { _ in }
  }

  /// A client with a changed call policy, with or without sessions.
  static func with(sessions: Bool = true, _ change: (inout CallPolicy) -> Void) -> ProgramHarness<RaftKV> {
    var policy = CallPolicy(attemptTimeout: .milliseconds(250))
    change(&policy)
    let settings = RaftKVSettings(servers: 3, timeout: .seconds(1), calls: policy, usesSessions: sessions)
    return ProgramHarness(RaftKV(client: NodeID(3), settings: settings))
  }

  static func sentAttempts(_ effects: [Effect<RaftKV>]) -> [(attempt: UInt32, server: UInt32)] {
    sends(effects).compactMap {
      if case .request(let request) = $0.message { (request.attempt, $0.to) } else { nil }
    }
  }

  static func submit(_ client: inout ProgramHarness<RaftKV>, _ number: UInt64 = 1) -> [(
    attempt: UInt32, server: UInt32
  )] {
    sentAttempts(client.step(.request(RequestID(number), write)))
  }

  static func answer(
    _ client: inout ProgramHarness<RaftKV>, _ answer: KVResponse.Answer, attempt: UInt32, from server: UInt32
  ) -> [Effect<RaftKV>] {
    client.hear(.response(KVResponse(request: RequestID(1), attempt: attempt, answer: answer)), from: server)
  }

  static func reject(
    _ client: inout ProgramHarness<RaftKV>, hint: UInt32?, attempt: UInt32, from server: UInt32
  ) -> [(attempt: UInt32, server: UInt32)] {
    sentAttempts(answer(&client, .refused(leader: hint.map { NodeID($0) }), attempt: attempt, from: server))
  }

  /// Advances time until the operation completes.
  static func end(_ client: inout ProgramHarness<RaftKV>) -> [KVOutcome] {
    for _ in 0..<200 {
      let outcomes = replies(client.step(.timerFired(TimerID(0)), after: .milliseconds(10)))
      if !outcomes.isEmpty { return outcomes }
    }
    return []
  }

  @Test("A client follows a leader hint, and tries that server first the next time")
  func hints() {
    var client = Self.client()
    #expect(Self.submit(&client).map(\.server) == [0])
    let second = Self.reject(&client, hint: 2, attempt: 1, from: 0)
    #expect(second.map(\.server) == [2])
    #expect(second.map(\.attempt) == [2])
    #expect(replies(Self.answer(&client, .outcome(Self.done), attempt: 2, from: 2)) == [Self.done])
    #expect(Self.submit(&client, 2).map(\.server) == [2])
  }

  @Test("A client ignores a leader hint that names no server")
  func badHint() {
    var client = Self.client()
    _ = Self.submit(&client)
    #expect(Self.reject(&client, hint: 7, attempt: 1, from: 0).isEmpty)
    #expect(Self.sentAttempts(client.step(.timerFired(TimerID(0)), after: .milliseconds(30))).map(\.server) == [1])
  }

  @Test("A client backs off after three rejections, even if two servers name each other as leader")
  func backsOff() {
    var client = Self.client()
    _ = Self.submit(&client)
    #expect(Self.reject(&client, hint: 1, attempt: 1, from: 0).map(\.server) == [1])
    #expect(Self.reject(&client, hint: 0, attempt: 2, from: 1).map(\.server) == [0])
    #expect(Self.reject(&client, hint: 1, attempt: 3, from: 0).isEmpty)
    #expect(Self.sentAttempts(client.step(.timerFired(TimerID(0)), after: .milliseconds(30))).map(\.attempt) == [4])
  }

  @Test("A rejection of an earlier attempt and a duplicate rejection change nothing")
  func lateRejection() {
    var client = Self.client()
    _ = Self.submit(&client)
    #expect(Self.reject(&client, hint: 1, attempt: 1, from: 0).count == 1)
    #expect(Self.reject(&client, hint: 2, attempt: 1, from: 0).isEmpty)
    #expect(Self.reject(&client, hint: nil, attempt: 2, from: 1).isEmpty, "the client is backing off")
    #expect(Self.reject(&client, hint: 2, attempt: 2, from: 1).isEmpty)
  }

  @Test("An operation whose attempts were all rejected fails at the deadline")
  func rejection() {
    var client = Self.client()
    var sentAttempts = Self.submit(&client)
    var outcomes: [KVOutcome] = []
    for _ in 0..<1_000 where outcomes.isEmpty {
      if let last = sentAttempts.last {
        sentAttempts = Self.reject(&client, hint: nil, attempt: last.attempt, from: last.server)
      } else {
        let effects = client.step(.timerFired(TimerID(0)), after: .milliseconds(5))
        sentAttempts = Self.sentAttempts(effects)
        outcomes = replies(effects)
      }
    }
    #expect(outcomes == [KVOutcome(.refused)])
    #expect(outcomes.first?.kind == .fail)
  }

  @Test("An operation with an unanswered attempt has an unknown outcome")
  func unknown() {
    var client = Self.client()
    _ = Self.submit(&client)
    let outcomes = Self.end(&client)
    #expect(outcomes == [KVOutcome(.unknown)])
    #expect(outcomes.first?.kind == .info)
  }

  @Test("The outcome stays unknown if later attempts are rejected", arguments: [false, true])
  func uncertain(_ closed: Bool) {
    var client = Self.client()
    var sentAttempts = Self.submit(&client)
    // The first attempt is lost: its connection closes or it times out.
    if closed {
      client.step(.connectionClosed(Endpoint(NodeID(0))))
    } else {
      client.step(.timerFired(TimerID(0)), after: .milliseconds(260))
    }
    sentAttempts = []
    var outcomes: [KVOutcome] = []
    var tries = 0
    for _ in 0..<1_000 where outcomes.isEmpty {
      if let last = sentAttempts.last {
        tries += 1
        sentAttempts = Self.reject(&client, hint: nil, attempt: last.attempt, from: last.server)
      } else {
        let effects = client.step(.timerFired(TimerID(0)), after: .milliseconds(5))
        sentAttempts = Self.sentAttempts(effects)
        outcomes = replies(effects)
      }
    }
    #expect(tries > 3)
    #expect(outcomes == [KVOutcome(.unknown)])
  }

  @Test("A response to an earlier attempt ends the operation, and only once")
  func lateOutcome() {
    var client = Self.client()
    _ = Self.submit(&client)
    _ = Self.reject(&client, hint: 1, attempt: 1, from: 0)
    #expect(replies(Self.answer(&client, .outcome(Self.done), attempt: 1, from: 0)) == [Self.done])
    #expect(replies(Self.answer(&client, .outcome(Self.done), attempt: 2, from: 1)).isEmpty)
  }

  @Test("A client never sets a timer to the past, however long it was paused")
  func pausedClient() {
    var client = Self.client()
    _ = Self.submit(&client, 1)
    _ = Self.submit(&client, 2)
    let effects = client.step(
      .message(
        .response(KVResponse(request: RequestID(1), attempt: 1, answer: .outcome(Self.done))),
        from: Endpoint(NodeID(0))),
      after: .milliseconds(700))
    for case .setTimer(_, let pause) in effects { #expect(pause >= .zero) }
  }

  @Test("Writes wait for a session, and one session is opened for all of them")
  func session() {
    var client = Self.fresh()
    let first = sends(client.step(.request(RequestID(1), Self.write))).map(\.message)
    #expect(first.count == 1)
    guard case .openSession(let sessionRequest)? = first.first else {
      Issue.record("the client did not request a session")
      return
    }
    #expect(sends(client.step(.request(RequestID(2), Self.write))).isEmpty)
    let opened = client.hear(
      .sessionOpened(SessionResponse(requestID: sessionRequest.requestID, session: 9, leader: nil)), from: 2)
    #expect(Self.sentAttempts(opened).map(\.server) == [2, 2])
    for case .request(let request) in sends(opened).map(\.message) { #expect(request.session == 9) }
  }

  @Test("A read that needs no log entry needs no session")
  func readWithoutSession() {
    var client = Self.fresh()
    let effects = client.step(.request(RequestID(1), .get(KVKey(number: 1), .readIndex)))
    #expect(Self.sentAttempts(effects).map(\.server) == [0])
  }

  @Test("If its session expires, a client opens another for an operation that was not applied")
  func expired() {
    var client = Self.client()
    _ = Self.submit(&client)
    let effects = Self.answer(&client, .expired, attempt: 1, from: 0)
    #expect(replies(effects).isEmpty)
    let messages = sends(effects).map(\.message)
    guard case .openSession? = messages.first, messages.count == 1 else {
      Issue.record("the client did not request another session")
      return
    }
  }

  @Test("If its session expires, an operation that may have been applied has an unknown outcome")
  func expiredAndUncertain() {
    var client = Self.client()
    _ = Self.submit(&client)
    client.step(.connectionClosed(Endpoint(NodeID(0))))
    let again = Self.sentAttempts(client.step(.timerFired(TimerID(0)), after: .milliseconds(30)))
    #expect(again.map(\.attempt) == [2])
    #expect(replies(Self.answer(&client, .expired, attempt: 2, from: 1)) == [KVOutcome(.unknown)])
  }

  @Test("An operation that an overloaded server rejects fails")
  func overloaded() {
    var client = Self.client()
    _ = Self.submit(&client)
    let outcomes = replies(Self.answer(&client, .outcome(KVOutcome(.overloaded)), attempt: 1, from: 0))
    #expect(outcomes == [KVOutcome(.overloaded)] && outcomes.first?.kind == .fail)
  }

  @Test("If the connection closes, a client requests a session from another server")
  func sessionAfterLostConnection() {
    var client = Self.fresh()
    client.step(.request(RequestID(1), Self.write))
    client.step(.connectionClosed(Endpoint(NodeID(0))))
    let again = sends(client.step(.timerFired(TimerID(0)), after: .milliseconds(30)))
    #expect(again.map(\.to) == [1])
  }

  @Test("An undelivered request was definitely not applied, and goes to another server")
  func undelivered() {
    var client = Self.client()
    guard case .request(let request)? = sends(client.step(.request(RequestID(1), Self.write))).first?.message else {
      Issue.record("nothing was sent")
      return
    }
    client.step(.undelivered(.request(request), to: Endpoint(NodeID(0))))
    #expect(Self.sentAttempts(client.step(.timerFired(TimerID(0)), after: .milliseconds(30))).map(\.server) == [1])
    // All later attempts are rejected, so the operation has definitely failed.
    _ = Self.reject(&client, hint: nil, attempt: 2, from: 1)
    client.step(.undelivered(.request(request), to: Endpoint(NodeID(0))))
    var outcomes: [KVOutcome] = []
    for attempt in UInt32(3)...200 where outcomes.isEmpty {
      let effects = client.step(.timerFired(TimerID(0)), after: .milliseconds(250))
      outcomes = replies(effects)
      for each in Self.sentAttempts(effects) {
        _ = Self.reject(&client, hint: nil, attempt: attempt, from: each.server)
      }
    }
    #expect(outcomes == [KVOutcome(.refused)])
  }

  @Test("An undelivered session request goes to another server")
  func undeliveredSessionRequest() {
    var client = Self.fresh()
    client.step(.request(RequestID(1), Self.write))
    client.step(.undelivered(.openSession(SessionRequest(requestID: RequestID(1))), to: Endpoint(NodeID(0))))
    #expect(sends(client.step(.timerFired(TimerID(0)), after: .milliseconds(30))).map(\.to) == [1])
  }

  @Test("The backoff grows with each attempt, and resets for the next operation")
  func growingBackoff() {
    var client = Self.with {
      $0.backoff = Backoff(
        initial: .milliseconds(10), factorThousandths: 2_000, longest: .milliseconds(80), jitter: .zero)
    }
    func pauses(_ number: UInt64) -> [Int64] {
      let read = KVOperation.get(KVKey(number: 1), .readIndex)
      var sentAttempts = Self.sentAttempts(client.step(.request(RequestID(number), read)))
      return (0..<5).map { _ in
        let refusal = KVResponse(
          request: RequestID(number), attempt: sentAttempts[0].attempt, answer: .refused(leader: nil))
        client.hear(.response(refusal), from: sentAttempts[0].server)
        let since = client.now
        repeat {
          sentAttempts = Self.sentAttempts(client.step(.timerFired(TimerID(0)), after: .milliseconds(1)))
        } while sentAttempts.isEmpty
        return (client.now - since).count / 1_000_000
      }
    }
    #expect(pauses(1) == [10, 20, 40, 80, 80])
    #expect(pauses(2) == [10, 20, 40, 80, 80])
  }

  @Test("Without a session a write is not retried once it may have been applied")
  func withoutSession() {
    var client = Self.with(sessions: false) { _ in }
    let sent = sends(client.step(.request(RequestID(1), Self.write)))
    guard case .request(let request)? = sent.first?.message else {
      Issue.record("the write was not sent")
      return
    }
    #expect(request.session == 0)
    #expect(
      Self.reject(&client, hint: 2, attempt: 1, from: 0).map(\.server) == [2], "a rejected write was not applied")
    #expect(replies(client.step(.connectionClosed(Endpoint(NodeID(2))))) == [KVOutcome(.unknown)])
  }

  @Test("With `repeats` set to `always`, a client retries writes that may have been applied")
  func alwaysRetries() {
    var client = Self.with(sessions: false) { $0.repeats = .always }
    _ = Self.submit(&client)
    #expect(replies(client.step(.connectionClosed(Endpoint(NodeID(0))))).isEmpty)
    #expect(Self.sentAttempts(client.step(.timerFired(TimerID(0)), after: .milliseconds(30))).map(\.attempt) == [2])
  }

  @Test("With `repeats` set to `never`, a failed attempt ends its operation immediately")
  func neverRetries() {
    var client = Self.with(sessions: false) { $0.repeats = .never }
    for number in UInt64(1)...3 { _ = Self.submit(&client, number) }
    #expect(
      replies(Self.answer(&client, .refused(leader: NodeID(2)), attempt: 1, from: 0)) == [KVOutcome(.refused)])
    let lost = replies(client.step(.connectionClosed(Endpoint(NodeID(0)))))
    #expect(lost == [KVOutcome(.unknown), KVOutcome(.unknown)])
  }

  @Test("An operation that may have been applied in an expired session is not retried in a new one")
  func anotherSession() {
    var client = Self.client()
    _ = Self.submit(&client, 1)
    client.step(.connectionClosed(Endpoint(NodeID(0))))
    // Another operation learns that the session expired while the first one is backing off.
    let sentAttempts = Self.submit(&client, 2)
    let expired = KVResponse(request: RequestID(2), attempt: 1, answer: .expired)
    client.hear(.response(expired), from: sentAttempts[0].server)
    let effects = client.hear(
      .sessionOpened(SessionResponse(requestID: RequestID(2), session: 9, leader: nil)), from: 1)
    #expect(Self.sentAttempts(effects).map(\.attempt) == [2], "the second operation is retried")
    #expect(replies(client.step(.timerFired(TimerID(0)), after: .milliseconds(30))) == [KVOutcome(.unknown)])
  }

  @Test("If messages can be duplicated, an expired session leaves the outcome unknown")
  func copies() {
    var client = Self.with { $0.deliversOnce = false }
    client.step(.request(RequestID(0), Self.write))
    client.hear(.sessionOpened(SessionResponse(requestID: RequestID(0), session: 2, leader: nil)), from: 0)
    let expired = KVResponse(request: RequestID(0), attempt: 1, answer: .expired)
    #expect(replies(client.hear(.response(expired), from: 0)) == [KVOutcome(.unknown)])
  }

  @Test("A client limited to one attempt does not retry when its session expires")
  func expiredOnLastAttempt() {
    var client = Self.with { $0.repeats = .never }
    client.step(.request(RequestID(0), Self.write))
    client.hear(.sessionOpened(SessionResponse(requestID: RequestID(0), session: 2, leader: nil)), from: 0)
    let expired = KVResponse(request: RequestID(0), attempt: 1, answer: .expired)
    #expect(replies(client.hear(.response(expired), from: 0)) == [KVOutcome(.refused)])
  }

  @Test("A client accepts a session from any server, but a rejection only from its current target")
  func lateSession() {
    var client = Self.fresh()
    client.step(.request(RequestID(1), Self.write))
    // The first server does not respond, so the client tries the second.
    client.step(.timerFired(TimerID(0)), after: .milliseconds(251))
    let second = sends(client.step(.timerFired(TimerID(0)), after: .milliseconds(30)))
    #expect(second.map(\.to) == [1])
    let late = client.hear(
      .sessionOpened(SessionResponse(requestID: RequestID(1), session: 0, leader: nil)), from: 0)
    #expect(late.isEmpty)
    #expect(
      client.step(.undelivered(.openSession(SessionRequest(requestID: RequestID(1))), to: Endpoint(NodeID(0))))
        .isEmpty)
    // The second server rejects the request, and the first one's session arrives during the backoff.
    client.hear(.sessionOpened(SessionResponse(requestID: RequestID(1), session: 0, leader: nil)), from: 1)
    let granted = client.hear(
      .sessionOpened(SessionResponse(requestID: RequestID(1), session: 5, leader: nil)), from: 0)
    #expect(Self.sentAttempts(granted).map(\.server) == [0])
  }

  @Test("A client stops requesting a session when no operation needs one")
  func unneededSessionRequest() {
    var client = Self.fresh()
    client.step(.request(RequestID(1), Self.write))
    client.step(.timerFired(TimerID(0)), after: .milliseconds(400))
    client.step(.request(RequestID(2), .get(KVKey(number: 1), .readIndex)))
    // The write has timed out, the read has not.
    var sessionRequests = 0
    for _ in 0..<30 {
      let effects = client.step(.timerFired(TimerID(0)), after: .milliseconds(20))
      guard client.now > .zero + .milliseconds(1_010) else { continue }
      for case .openSession in sends(effects).map(\.message) { sessionRequests += 1 }
    }
    #expect(sessionRequests == 0)
  }

  @Test("A read through the log may be retried without a session")
  func logRead() {
    var client = Self.with(sessions: false) { _ in }
    client.step(.request(RequestID(1), .get(KVKey(number: 1), .log)))
    #expect(replies(client.step(.connectionClosed(Endpoint(NodeID(0))))).isEmpty)
    #expect(Self.sentAttempts(client.step(.timerFired(TimerID(0)), after: .milliseconds(30))).map(\.attempt) == [2])
  }

  @Test("Every attempt has a span under its operation, and is counted by its result")
  func tries() throws {
    var client = Self.with(sessions: false) { _ in }
    var told = client.tell(.request(RequestID(1), Self.write))
    told += client.tell(
      .message(
        .response(KVResponse(request: RequestID(1), attempt: 1, answer: .refused(leader: NodeID(2)))),
        from: Endpoint(NodeID(0))))
    told += client.tell(
      .message(
        .response(KVResponse(request: RequestID(1), attempt: 2, answer: .outcome(Self.done))),
        from: Endpoint(NodeID(2))))
    let (first, second, parent) = (
      SpanKey(.attempt, 1, 1), SpanKey(.attempt, 1, 2), SpanReference.key(SpanKey(.operation, 1))
    )
    let expected: [TelemetryEffect] = [
      .start(first, parent: parent), .annotate(first, "server.address", .host(NodeID(0))),
      .end(first, .error("refused")), .add(SeriesKey(.clientAttempts, "refused")),
      .start(second, parent: parent), .annotate(second, "server.address", .host(NodeID(2))),
      .add(SeriesKey(.clientRetries)),
      .end(second, .ok), .add(SeriesKey(.clientAttempts, "ok")),
    ]
    #expect(told == expected)
  }
}
