import FaultlinePrimitives

/// The state of a connection as its sender sees it: connecting, established, or backing off after a failed attempt.
/// During the backoff, sends fail at once, like calls on a gRPC channel in TRANSIENT_FAILURE.
public struct DialState: Hashable, Sendable {
  public enum State: UInt8, Hashable, Sendable {
    /// No failure is pending and no backoff is active, so the next send may open a connection.
    case idle
    /// A connection attempt is in progress and will fail.
    case failing
    case backingOff
  }

  /// When the connection was or will be ready to send.
  public private(set) var readyAt = Instant.zero
  /// The time at which the sender learns that its last connection attempt failed; zero if the attempt succeeded.
  public private(set) var failsAt = Instant.zero
  private var backoffEnd = Instant.zero
  /// The number of consecutive failed connection attempts.
  public private(set) var failures: UInt32 = 0

  public init() {}

  public func state(at now: Instant) -> State { now < failsAt ? .failing : now < backoffEnd ? .backingOff : .idle }

  /// Records that the connection is established at `time`, regardless of which side initiated it.
  public mutating func succeed(at time: Instant) {
    readyAt = time
    failsAt = .zero
    backoffEnd = .zero
    failures = 0
  }

  /// Records that the connection attempt fails at `time`, followed by a backoff of `pause`.
  public mutating func fail(at time: Instant, backingOffFor pause: Nanoseconds) {
    failsAt = time
    backoffEnd = time + pause
    failures &+= 1
  }

  /// Records that the connection was closed or the attempt was abandoned.
  public mutating func hangUp() { readyAt = .zero }
}
