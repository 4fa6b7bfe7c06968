import FaultlinePrimitives

/// A time limit with exponential backoff, so that minutes of waiting for a dead system take only a few dozen attempts.
struct RetrySchedule {
  private static let minPause = Nanoseconds.milliseconds(50)
  private static let maxBackoff = Nanoseconds.seconds(30)
  /// The number of attempts within the bound of `recovers`.
  private static let measuringAttempts: Int64 = 40

  private(set) var start: Instant
  let limit: Nanoseconds
  /// The time bound of the `recovers` expectation. Backoff starts only afterward, because it would distort the
  /// measured recovery time.
  var measuredTime = Nanoseconds.zero

  func isOver(at now: Instant) -> Bool { now - start >= limit }

  func backoff(at now: Instant) -> Nanoseconds {
    now - start <= measuredTime ? .zero : min((now - start) / 2, Self.maxBackoff)
  }

  /// Returns the time of the next retry after a failure. One attempt starts exactly at the deadline.
  func nextAttempt(after now: Instant) -> Instant {
    guard !isOver(at: now) else { return now + Self.minPause }
    let pause = max(Self.minPause, measuredTime / Self.measuringAttempts, backoff(at: now))
    return min(now + pause, start + limit)
  }

  func restarted(at now: Instant) -> RetrySchedule {
    var schedule = self
    schedule.start = now
    return schedule
  }

  var limitText: String { HumanFormat.duration(limit.count) }
}
