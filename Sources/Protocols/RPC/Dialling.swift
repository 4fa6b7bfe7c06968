import FaultlinePrimitives

/// The state of a connection as its sender sees it: connecting, established, or backing off after a failed attempt.
/// During the backoff, sends fail at once, like calls on a gRPC channel in TRANSIENT_FAILURE.
public struct Dialling: Hashable, Sendable {
  public enum State: UInt8, Hashable, Sendable {
    /// The next send may connect.
    case idle
    /// A connection attempt is in progress and will fail.
    case failing
    case resting
  }

  /// When the connection was or will be ready to send.
  public private(set) var readyAt = Instant.zero
  /// When the sender learns that its last connection attempt has failed; zero after a success.
  public private(set) var failsAt = Instant.zero
  private var restsUntil = Instant.zero
  /// The number of consecutive failures.
  public private(set) var failures: UInt32 = 0

  public init() {}

  public func state(at now: Instant) -> State { now < failsAt ? .failing : now < restsUntil ? .resting : .idle }

  /// The connection is established at `time`, by this side or by the other one.
  public mutating func succeed(at time: Instant) {
    readyAt = time
    failsAt = .zero
    restsUntil = .zero
    failures = 0
  }

  /// The connection attempt fails at `time`, and is followed by a pause.
  public mutating func fail(at time: Instant, restingFor pause: Nanoseconds) {
    failsAt = time
    restsUntil = time + pause
    failures &+= 1
  }

  /// The connection is closed, or will not be established.
  public mutating func hangUp() { readyAt = .zero }
}
