import FaultlineControlLoop
import FaultlineOutcomes
import FaultlinePrimitives

/// The history of one incident, built from the events that a node's control loop reports.
package struct IncidentRecord {
  private let id: Incident.ID
  package let node: NodeID
  package let at: Instant
  package let cause: Cause
  package let subject: NodeID
  /// The names of the processes.
  private let names: [String]
  private let system: ManagedSystem
  /// The incident as it appears in reports. A contained incident may still be closed later.
  package private(set) var summary: RunSummary.Incident
  /// The alert for an operator; nil if there was none.
  private(set) var alert: GroupRecord.Notice?
  package var alertedAt: Instant? { alert.map { Instant(nanoseconds: $0.atNS) } }

  package var isOpen: Bool { summary.isOpen || summary.end == "contained" }

  package init(
    _ event: HealingEvent, _ cause: Cause, _ subject: NodeID, _ names: [String], in system: ManagedSystem,
    isTrue: Bool
  ) {
    node = event.node
    at = event.at
    id = event.incident
    self.cause = cause
    self.subject = subject
    self.names = names
    self.system = system
    summary = RunSummary.Incident(
      node: names[node.index], atNS: at.nanoseconds, cause: cause.word, subject: names[subject.index],
      isTrue: isTrue)
  }

  package func has(_ event: HealingEvent) -> Bool {
    node == event.node && id == event.incident
  }

  /// Applies an event that was reported after the diagnosis.
  package mutating func take(_ event: HealingEvent) {
    switch event.kind {
    case .diagnosed: break
    case .alerted(let reason):
      let why =
        switch reason {
        case .exhausted where cause == .serviceDown: "the service is down"
        case .blocked(let problem) where cause == .serviceDown: problem
        case .exhausted: "all remediations are exhausted"
        case .harmful: "every remediation would be harmful"
        case .limit: "\(names[subject.index]) reached its remediation limit"
        case .blocked(""): "no remediation applies"
        case .blocked(let reasons): "no remediation is safe (\(reasons))"
        case .storm(let nodes): "\(nodes) nodes need remediation at once"
        }
      alert = GroupRecord.Notice(
        atNS: event.at.nanoseconds, node: summary.node, name: summary.cause, subject: summary.subject, reason: why)
      let delay = event.at == at ? "at once" : "after \(HumanFormat.duration((event.at - at).count))"
      summary.alerted = "\(delay) because \(why)"
    // Observations are reported right after the diagnosis, and again before the incident ends.
    case .observed(let observations):
      if event.at == at {
        summary.diagnosedBy = describe(observations)
      } else {
        summary.closedBy = describe(observations)
      }
    case .escalated:
      summary.end = "open"
      summary.endNS = nil
    case .closed: end("closed", event.at)
    case .contained: end("contained", event.at)
    case .withdrawn: end("withdrawn", event.at)
    // The node that ran the loop stopped while the incident was open.
    case .lost: end("lost", event.at)
    case .began(let remediation, let subject, _, _):
      summary.actions.append(
        .init(atNS: event.at.nanoseconds, remediation: remediation.word, subject: names[subject.index]))
    case .ended(let remediation, let subject, let outcome):
      let index = summary.actions.lastIndex {
        $0.remediation == remediation.word && $0.subject == names[subject.index]
      }
      if let index { summary.actions[index].outcome = "\(outcome)" }
    }
  }

  private mutating func end(_ word: String, _ at: Instant) {
    summary.end = word
    summary.endNS = at.nanoseconds
  }

  /// Formats observations, for example as `loss 18.8 %, above 10.0 %`. Includes the observed node unless it is the
  /// incident's subject. Returns nil if there are no observations.
  private func describe(_ observations: [SymptomObservation]) -> String? {
    guard !observations.isEmpty else { return nil }
    return observations.map { observation in
      let series = observation.series
      let quantity = system[series.metric].flatMap { $0.limit == nil ? nil : $0 }
      func figure(_ value: Int64) -> String {
        if let quantity { return quantity.text(ofSample: value) }
        return series.metric == .latency ? HumanFormat.duration(value) : HumanFormat.percent(Double(value) / 10_000)
      }
      let subjectSuffix = series.subject == subject ? "" : " of \(names[series.subject.index])"
      let value = observation.value
      let limit = observation.limit
      let side = value > limit ? "above" : value < limit ? "below" : "at"
      let name =
        quantity?.name ?? system[series.metric].flatMap { $0.cause == nil ? $0.name : nil } ?? "failed calls"
      return "\(name)\(subjectSuffix) \(figure(value)), \(side) \(figure(limit))"
    }.joined(separator: "; ")
  }
}

extension Sensor {
  /// Formats a sample of a quantity, which is in millionths of the sensor's unit.
  fileprivate func text(ofSample sample: Int64) -> String {
    if unit == "s" { return HumanFormat.duration(min(sample, .max / 1_000) * 1_000) }
    let number = sample % 1_000_000 == 0 ? "\(sample / 1_000_000)" : "\(Double(sample / 1_000) / 1_000)"
    return unit.isEmpty ? number : "\(number) \(unit)"
  }
}
