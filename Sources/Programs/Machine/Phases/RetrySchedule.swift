import FaultlinePrimitives

/// A time limit with exponential backoff, so that minutes of waiting for a dead system take only a few dozen attempts.
struct RetrySchedule {
  private static let shortestPause = Nanoseconds.milliseconds(50)
  private static let longestBackoff = Nanoseconds.seconds(30)
  /// The number of attempts within the bound of `recovers`.
  private static let measuringAttempts: Int64 = 40

  private(set) var start: Instant
  let limit: Nanoseconds
  /// The bound of `recovers`. Backoff begins after it, because it would distort the measured recovery time.
  var measuredTime = Nanoseconds.zero

  func isOver(at now: Instant) -> Bool { now - start >= limit }

  func backoff(at now: Instant) -> Nanoseconds {
    now - start <= measuredTime ? .zero : min((now - start) / 2, Self.longestBackoff)
  }

  /// When to retry after a failure. One attempt begins exactly at the limit.
  func nextAttempt(after now: Instant) -> Instant {
    guard !isOver(at: now) else { return now + Self.shortestPause }
    let pause = max(Self.shortestPause, measuredTime / Self.measuringAttempts, backoff(at: now))
    return min(now + pause, start + limit)
  }

  func restarted(at now: Instant) -> RetrySchedule {
    var schedule = self
    schedule.start = now
    return schedule
  }

  var limitText: String { HumanFormat.duration(limit.count) }
}
