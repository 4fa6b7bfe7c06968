import FaultlinePrimitives

/// A circuit breaker, which stops a remediation that keeps failing (Nygard, "Release It!", 2007, section 5.2).
struct Breaker: Hashable, Sendable {
  enum State: Hashable, Sendable {
    case closed(failures: UInt8)
    case open(until: Instant)
    /// Admits one action at a time, to test whether the remediation works again.
    case halfOpen(successes: UInt8)
  }

  let remediation: Remediation
  private(set) var state: State = .closed(failures: 0)

  init(_ remediation: Remediation) { self.remediation = remediation }

  var isNew: Bool { state == .closed(failures: 0) }

  /// Returns whether the circuit breaker allows an action to start.
  ///
  /// - Parameter isRunning: whether another action with this remediation is running.
  mutating func admits(isRunning: Bool, at now: Instant) -> Bool {
    if case .open(let until) = state, until <= now { state = .halfOpen(successes: 0) }
    switch state {
    case .closed: return true
    case .open: return false
    case .halfOpen: return !isRunning
    }
  }

  mutating func ended(_ outcome: ActionOutcome, at now: Instant, _ settings: LoopSettings) {
    switch (state, outcome) {
    // A rejection means that the remediation does not apply to this subject, so it is not a failure. While the
    // breaker is open, only actions that started earlier can end.
    case (_, .refused), (.open, _): break
    case (.closed, .done): state = .closed(failures: 0)
    case (.closed(let failures), .failed):
      let isFull = Int(failures) + 1 >= settings.breakerFailures
      state = isFull ? .open(until: now + settings.breakerOpen) : .closed(failures: failures + 1)
    case (.halfOpen(let successes), .done):
      let isEnough = Int(successes) + 1 >= settings.breakerSuccesses
      state = isEnough ? .closed(failures: 0) : .halfOpen(successes: successes + 1)
    case (.halfOpen, .failed): state = .open(until: now + settings.breakerOpen)
    }
  }
}
