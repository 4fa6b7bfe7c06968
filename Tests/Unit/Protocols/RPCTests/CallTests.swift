import FaultlinePrimitives
import FaultlineRPC
import Testing

/// Tests how a call handles successive failures.
@Suite("Remote calls")
struct CallTests {
  static let now = Instant.zero + .seconds(1)
  static let policy = CallPolicy(attemptTimeout: .milliseconds(100))

  static func begun(_ policy: CallPolicy = policy) -> Call {
    var call = Call(deadline: now + .seconds(1))
    call.beginAttempt(at: now, policy)
    return call
  }

  /// The next step after a first attempt that fails in this way.
  static func next(_ failure: Call.Failure, _ idempotency: Call.Idempotency, _ policy: CallPolicy = policy)
    -> Call.Next
  {
    var call = begun(policy)
    return call.fail(failure, idempotency, policy)
  }

  @Test("A call waits for its first attempt until the deadline, then for each response up to a timeout")
  func attemptTimeout() {
    var call = Call(deadline: Self.now + .seconds(1))
    #expect(call.phase == .waiting && call.due == call.deadline && call.attempt == 0)
    call.beginAttempt(at: Self.now, Self.policy)
    #expect(call.phase == .inFlight && call.due == Self.now + .milliseconds(100) && call.attempt == 1)
    #expect(call.isInFlight(1) && !call.isInFlight(2))
    call.backOff(until: Self.now + .milliseconds(150))
    #expect(call.phase == .backingOff && !call.isInFlight(1), "a response during backoff is late")
  }

  @Test(
    "A request that is safe to retry is always retried",
    arguments: Call.Failure.allCases, [Call.Idempotency.readOnly, .deduplicated])
  func safe(_ failure: Call.Failure, _ idempotency: Call.Idempotency) {
    #expect(Self.next(failure, idempotency) == .backOff)
  }

  @Test(
    "A non-idempotent call is retried only if the first attempt was definitely not executed",
    arguments: [
      (Call.Failure.refused, Call.Next.backOff), (.unreachable, .backOff), (.closed, .giveUp), (.timedOut, .giveUp),
    ])
  func nonIdempotent(_ failure: Call.Failure, _ next: Call.Next) {
    #expect(Self.next(failure, .nonIdempotent) == next)
  }

  @Test("If the network may duplicate messages, a rejected call may still have been executed")
  func copies() {
    var policy = Self.policy
    policy.deliversOnce = false
    #expect(Self.next(.refused, .nonIdempotent, policy) == .giveUp)
    #expect(Self.next(.unreachable, .nonIdempotent, policy) == .backOff, "an unsent request has no duplicates")
    var call = Self.begun(policy)
    _ = call.fail(.refused, .deduplicated, policy)
    #expect(call.isUncertain)
  }

  @Test("A call with an uncertain outcome stays uncertain, whatever happens to later attempts")
  func uncertainty() {
    var call = Self.begun()
    _ = call.fail(.timedOut, .deduplicated, Self.policy)
    call.backOff(until: Self.now)
    call.beginAttempt(at: Self.now, Self.policy)
    #expect(call.fail(.refused, .nonIdempotent, Self.policy) == .giveUp)
    #expect(call.isUncertain && call.phase == .finished)
  }

  @Test("A read-only call never has an uncertain outcome", arguments: Call.Failure.allCases)
  func readOnly(_ failure: Call.Failure) {
    var call = Self.begun()
    _ = call.fail(failure, .readOnly, Self.policy)
    #expect(!call.isUncertain)
  }

  @Test("With the policy `always`, even non-idempotent calls are retried", arguments: Call.Failure.allCases)
  func always(_ failure: Call.Failure) {
    var policy = Self.policy
    policy.repeats = .always
    #expect(Self.next(failure, .nonIdempotent, policy) == .backOff)
  }

  @Test(
    "With the policy `never` a call gives up after one failure and reports an uncertain outcome",
    arguments: Call.Failure.allCases)
  func never(_ failure: Call.Failure) {
    var policy = Self.policy
    policy.repeats = .never
    var call = Self.begun(policy)
    #expect(call.fail(failure, .deduplicated, policy) == .giveUp)
    #expect(call.isUncertain == (failure == .closed || failure == .timedOut))
  }

  @Test("Redirects are followed immediately, with a backoff after every third in a row")
  func redirects() {
    var call = Self.begun()
    var ends: [Call.Next] = []
    for _ in 0..<6 {
      ends.append(call.fail(.refused, .deduplicated, canRetryNow: true, Self.policy))
      if ends.last == .backOff { call.backOff(until: Self.now) }
      call.beginAttempt(at: Self.now, Self.policy)
    }
    #expect(ends == [.tryAgain, .tryAgain, .backOff, .tryAgain, .tryAgain, .backOff])
    #expect(call.fail(.refused, .deduplicated, canRetryNow: false, Self.policy) == .backOff)
  }

  @Test("Each backoff is longer than the previous one, and redirects do not lengthen it")
  func backsOff() {
    var call = Self.begun()
    #expect(call.pause(Self.policy) == Backoff.callDefault.pause(after: 0))
    _ = call.fail(.refused, .deduplicated, canRetryNow: true, Self.policy)
    call.beginAttempt(at: Self.now, Self.policy)
    #expect(call.pause(Self.policy) == Backoff.callDefault.pause(after: 0))
    for rested in 1...6 {
      _ = call.fail(.timedOut, .deduplicated, Self.policy)
      call.backOff(until: Self.now)
      call.beginAttempt(at: Self.now, Self.policy)
      #expect(call.pause(Self.policy) == Backoff.callDefault.pause(after: UInt32(rested)))
    }
  }

  @Test("The default attempt timeout is a quarter of the available time, at most 250 ms")
  func defaultAttemptTimeout() {
    #expect(CallPolicy.attemptTimeout(within: Nanoseconds(1)) == Nanoseconds(1))
    #expect(CallPolicy.attemptTimeout(within: .milliseconds(400)) == .milliseconds(100))
    #expect(CallPolicy.attemptTimeout(within: .seconds(60)) == .milliseconds(250))
  }
}

@Suite("Dialing")
struct DialStateTests {
  static func at(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }

  @Test("After a failed connection attempt, the next one is allowed only after a backoff")
  func failing() {
    var dialState = DialState()
    #expect(dialState.state(at: Self.at(0)) == .idle)
    dialState.fail(at: Self.at(10), backingOffFor: .milliseconds(100))
    #expect(
      [0, 9, 10, 109, 110].map { dialState.state(at: Self.at($0)) } == [
        .failing, .failing, .backingOff, .backingOff, .idle,
      ])
    #expect(dialState.failures == 1)
  }

  @Test("A successful connection attempt resets the failure count")
  func succeeding() {
    var dialState = DialState()
    dialState.fail(at: Self.at(1), backingOffFor: .milliseconds(100))
    // The peer has connected in the meantime.
    dialState.succeed(at: Self.at(20))
    #expect(dialState.state(at: Self.at(20)) == .idle)
    #expect(dialState.failures == 0 && dialState.readyAt == Self.at(20))
  }
}
