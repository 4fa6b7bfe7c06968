import FaultlinePrimitives

/// A retry schedule with a time limit and exponential backoff, so that waiting minutes for an unresponsive system
/// takes only a few dozen attempts.
struct RetrySchedule {
  private static let minPause = Nanoseconds.milliseconds(50)
  private static let maxBackoff = Nanoseconds.seconds(30)
  /// The number of retries to spread evenly over the time limit of the `recovers` expectation. It determines how
  /// precisely the recovery time is measured.
  private static let measuringAttempts: Int64 = 40

  private(set) var start: Instant
  let limit: Nanoseconds
  /// The time limit of the `recovers` expectation. Retries back off only after this time has passed, because longer
  /// pauses between attempts would inflate the measured recovery time.
  var measuredTime = Nanoseconds.zero

  func isOver(at now: Instant) -> Bool { now - start >= limit }

  func backoff(at now: Instant) -> Nanoseconds {
    now - start <= measuredTime ? .zero : min((now - start) / 2, Self.maxBackoff)
  }

  /// Returns the time of the next retry after a failure. The delay is shortened if necessary so that an attempt
  /// starts exactly at the deadline.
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
