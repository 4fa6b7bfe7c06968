/// The loop under a policy that replaces its analysis, or all of its decisions.
extension ControlLoop {
  /// Passes new readings on to the policy.
  mutating func consult(at now: Instant, _ context: LoopContext, _ orders: inout Outbox<Order>) {
    guard exchange(&hasNewReadings, with: false) else { return }
    let active = incidents.flatMap { incident in
      Remedy.allCases.filter(incident.isActive).map { Command($0, incident.subject) }
    }
    // Nothing remains to be done about a dead peer that is out of service.
    let readings = monitor.readings.filter(outlook(at: now).isFresh).filter {
      $0.series.metric != .liveness || !context.outOfService.contains($0.series.subject)
    }
    orders.append(
      .consult(
        NodeObservation(node: id, readings: readings, isOutOfService: context.isOutOfService, active: active)))
  }

  /// Handles the answer to `consult`.
  public mutating func decided(
    _ decision: Decision, at now: Instant, _ context: LoopContext, _ orders: inout Outbox<Order>
  ) {
    switch decision {
    case .diagnoses(let diagnoses): givenDiagnoses = diagnoses
    case .commands(let commands):
      settleCommands(at: now, &orders)
      for command in commands { obey(command, at: now, context, &orders) }
    }
    runPhases(at: now, context, &orders)
  }

  /// The policy's faults in the place of the analyzer's. The analyzer still finds that a node has recovered or is idle.
  func diagnoses(besides own: [Diagnosis], _ context: LoopContext) -> [Diagnosis] {
    guard shared.value.policy.observes else { return own }
    let given = givenDiagnoses.filter {
      $0.cause != .nodeDown || context.isDecider && !context.outOfService.contains($0.subject)
    }
    return given + own.filter { !$0.cause.isFault }
  }

  /// Each command becomes an incident, so that it is carried out, reported and traced like any other remedy.
  private mutating func obey(
    _ command: Command, at now: Instant, _ context: LoopContext, _ orders: inout Outbox<Order>
  ) {
    let remedy = command.remedy
    let subject = command.subject
    let place = incidents.firstIndex { $0.subject == subject && $0.isActive(remedy) }
    if command.revokes {
      if let place, incidents[place].isContained { end(place, isHealed: true, at: now, &orders) }
      return
    }
    let isOut = subject == id ? context.isOutOfService : context.outOfService.contains(subject)
    let isDone =
      remedy == .release ? subject == id && !isOut : (remedy == .failover || remedy == .quarantine) && isOut
    guard place == nil, !isDone else { return }
    let cause: Cause = remedy == .release ? .recovered : remedy == .scaleDown ? .idle : .policyDecision
    act(open(Diagnosis(cause, subject), at: now, &orders), remedy, at: now)
  }

  /// Ends the incidents of commands that are over. Those of revocable remedies stay until the policy revokes them.
  mutating func settleCommands(at now: Instant, _ orders: inout Outbox<Order>) {
    for place in incidents.indices.reversed() {
      switch incidents[place].state {
      case .acting, .contained: break
      case .verifying where !incidents[place].inForce.isEmpty: contain(place, at: now, &orders)
      case .verifying: end(place, isHealed: true, at: now, &orders)
      case .open, .exhausted: end(place, isHealed: false, at: now, &orders)
      }
    }
  }
}

extension Incident {
  /// Whether the remedy is running or in force for this incident.
  fileprivate func isActive(_ remedy: Remedy) -> Bool {
    if case .acting = state, self.remedy == remedy { return true }
    return inForce.contains(remedy)
  }
}
