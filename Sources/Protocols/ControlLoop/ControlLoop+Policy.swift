/// Support for policies that replace the Analyze phase or the entire loop.
extension ControlLoop {
  /// Forwards new readings to the policy.
  mutating func consult(at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>) {
    guard exchange(&hasNewReadings, with: false) else { return }
    let active = incidents.flatMap { incident in
      shared.value.system.remediations.filter(incident.isActive).map { Command($0, incident.subject) }
    }
    // A dead peer that is already out of service needs no further action.
    let readings = monitor.readings.filter(analysisContext(at: now).isFresh).filter {
      $0.series.metric != .liveness || !context.outOfService.contains($0.series.subject)
    }
    effects.append(
      .consult(
        NodeObservation(node: id, readings: readings, isOutOfService: context.isOutOfService, active: active)))
  }

  /// Handles the policy's response to a `consult` effect.
  public mutating func decided(
    _ decision: Decision, at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>
  ) {
    switch decision {
    case .diagnoses(let diagnoses): policyDiagnoses = diagnoses
    case .commands(let commands):
      closeFinishedCommands(at: now, &effects)
      for command in commands { execute(command, at: now, context, &effects) }
    }
    runPhases(at: now, context, &effects)
  }

  /// Replaces the built-in analyzer's fault diagnoses with the policy's, if the policy provides them. The
  /// `recovered` and `idle` diagnoses always come from the built-in analyzer.
  func diagnoses(besides own: [Diagnosis], _ context: LoopContext) -> [Diagnosis] {
    guard shared.value.policy.observes else { return own }
    let given = policyDiagnoses.filter {
      $0.cause != .nodeDown || context.isDecider && !context.outOfService.contains($0.subject)
    }
    return given + own.filter { !$0.cause.isFault }
  }

  /// Executes a policy command. The command opens an incident, so that it is run, reported and traced like any
  /// other remediation.
  private mutating func execute(
    _ command: Command, at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>
  ) {
    let remediation = command.remediation
    let subject = command.subject
    let index = incidents.firstIndex { $0.subject == subject && $0.isActive(remediation) }
    if command.revokes {
      if let index, incidents[index].isContained { end(index, isHealed: true, at: now, &effects) }
      return
    }
    let isOut = subject == id ? context.isOutOfService : context.outOfService.contains(subject)
    let isDone =
      remediation == .release
      ? subject == id && !isOut : (remediation == .failover || remediation == .quarantine) && isOut
    guard index == nil, !isDone else { return }
    let cause: Cause = remediation == .release ? .recovered : remediation == .scaleDown ? .idle : .policyDecision
    act(open(Diagnosis(cause, subject), at: now, &effects), remediation, at: now)
  }

  /// Ends the incidents that were opened for a policy's commands, once those commands have finished. If an
  /// incident's remediation is still in effect, the incident stays open until the policy revokes the remediation.
  mutating func closeFinishedCommands(at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    for index in incidents.indices.reversed() {
      switch incidents[index].state {
      case .acting, .contained: break
      case .verifying where !incidents[index].inForce.isEmpty: contain(index, at: now, &effects)
      case .verifying: end(index, isHealed: true, at: now, &effects)
      case .open, .exhausted: end(index, isHealed: false, at: now, &effects)
      }
    }
  }
}

extension Incident {
  /// Whether the remediation is running or in effect for this incident.
  fileprivate func isActive(_ remediation: Remediation) -> Bool {
    if case .acting = state, self.remediation == remediation { return true }
    return inForce.contains(remediation)
  }
}
