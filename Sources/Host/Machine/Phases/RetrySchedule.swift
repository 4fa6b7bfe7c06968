import FaultlinePrimitives

/// A retry schedule with a time limit and exponential backoff, so that waiting minutes for an unresponsive system
/// takes only a few dozen attempts.
struct RetrySchedule {
  private static let minPause = Nanoseconds.milliseconds(50)
  private static let maxBackoff = Nanoseconds.seconds(30)
  private static let minLimit = Nanoseconds.seconds(5)

  let start: Instant
  let limit: Nanoseconds
  /// The time limit of the `recovers` expectation. Retries back off only after this time has passed, because longer
  /// pauses between attempts would inflate the measured recovery time.
  var measuredTime = Nanoseconds.zero

  var deadline: Instant { start + limit }

  func isOver(at now: Instant) -> Bool { now - start >= limit }

  func backoff(at now: Instant) -> Nanoseconds {
    now - start <= measuredTime ? .zero : min((now - start) / 2, Self.maxBackoff)
  }

  /// Returns the time of the next retry after a failure. The delay is shortened if necessary so that an attempt
  /// starts exactly at the deadline.
  func nextAttempt(after now: Instant) -> Instant {
    guard !isOver(at: now) else { return now + Self.minPause }
    let pause = max(Self.minPause, backoff(at: now))
    return min(now + pause, deadline)
  }

  /// Returns a schedule with the same deadline that begins now. A wait that begins late still gets `minLimit`.
  func continued(at now: Instant) -> RetrySchedule {
    RetrySchedule(start: now, limit: max(deadline - now, min(limit, Self.minLimit)))
  }

  var limitText: String { HumanFormat.duration(limit.count) }
}
