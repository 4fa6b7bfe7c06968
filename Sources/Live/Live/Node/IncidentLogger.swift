#if Live
import FaultlineControlLoop
import FaultlineHealing
import FaultlinePrimitives
import FaultlineRaftKVProgram

/// Writes the incidents, remediations, refusals and alerts of a node's control loop to the log.
final class IncidentLogger {
  private let access: ClusterAccess
  private var hasPolicyFailed = false
  /// The loop repeats a step in each cycle until it sees the result.
  private var lastStep: HealingStep?

  init(_ access: ClusterAccess) { self.access = access }

  /// Logs what the loop did in the program's last step.
  func observe(_ program: RaftKV) {
    guard let healing = program.activeHealing else { return }
    for event in healing.events {
      switch event {
      case .decide: lastStep = nil
      case .step(let step): if exchange(&lastStep, with: step) != step { write(step) }
      case .report(let report): write(report, healing.healer)
      case .refused(let decision, let reason, let id):
        log(
          "remediation_refused",
          [
            "incident": id.rawValue, "remediation": decision.remediation.word, "subject": name(decision.subject),
            "reason": reason,
          ])
      }
    }
    if let failure = healing.healer.policyFailure, !exchange(&hasPolicyFailed, with: true) {
      log("alert", ["cause": "policy_failed", "reason": failure])
    }
  }

  private func name(_ node: NodeID) -> String { access.members[node.index].name }

  private func write(_ step: HealingStep) {
    switch step {
    case .transferLeadership(let node): log("remediation_step", ["transfer_to": name(node)])
    case .addLearner(let node): log("remediation_step", ["add_learner": name(node)])
    case .promote(let node, _): log("remediation_step", ["promote": name(node)])
    case .remove(let node): log("remediation_step", ["remove": name(node)])
    case .run: break
    }
  }

  private func write(_ report: Report, _ healer: ClusterHealer) {
    switch report {
    case .diagnosed(let id, let cause, let node): write("incident_opened", id, cause, node)
    case .closed(let id, let cause, let node, _): write("incident_closed", id, cause, node)
    case .withdrawn(let id, let cause, let node): write("incident_withdrawn", id, cause, node)
    case .began(_, let remediation, let node, let id):
      log("remediation_started", ["incident": id.rawValue, "remediation": remediation.word, "subject": name(node)])
    case .ended(_, let remediation, _, let outcome, let id):
      log("remediation_ended", ["incident": id.rawValue, "remediation": remediation.word, "outcome": "\(outcome)"])
    case .alerted(let id, let alert):
      guard let incident = healer.loop.incidents.first(where: { $0.id == id }) else { return }
      let reason = if case .blocked(let text) = alert { text } else { "no safe remediation is left" }
      log(
        "alert",
        [
          "incident": id.rawValue, "cause": incident.cause.word, "subject": name(incident.subject),
          "reason": reason,
        ])
    default: break
    }
  }

  private func write(_ event: String, _ id: Incident.ID, _ cause: Cause, _ subject: NodeID) {
    log(event, ["incident": id.rawValue, "cause": cause.word, "subject": name(subject)])
  }
}
#endif
