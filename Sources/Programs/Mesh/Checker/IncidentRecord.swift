import FaultlineControlLoop
import FaultlineOutcomes
import FaultlinePrimitives

/// An incident that a node's control loop has reported. Later events of the loop complete it.
struct IncidentRecord {
  private let id: Incident.ID
  let node: NodeID
  private let host: NodeID
  let at: Instant
  let cause: Cause
  let subject: NodeID
  /// The names of the processes.
  private let names: [String]
  /// The incident as reports show it. A contained incident may still be closed.
  private(set) var told: RunSummary.Incident
  private(set) var handedOverAt: Instant?

  var isOpen: Bool { told.isOpen || told.end == "contained" }

  init(_ event: HealingEvent, _ cause: Cause, _ subject: NodeID, _ names: [String], isTrue: Bool) {
    (node, host, at, id) = (event.node, event.host, event.at, event.incident)
    self.cause = cause
    self.subject = subject
    self.names = names
    told = RunSummary.Incident(
      node: names[node.index], atNS: at.nanoseconds, cause: cause.word, subject: names[subject.index],
      isTrue: isTrue)
  }

  func has(_ event: HealingEvent) -> Bool { node == event.node && host == event.host && id == event.incident }

  /// Applies an event that was reported after the diagnosis.
  mutating func take(_ event: HealingEvent) {
    switch event.kind {
    case .diagnosed: break
    case .handedOver(let reason):
      let why =
        switch reason {
        case .exhausted: "no remedy is left"
        case .harmful: "each remedy would do harm"
        case .unanswered: "no advisor answers"
        case .limit: "\(names[subject.index]) has reached its limit of remedies"
        case .storm(let nodes): "\(nodes) nodes need a remedy at once"
        }
      handedOverAt = event.at
      told.handedOver = "after \(HumanFormat.duration((event.at - at).count)) because \(why)"
    // Observations are reported right after the diagnosis, and again before the incident ends.
    case .observed(let observations):
      if event.at == at { told.diagnosedBy = words(observations) } else { told.closedBy = words(observations) }
    case .escalated: (told.end, told.endNS) = ("open", nil)
    case .closed: end("closed", event.at)
    case .contained: end("contained", event.at)
    case .withdrawn: end("withdrawn", event.at)
    // The host ended while the incident was open.
    case .lost: end("lost", event.at)
    case .began(let remedy, let subject, _, _):
      told.actions.append(
        .init(atNS: event.at.nanoseconds, remedy: remedy.word, subject: names[subject.index]))
    case .ended(let remedy, let subject, let outcome):
      let place = told.actions.lastIndex { $0.remedy == remedy.word && $0.subject == names[subject.index] }
      if let place { told.actions[place].outcome = "\(outcome)" }
    }
  }

  private mutating func end(_ word: String, _ at: Instant) { (told.end, told.endNS) = (word, at.nanoseconds) }

  /// For example `loss 18.8 %, above 10.0 %`. Names the observed node if it is not the incident's subject. nil if
  /// nothing was measured.
  private func words(_ observations: [Observation]) -> String? {
    guard !observations.isEmpty else { return nil }
    return observations.map { observation in
      let series = observation.series
      func figure(_ value: Int64) -> String {
        series.metric == .latency ? HumanFormat.duration(value) : HumanFormat.percent(Double(value) / 10_000)
      }
      let whose = series.subject == subject ? "" : " of \(names[series.subject.index])"
      let value = observation.value
      let limit = observation.limit
      let side = value > limit ? "above" : value < limit ? "below" : "at"
      let name = series.metric.cause == nil ? "\(series.metric)" : "failed calls"
      return "\(name)\(whose) \(figure(value)), \(side) \(figure(limit))"
    }.joined(separator: "; ")
  }
}
