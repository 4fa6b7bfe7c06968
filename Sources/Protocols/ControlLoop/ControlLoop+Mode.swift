import FaultlinePrimitives

/// Derives the loop's health mode and its next deadline from the open incidents.
extension ControlLoop {
  mutating func updateMode(_ effects: inout Outbox<LoopEffect>) {
    let next = currentMode
    guard next != mode else { return }
    mode = next
    effects.append(.report(.changedMode(mode)))
  }

  private var currentMode: Mode {
    if incidents.isEmpty { return .healthy }
    if incidents.allSatisfy({ $0.isRecovering }) { return .recovering }
    return incidents.contains { $0.isCritical } ? .critical : .degraded
  }

  /// Reschedules the loop's timer if the earliest deadline changed.
  mutating func setTimer(at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    var next = executor.nextWake
    for moment in [planAt, analyzer.recovery.nextCheck] { next = earlier(next, moment) }
    for incident in incidents { next = earlier(next, incident.due) }
    guard next != nextWake else { return }
    nextWake = next
    // If nothing is due, a running timer is not canceled. It fires without effect.
    if let next { effects.append(.setTimer(after: max(next - now, .zero))) }
  }

  private func earlier(_ left: Instant?, _ right: Instant?) -> Instant? {
    guard let left else { return right }
    return right.map { min(left, $0) } ?? left
  }
}

extension Incident {
  var isRecovering: Bool {
    if case .verifying = state { return true }
    return cause == .recovered
  }

  /// Whether an action for this incident is pending, or an earlier action may still take effect. This is true only
  /// for a limited time, so two incidents that wait for each other cannot deadlock.
  func isBeingHandled(at now: Instant) -> Bool {
    switch state {
    case .open: nextQuestion == nil || !isReported
    case .acting: true
    case .verifying: due.map { $0 > now } ?? false
    case .contained, .exhausted: false
    }
  }

  var isContained: Bool {
    if case .contained = state { return true }
    return false
  }

  var isCritical: Bool {
    guard !isContained else { return false }
    return severity >= 500_000 || cause == .nodeDown || cause == .nodeDegraded || cause == .memoryPressure
  }
}
