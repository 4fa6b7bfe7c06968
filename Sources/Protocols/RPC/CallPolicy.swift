import FaultlinePrimitives

/// A client's timeout and retry policy.
public struct CallPolicy: Hashable, Sendable {
  /// Which requests are retried after an attempt without an outcome.
  public enum RetryMode: String, Hashable, Sendable, CaseIterable {
    /// Never retry: each call has one attempt.
    case never
    /// Retry requests that were definitely not executed, and idempotent requests.
    case safe
    /// Retry all requests, even if some are then executed twice.
    case always
  }

  /// How long an attempt waits for its response.
  public var attemptTimeout: Nanoseconds
  public var backoff: Backoff
  public var repeats: RetryMode
  /// Whether the network delivers each message at most once. If false, a server that rejected an attempt may later
  /// accept a duplicate of it.
  public var deliversOnce: Bool
  /// The number of consecutive rejections after which the client backs off instead of following a redirect. This
  /// prevents a busy loop between two servers that redirect to each other.
  public static let redirects = 3

  /// Creates a retry policy.
  ///
  /// - Precondition: `attemptTimeout` is above zero.
  public init(
    attemptTimeout: Nanoseconds, backoff: Backoff = .callDefault, repeats: RetryMode = .safe,
    deliversOnce: Bool = true
  ) {
    precondition(attemptTimeout > .zero)
    self.attemptTimeout = attemptTimeout
    self.backoff = backoff
    self.repeats = repeats
    self.deliversOnce = deliversOnce
  }

  /// Returns the default per-attempt timeout: a quarter of the overall `timeout`, capped at 250 ms.
  public static func attemptTimeout(within timeout: Nanoseconds) -> Nanoseconds {
    max(min(timeout / 4, .milliseconds(250)), Nanoseconds(1))
  }
}
