import FaultlinePrimitives

/// A request and its attempts, until one of them has an outcome or the call is given up. This type only makes
/// decisions: the caller sends the request, chooses the random pause and sets the timer.
public struct Call: Hashable, Sendable {
  /// The effect of executing a request more than once.
  public enum Nature: UInt8, Hashable, Sendable {
    /// None, because the request changes nothing.
    case harmless
    /// None, because the receiver recognizes a repeated request.
    case once
    /// The change is made each time.
    case risky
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
    case asked, resting
    /// There will be no further attempt.
    case over
  }

  /// What to do after a failure.
  public enum Next: UInt8, Hashable, Sendable {
    case tryAgain, rest, giveUp
  }

  /// When the call is given up; `never` if it has no deadline.
  public let deadline: Instant
  /// The number of the current attempt, from 1; 0 before the first.
  public private(set) var attempt: UInt32 = 0
  public private(set) var phase = Phase.waiting
  /// When to stop waiting for the current attempt's response, or to begin the next attempt.
  public private(set) var due: Instant
  /// Whether any attempt may have changed something, or may still do so.
  public private(set) var isUncertain = false
  /// Consecutive rejections since the last pause.
  private var refusals: UInt8 = 0
  private var rests: UInt32 = 0

  public init(deadline: Instant) {
    self.deadline = deadline
    due = deadline
  }

  /// Waits for something that the next attempt needs.
  public mutating func wait() {
    phase = .waiting
    due = deadline
  }

  /// Begins the next attempt.
  public mutating func ask(at now: Instant, _ policy: CallPolicy) {
    attempt &+= 1
    phase = .asked
    due = now + policy.attemptTimeout
  }

  /// Whether the attempt with this number is the current one and still waits for its response.
  public func isPresent(_ attempt: UInt32) -> Bool { attempt == self.attempt && phase == .asked }

  /// Records that the current attempt has failed, and returns what to do next.
  ///
  /// - Parameter elsewhere: whether the request can be repeated at once, for example because the rejection named
  ///   another server.
  public mutating func fail(
    _ failure: Failure, _ nature: Nature, elsewhere: Bool = false, _ policy: CallPolicy
  ) -> Next {
    // A request that changes nothing leaves no uncertainty, even if it was executed.
    if failure.isUncertain(policy), nature != .harmless { isUncertain = true }
    guard mayRepeat(nature, policy) else {
      end()
      return .giveUp
    }
    guard failure == .refused else { return .rest }
    refusals += 1
    return elsewhere && refusals < CallPolicy.redirects ? .tryAgain : .rest
  }

  private func mayRepeat(_ nature: Nature, _ policy: CallPolicy) -> Bool {
    if let attempts = policy.attempts, attempt >= attempts { return false }
    return switch policy.repeats {
    case .never: false
    case .safe: !isUncertain || nature != .risky
    case .always: true
    }
  }

  /// Ends the call, with or without an outcome.
  public mutating func end() {
    phase = .over
    due = deadline
  }

  /// The distribution of the pause before the next attempt.
  public func pause(_ policy: CallPolicy) -> Distribution { policy.backoff.pause(after: rests) }

  public mutating func rest(until due: Instant) {
    phase = .resting
    refusals = 0
    rests &+= 1
    self.due = due
  }
}
