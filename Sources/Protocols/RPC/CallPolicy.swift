import FaultlinePrimitives

/// How a client makes a call: how long it waits, when and how often it retries, and which requests it repeats.
public struct CallPolicy: Hashable, Sendable {
  /// Which requests are repeated after an attempt without an outcome.
  public enum Repeats: String, Hashable, Sendable, CaseIterable {
    /// None: each call has one attempt.
    case never
    /// Requests that were certainly not executed, and those that can be executed twice without harm.
    case safe
    /// All, so that some requests may be executed twice.
    case always
  }

  /// How long an attempt waits for its response.
  public var attemptTimeout: Nanoseconds
  public var backoff: Backoff
  /// The maximum number of attempts of a call; nil if only its deadline limits them.
  public var attempts: UInt32?
  public var repeats: Repeats
  /// Whether the network never duplicates messages. If it does, a server that rejected an attempt may accept a copy of
  /// it later.
  public var deliversOnce: Bool
  /// After this many consecutive rejections the client pauses, even if the last one names another server. Otherwise two
  /// servers that refer to each other would keep it busy.
  public static let redirects = 3

  /// - Precondition: `attemptTimeout` is above zero, and `attempts` is at least one.
  public init(
    attemptTimeout: Nanoseconds, backoff: Backoff = .ofCalls, attempts: UInt32? = nil, repeats: Repeats = .safe,
    deliversOnce: Bool = true
  ) {
    precondition(attemptTimeout > .zero && attempts != 0)
    self.attemptTimeout = attemptTimeout
    self.backoff = backoff
    self.attempts = attempts
    self.repeats = repeats
    self.deliversOnce = deliversOnce
  }

  /// The patience for a call with this timeout: a quarter of it, at most 250 ms.
  public static func attemptTimeout(within timeout: Nanoseconds) -> Nanoseconds {
    max(min(timeout / 4, .milliseconds(250)), Nanoseconds(1))
  }
}
