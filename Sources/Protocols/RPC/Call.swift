import FaultlinePrimitives

/// The retry state of a request, until an attempt produces an outcome or the client gives up. This type only makes
/// decisions: the caller sends the request, chooses the random delay and sets the timer.
public struct Call: Hashable, Sendable {
  /// The effect of executing a request more than once.
  public enum Idempotency: UInt8, Hashable, Sendable {
    /// The request changes nothing, so repeating it has no effect.
    case readOnly
    /// The receiver detects duplicates, so the request takes effect at most once.
    case deduplicated
    /// The request takes effect each time it is executed.
    case nonIdempotent
  }

  /// Why an attempt ended without an outcome.
  public enum Failure: UInt8, Hashable, Sendable, CaseIterable {
    /// The receiver rejected the request.
    case refused
    /// There was no connection, and the request was not sent.
    case unreachable
    /// The connection was closed before the response arrived.
    case closed
    /// The response did not arrive in time.
    case timedOut

    /// Whether the request may have been executed, or may still be.
    public func isUncertain(_ policy: CallPolicy) -> Bool {
      switch self {
      case .refused: !policy.deliversOnce
      case .unreachable: false
      case .closed, .timedOut: true
      }
    }
  }

  public enum Phase: UInt8, Hashable, Sendable {
    /// Waiting for something that the next attempt needs, such as a session.
    case waiting
    case inFlight, backingOff
    /// There will be no further attempt.
    case finished
  }

  /// What to do after a failure.
  public enum Next: UInt8, Hashable, Sendable {
    case tryAgain, backOff, giveUp
  }

  /// The time at which the client gives up, or `never` if the call has no deadline.
  public let deadline: Instant
  /// The 1-based number of the current attempt, or 0 before the first attempt.
  public private(set) var attempt: UInt32 = 0
  public private(set) var phase = Phase.waiting
  /// The time at which the current attempt times out or the backoff delay ends.
  public private(set) var due: Instant
  /// Whether any attempt may have taken effect on the server, or may still take effect.
  public private(set) var isUncertain = false
  /// The number of consecutive rejections since the last backoff.
  private var rejections: UInt8 = 0
  private var backoffCount: UInt32 = 0

  public init(deadline: Instant) {
    self.deadline = deadline
    due = deadline
  }

  /// Suspends the call until a prerequisite of the next attempt, such as a session, is available.
  public mutating func wait() {
    phase = .waiting
    due = deadline
  }

  /// Begins the next attempt.
  public mutating func beginAttempt(at now: Instant, _ policy: CallPolicy) {
    attempt &+= 1
    phase = .inFlight
    due = now + policy.attemptTimeout
  }

  /// Returns whether the given attempt is the current one and is still waiting for its response.
  public func isInFlight(_ attempt: UInt32) -> Bool { attempt == self.attempt && phase == .inFlight }

  /// Records that the current attempt failed, and returns what to do next.
  ///
  /// - Parameter canRetryNow: whether the request can be retried immediately, for example because the rejection
  ///   named another server.
  public mutating func fail(
    _ failure: Failure, _ idempotency: Idempotency, canRetryNow: Bool = false, _ policy: CallPolicy
  ) -> Next {
    // A request that changes nothing leaves no uncertainty, even if it was executed.
    if failure.isUncertain(policy), idempotency != .readOnly { isUncertain = true }
    guard mayRetry(idempotency, policy) else {
      end()
      return .giveUp
    }
    guard failure == .refused else { return .backOff }
    rejections += 1
    return canRetryNow && rejections < CallPolicy.redirects ? .tryAgain : .backOff
  }

  private func mayRetry(_ idempotency: Idempotency, _ policy: CallPolicy) -> Bool {
    switch policy.repeats {
    case .never: false
    case .safe: !isUncertain || idempotency != .nonIdempotent
    case .always: true
    }
  }

  /// Ends the call, with or without an outcome.
  public mutating func end() {
    phase = .finished
    due = deadline
  }

  /// The distribution of the backoff delay before the next attempt.
  public func pause(_ policy: CallPolicy) -> Distribution { policy.backoff.pause(after: backoffCount) }

  public mutating func backOff(until due: Instant) {
    phase = .backingOff
    rejections = 0
    backoffCount &+= 1
    self.due = due
  }
}
