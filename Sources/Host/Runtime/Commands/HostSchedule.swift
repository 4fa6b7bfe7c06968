import FaultlinePrimitives

/// Determines when a host's processes run next, and when its timer must fire. All times are on the host's clock.
package struct HostSchedule {
  /// The time at which the processes must run next.
  private var runAt = Instant.never
  /// The time to which the host's timer is set.
  private var timerAt = Instant.never
  private var requestedPause: Nanoseconds?
  private var pausedUntil = Instant.zero

  package init() {}

  /// Schedules the processes to run at `time`, instead of at any other time.
  package mutating func run(at time: Instant) { runAt = time }

  package func isDue(at now: Instant) -> Bool { runAt <= now }

  /// Requests a delay before the processes are scheduled again. It counts from the next `beginRequestedPause`.
  package mutating func requestPause(_ length: Nanoseconds) { requestedPause = length }

  package mutating func beginRequestedPause(at now: Instant) {
    if let length = requestedPause.take() { pausedUntil = now + length }
  }

  /// Moves the next run to the end of the pause, if it is earlier than that.
  package mutating func postponeUntilPauseEnds() { runAt = max(runAt, pausedUntil) }

  /// Moves the timer to the next run or to `deadline`, whichever is earlier.
  ///
  /// - Returns: the timer's new time, `never` if it must be canceled, or nil if it is already set correctly.
  package mutating func moveTimer(noLaterThan deadline: Instant) -> Instant? {
    let next = min(runAt, deadline)
    guard next != timerAt else { return nil }
    timerAt = next
    return next
  }

  package mutating func recordTimerFired() { timerAt = .never }

  /// Records that the processes were killed. The simulation cancels the timer of a host that goes down.
  package mutating func endIncarnation() {
    runAt = .never
    timerAt = .never
  }
}
