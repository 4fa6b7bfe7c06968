import FaultlineControlLoop
import FaultlinePrimitives

/// An event reported by a node's control loop.
package struct HealingEvent: Hashable, Sendable {
  package enum Kind: Hashable, Sendable {
    case diagnosed(Cause, NodeID)
    /// The measured values, reported at diagnosis and again before the incident is closed.
    case observed([SymptomObservation])
    /// The incident was resolved (`closed`), mitigated while its fault persists (`contained`), or dropped because
    /// it is no longer this node's responsibility (`withdrawn`).
    case closed(Cause, NodeID)
    case contained(Cause, NodeID)
    case withdrawn(Cause, NodeID)
    case began(Remediation, NodeID, against: Cause, of: NodeID)
    case ended(Remediation, NodeID, ActionOutcome)
    case alerted(AlertReason)
    /// A remediation was ineffective, or a contained incident affects the service again.
    case escalated
    /// The node that ran the loop stopped while the incident was open.
    case lost(Cause, NodeID)
  }

  package let at: Instant
  /// The node that runs the control loop.
  package let node: NodeID
  /// The incident's ID, which is unique within its control loop until `node` restarts.
  package let incident: Incident.ID
  package let kind: Kind

  package init(at: Instant, node: NodeID, incident: Incident.ID, kind: Kind) {
    self.at = at
    self.node = node
    self.incident = incident
    self.kind = kind
  }
}

/// The events of all control loops of a run.
package struct HealingLog: Sendable {
  package private(set) var events: [HealingEvent] = []
  /// The incidents that are not closed yet, by node. Never iterated.
  private var open: [NodeID: [(id: Incident.ID, cause: Cause, subject: NodeID)]] = [:]

  package init() {}

  /// Reports the open incidents of a stopped process as lost.
  package mutating func recordCrash(of node: NodeID, at now: Instant) {
    for incident in open.removeValue(forKey: node) ?? [] {
      events.append(
        HealingEvent(
          at: now, node: node, incident: incident.id,
          kind: .lost(incident.cause, incident.subject)))
    }
  }

  /// Records a report of the loop that runs on `node`.
  package mutating func record(_ report: Report, of node: NodeID, at now: Instant) {
    func add(_ id: Incident.ID, _ kind: HealingEvent.Kind) {
      events.append(
        HealingEvent(at: now, node: node, incident: id, kind: kind))
    }
    func close(_ id: Incident.ID) { open[node, default: []].removeAll { $0.id == id } }
    switch report {
    case .diagnosed(let id, let cause, let subject):
      open[node, default: []].append((id, cause, subject))
      add(id, .diagnosed(cause, subject))
    case .closed(let id, let cause, let subject, _):
      close(id)
      add(id, .closed(cause, subject))
    case .withdrawn(let id, let cause, let subject):
      close(id)
      add(id, .withdrawn(cause, subject))
    case .contained(let id, let cause, let subject, _): add(id, .contained(cause, subject))
    case .began(_, let remediation, let subject, let id):
      guard let incident = open[node, default: []].first(where: { $0.id == id }) else {
        return
      }
      add(id, .began(remediation, subject, against: incident.cause, of: incident.subject))
    case .ended(_, let remediation, let subject, let outcome, let id):
      add(id, .ended(remediation, subject, outcome))
    case .observed(let id, let observations): add(id, .observed(observations))
    case .alerted(let id, let reason): add(id, .alerted(reason))
    case .escalated(let id, _): add(id, .escalated)
    case .checked, .changedMode, .threshold: break
    }
  }
}
