import FaultlinePrimitives

/// A summary of the readings that the Verify phase uses to evaluate an incident.
struct IncidentEvidence {
  enum Service {
    /// There is no fresh reading.
    case unmeasured
    /// The latest reading is older than the action.
    case pending
    case good
    case bad
  }

  /// Whether at least one of the incident's series is a confirmed symptom.
  var hasSymptom = false
  /// Whether one of the incident's series is still a confirmed symptom after a sample taken since the action.
  var isBreaching = false
  /// Whether samples taken since the action show that none of the incident's series is a symptom.
  var isClear = true
  var service = Service.unmeasured
  /// Whether another incident that is being handled on this node may explain the poor service level.
  var hasOtherCause = false

  var isServiceBad: Bool { service == .bad && !hasOtherCause }
}

enum IncidentVerdict {
  /// There is nothing to decide yet.
  case wait
  /// The incident needs a remediation.
  case act
  /// The last action was ineffective.
  case escalate
  /// The fault persists but is mitigated.
  case contain
  /// The fault is gone.
  case close
  /// Another incident explains the symptoms, or this node is no longer responsible for the incident.
  case withdraw
}

/// The Verify phase: decides whether an incident is over.
extension Incident {
  func verdict(
    _ evidence: IncidentEvidence, _ context: LoopContext, _ settings: LoopSettings, at now: Instant
  ) -> IncidentVerdict {
    if let finalVerdict = finalVerdict(evidence, context) { return finalVerdict }
    let needsRemedy = isDiagnosed || (evidence.isClear && evidence.isServiceBad)
    switch state {
    case .acting: return .wait
    case .open: return needsRemedy ? .act : .wait
    case .exhausted(let since): return now - since >= settings.retryExhausted && needsRemedy ? .act : .wait
    case .contained:
      let staysContained = remedy?.isWorkaround == true ? !evidence.isServiceBad : context.isOutOfService
      return staysContained ? .wait : .escalate
    case .verifying(let since):
      let isOver = now - since >= settings.remedyTimeout
      if isMitigated(evidence, context, isOver: isOver) { return .contain }
      return isOver && hasFailed(evidence) ? .escalate : .wait
    }
  }

  private func finalVerdict(_ evidence: IncidentEvidence, _ context: LoopContext) -> IncidentVerdict? {
    switch cause {
    case .nodeDown:
      if context.outOfService.contains(subject) || !evidence.hasSymptom { return .close }
      return context.isDecider ? nil : .withdraw
    case .recovered:
      if !context.isOutOfService { return .close }
      return isDiagnosed ? nil : .withdraw
    case .expiryNear, .revocation, .trustViolation, .idle, .policyDecision:
      return evidence.hasSymptom ? nil : .close
    case .cpuSaturation, .runaway, .memoryPressure, .linkLoss, .linkLatency, .nodeDegraded, .upstreamFailure,
      .nameServiceFailure, .diskPressure:
      if evidence.isClear { return isServiceRestored(evidence, context) ? .close : nil }
      return evidence.hasSymptom && !isDiagnosed ? .withdraw : nil
    }
  }

  /// Whether the node's service has recovered. If no action was completed, the symptoms alone decide. A node that is
  /// out of service has no service to measure.
  private func isServiceRestored(_ evidence: IncidentEvidence, _ context: LoopContext) -> Bool {
    if !hasActed || context.isOutOfService { return true }
    if case .exhausted = state { return true }
    return evidence.service == .good || evidence.service == .unmeasured
  }

  /// Whether the last action failed. Missing readings do not count as a failure.
  private func hasFailed(_ evidence: IncidentEvidence) -> Bool {
    switch cause {
    case .nodeDown, .recovered: true
    // If the symptoms are gone, or the remediation routes around the fault, only the service counts.
    default: evidence.isClear || remedy?.isWorkaround == true ? evidence.isServiceBad : evidence.isBreaching
    }
  }

  private func isMitigated(_ evidence: IncidentEvidence, _ context: LoopContext, isOver: Bool) -> Bool {
    guard evidence.hasSymptom else { return false }
    switch remedy {
    // A workaround does not remove the fault. It succeeds if requests are no longer affected.
    case .reroute, .reweight, .degrade:
      return evidence.service == .good || (isOver && evidence.service == .unmeasured)
    case .failover, .quarantine: return cause != .nodeDown && context.isOutOfService
    default: return false
    }
  }
}
