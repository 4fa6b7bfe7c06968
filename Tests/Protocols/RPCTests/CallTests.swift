import FaultlinePrimitives
import FaultlineRPC
import Testing

/// How a call reacts to one failure after another.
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
  static func next(_ failure: Call.Failure, _ idempotency: Call.Idempotency, _ policy: CallPolicy = policy) -> Call.Next {
    var call = begun(policy)
    return call.fail(failure, idempotency, policy)
  }

  @Test("A call waits for its first attempt until the deadline, then for each answer up to a timeout")
  func attemptTimeout() {
    var call = Call(deadline: Self.now + .seconds(1))
    #expect(call.phase == .waiting && call.due == call.deadline && call.attempt == 0)
    call.beginAttempt(at: Self.now, Self.policy)
    #expect(call.phase == .inFlight && call.due == Self.now + .milliseconds(100) && call.attempt == 1)
    #expect(call.isInFlight(1) && !call.isInFlight(2))
    call.backOff(until: Self.now + .milliseconds(150))
    #expect(call.phase == .backingOff && !call.isInFlight(1), "an answer that comes while it rests is late")
  }

  @Test(
    "A request that is safe to repeat is always retried",
    arguments: Call.Failure.allCases, [Call.Idempotency.readOnly, .deduplicated])
  func safe(_ failure: Call.Failure, _ idempotency: Call.Idempotency) {
    #expect(Self.next(failure, idempotency) == .backOff)
  }

  @Test(
    "A risky call is retried only if the first attempt was certainly not executed",
    arguments: [
      (Call.Failure.refused, Call.Next.backOff), (.unreachable, .backOff), (.closed, .giveUp), (.timedOut, .giveUp),
    ])
  func nonIdempotent(_ failure: Call.Failure, _ next: Call.Next) {
    #expect(Self.next(failure, .nonIdempotent) == next)
  }

  @Test("If the network may duplicate messages, a refused call may still have been executed")
  func copies() {
    var policy = Self.policy
    policy.deliversOnce = false
    #expect(Self.next(.refused, .nonIdempotent, policy) == .giveUp)
    #expect(Self.next(.unreachable, .nonIdempotent, policy) == .backOff, "what never left has no copy")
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

  @Test("A call that changes nothing never has an uncertain outcome", arguments: Call.Failure.allCases)
  func readOnly(_ failure: Call.Failure) {
    var call = Self.begun()
    _ = call.fail(failure, .readOnly, Self.policy)
    #expect(!call.isUncertain)
  }

  @Test("With the policy `always` even risky calls are retried", arguments: Call.Failure.allCases)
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

  @Test("A call gives up after the maximum number of attempts")
  func attempts() {
    var policy = Self.policy
    policy.attempts = 3
    var call = Call(deadline: Self.now + .seconds(1))
    var ends: [Call.Next] = []
    for _ in 0..<3 {
      call.beginAttempt(at: Self.now, policy)
      ends.append(call.fail(.timedOut, .deduplicated, policy))
      if ends.last == .backOff { call.backOff(until: Self.now) }
    }
    #expect(ends == [.backOff, .backOff, .giveUp])
  }

  @Test("Redirects are followed at once, but every third one in a row is followed by a pause")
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

  @Test("Each pause is longer than the one before, and redirects do not lengthen it")
  func rests() {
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

  @Test("The default answer timeout is a quarter of the available time, at most 250 ms")
  func defaultAttemptTimeout() {
    #expect(CallPolicy.attemptTimeout(within: Nanoseconds(1)) == Nanoseconds(1))
    #expect(CallPolicy.attemptTimeout(within: .milliseconds(400)) == .milliseconds(100))
    #expect(CallPolicy.attemptTimeout(within: .seconds(60)) == .milliseconds(250))
  }
}

@Suite("Dialing")
struct DiallingTests {
  static func at(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }

  @Test("A failed connection attempt is followed by a pause, after which another one is allowed")
  func failing() {
    var dialling = DialState()
    #expect(dialling.state(at: Self.at(0)) == .idle)
    dialling.fail(at: Self.at(10), backingOffFor: .milliseconds(100))
    #expect(
      [0, 9, 10, 109, 110].map { dialling.state(at: Self.at($0)) } == [
        .failing, .failing, .backingOff, .backingOff, .idle,
      ])
    #expect(dialling.failures == 1)
  }

  @Test("A successful connection attempt resets the failure count")
  func succeeding() {
    var dialling = DialState()
    dialling.fail(at: Self.at(1), backingOffFor: .milliseconds(100))
    // The peer has connected in the meantime.
    dialling.succeed(at: Self.at(20))
    #expect(dialling.state(at: Self.at(20)) == .idle)
    #expect(dialling.failures == 0 && dialling.readyAt == Self.at(20))
  }
}
