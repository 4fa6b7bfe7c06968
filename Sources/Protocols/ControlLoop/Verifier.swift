import FaultlinePrimitives

/// A summary of the readings that the Verify phase uses to evaluate an incident.
struct IncidentEvidence {
  enum Service {
    /// There is no recent reading of the request success rate.
    case unmeasured
    /// The request success rate has not been measured since the last action completed.
    case pending
    case good
    case bad
  }

  /// Whether at least one of the incident's series is a confirmed symptom.
  var hasSymptom = false
  /// Whether a sample taken after the last action shows that one of the incident's symptoms persists.
  var isBreaching = false
  /// Whether samples taken after the last action show that all of the incident's symptoms cleared.
  var isClear = true
  /// Whether a sample taken after the last action shows that the CPU is no longer saturated.
  var hasIdleCPU = false
  var service = Service.unmeasured
  /// Whether a sample taken after the last action shows that the node serves less than half of its requests.
  var losesMostRequests = false
  /// Whether the node's poor service level may be explained by a different incident that is still being handled.
  var hasOtherCause = false

  var isServiceBad: Bool { service == .bad && !hasOtherCause }
}

enum IncidentVerdict {
  /// The incident stays in its current state for now.
  case wait
  /// The incident needs a remediation.
  case act
  /// The last remediation action was ineffective, so the incident must be escalated.
  case escalate
  /// The node keeps up with its requests again, so throttling would only reject bursts. The incident stays open.
  case unthrottle
  /// The fault persists but is mitigated.
  case contain
  /// The fault is gone, so the incident can be closed.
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
    let shedsLoad = inForce.contains(.throttle) && cause != .memoryPressure
    if shedsLoad, evidence.hasIdleCPU, state == .open || isRecovering { return .unthrottle }
    // Once the overload is over, the throttle itself is what keeps rejecting requests.
    if shedsLoad, evidence.isClear { return .close }
    let needsRemediation = isDiagnosed || (evidence.isClear && evidence.isServiceBad)
    switch state {
    case .acting: return .wait
    case .open: return needsRemediation ? .act : .wait
    case .exhausted(let since): return now - since >= settings.retryExhausted && needsRemediation ? .act : .wait
    case .contained(let since) where !tried.contains(.restart) && settings.defersRestart(against: cause):
      // The restart was put off, but it is the only way to get this node back.
      let isDue = now - since >= settings.restartDelay
      return !context.isOutOfService || isDue && evidence.isBreaching ? .escalate : .wait
    case .contained:
      let staysContained = remediation?.isWorkaround == true ? !evidence.isServiceBad : context.isOutOfService
      return staysContained ? .wait : .escalate
    case .verifying(let since):
      // Throttling takes effect at once, so the next sample shows whether it is enough. A runaway load may be a short
      // stall, though. That is never worth a restart, and worth a failover only if most requests are lost.
      let mayBeStall = cause == .runaway && !(settings.defersRestart(against: cause) && evidence.losesMostRequests)
      let isOver =
        now - since >= settings.remediationTimeout || remediation == .throttle && shedsLoad && !mayBeStall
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
    case .cpuSaturation, .runaway, .memoryPressure, .linkLoss, .linkLatency, .nodeDegraded, .upstreamFailure,
      .nameServiceFailure, .diskPressure:
      if evidence.isClear { return isServiceRestored(evidence, context) ? .close : nil }
      return evidence.hasSymptom && !isDiagnosed ? .withdraw : nil
    default: return evidence.hasSymptom ? nil : .close
    }
  }

  /// Returns whether the node is serving requests normally again. The check is skipped and returns true if no
  /// remediation has completed, no remediation is left to try, or the node is out of service.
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
    default: evidence.isClear || remediation?.isWorkaround == true ? evidence.isServiceBad : evidence.isBreaching
    }
  }

  private func isMitigated(_ evidence: IncidentEvidence, _ context: LoopContext, isOver: Bool) -> Bool {
    guard evidence.hasSymptom else { return false }
    switch remediation {
    // A workaround does not remove the fault. It succeeds if requests are no longer affected.
    case .reroute, .reweight, .degrade:
      return evidence.service == .good || (isOver && evidence.service == .unmeasured)
    case .failover, .quarantine: return cause != .nodeDown && context.isOutOfService
    default: return false
    }
  }
}
