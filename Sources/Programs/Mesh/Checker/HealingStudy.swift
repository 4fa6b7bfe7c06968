import FaultlineControlLoop
import FaultlineEngine
import FaultlineIncidents
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// Evaluates the control loops of a mesh. Compares their reports with the faults that were actually injected, which no
/// node can see.
package struct HealingStudy {
  package private(set) var injections: [HealingReport.Injection] = []
  /// The reported incidents, in order of diagnosis.
  private(set) var incidents: [IncidentRecord] = []
  package private(set) var falseAlarms = 0
  package private(set) var wrongActions = 0
  package private(set) var thrash = 0
  package private(set) var openIncidents = 0
  package private(set) var repeatedRemediations = 0
  /// The time from fault injection to the first operator alert, for each fault that caused an alert.
  package private(set) var timesToAlert: [Nanoseconds] = []

  let mesh: MeshSettings
  let requests: [ClientRequest]
  let baselines: Baselines

  /// How long after a fault ends a diagnosis can still be attributed to it. A grace period is needed because
  /// measurements lag behind the actual state.
  package static let gracePeriod = Nanoseconds.seconds(30)
  /// The time window for detecting thrashing and stuck incidents. Repeating a remediation within this window counts
  /// as thrashing. An incident counts as stuck if it stays open this long after it was diagnosed or after its cause
  /// ended, whichever is later.
  package static let incidentWindow = Nanoseconds.seconds(60)

  /// Evaluates a finished run.
  ///
  /// - Precondition: the scenario has a mesh.
  package init(
    _ scenario: Scenario, _ recording: Recording, until end: Instant, _ events: [HealingEvent],
    _ baselines: Baselines
  ) {
    mesh = scenario.cluster.mesh!
    requests = ClientRequest.all(in: recording.history, nodes: mesh.topology.nodes)
    self.baselines = baselines
    let truths = FaultTruth.all(in: recording, nodes: mesh.topology.nodes, until: end)
    for truth in truths {
      var injection = HealingReport.Injection(
        kind: truth.action.kind, hosts: truth.hosts, from: truth.from, until: truth.until)
      injection.diagnosed =
        events.first { event in
          guard case .diagnosed(let cause, let subject) = event.kind, event.at >= truth.from else { return false }
          return event.at <= truth.until && truth.isNamed(by: cause, subject, at: event.node)
        }.map { $0.at - truth.from }
      if let bound = injection.bound(in: scenario) { evaluate(&injection, within: bound, among: truths) }
      injections.append(injection)
    }
    check(events, truths, recording.processes, end: end)
    timesToAlert = truths.compactMap { truth in
      incidents.filter { truth.isNamed(by: $0.cause, $0.subject, at: $0.node) }.compactMap(\.alertedAt)
        .filter { $0 >= truth.from && $0 <= truth.until + Self.gracePeriod }.min().map { $0 - truth.from }
    }
  }

  // MARK: Evaluating the loops

  private mutating func check(_ events: [HealingEvent], _ truths: [FaultTruth], _ names: [String], end: Instant) {
    var done: [(remediation: Remediation, subject: NodeID, by: NodeID, at: Instant)] = []
    func isExplained(_ cause: Cause, _ subject: NodeID, by node: NodeID, at: Instant) -> Bool {
      !cause.isFault
        || truths.contains {
          at >= $0.from && at <= $0.until + Self.gracePeriod
            && $0.explains(cause, subject, at: node, after: at > $0.until)
        }
    }
    for event in events {
      if case .diagnosed(let cause, let subject) = event.kind {
        let isTrue = isExplained(cause, subject, by: event.node, at: event.at)
        if !isTrue { falseAlarms += 1 }
        incidents.append(IncidentRecord(event, cause, subject, names, in: .mesh, isTrue: isTrue))
      } else if let index = incidents.lastIndex(where: { $0.has(event) }) {
        incidents[index].take(event)
      }
      switch event.kind {
      case .began(let remediation, let subject, let cause, let incidentSubject):
        if !isExplained(cause, incidentSubject, by: event.node, at: event.at) { wrongActions += 1 }
        // Workarounds are local to the node that applies them. All other remediations act on the subject, whichever
        // node applies them.
        let last = done.last {
          $0.remediation == remediation && $0.subject == subject
            && (!remediation.isWorkaround || $0.by == event.node)
        }
        if let last, event.at - last.at <= Self.incidentWindow { thrash += 1 }
        if last != nil, cause.isFault { repeatedRemediations += 1 }
      // A node's own restart ends the process, and with it the incident, before the action can be reported as done.
      case .lost:
        let last = incidents.last { $0.has(event) }?.summary.actions.last
        if last?.isOpen == true, last?.remediation == Remediation.restart.word {
          done.append((.restart, event.node, event.node, event.at))
        }
      case .ended(let remediation, let subject, .done): done.append((remediation, subject, event.node, event.at))
      default: break
      }
    }
    openIncidents =
      incidents.count { incident in
        incident.isOpen && end - incident.at >= Self.incidentWindow
          && !truths.contains {
            $0.until + Self.incidentWindow > end
              && $0.explains(incident.cause, incident.subject, at: incident.node, after: incident.at > $0.until)
          }
      }
  }
}

extension HealingStudy {
  /// Builds the healing report.
  ///
  /// - Parameter more: additional measures to include.
  func report(_ falseDeaths: some Sequence<FalseDeath>, adding more: [Figures]) -> HealingReport {
    func isHealthy(_ node: NodeID, at time: Instant) -> Bool {
      !injections.contains { $0.from <= time && time <= $0.until + Self.gracePeriod && $0.hosts.contains(node) }
    }
    // The two kinds of false positives of Dadgar, Phillips and Currey, "Lifeguard", arXiv 1707.00788, section V.
    let ofHealthy = falseDeaths.filter { isHealthy($0.member, at: $0.at) }
    let atHealthy = ofHealthy.count { isHealthy($0.observer, at: $0.at) }
    return HealingReport(
      injections: injections, harm: harm, incidents: incidents.map(\.summary),
      figures: figures + more + [
        Figures(.falseDeathsOfHealthy, [Double(ofHealthy.count)]),
        Figures(.falseDeathsAtHealthy, [Double(atHealthy)]),
      ])
  }

  package var figures: [Figures] {
    let evaluated = injections.filter(\.isEvaluated)
    let healed = evaluated.compactMap(\.restored)
    let figures = [
      Figures(.healTime, healed.map { Double($0.count) }),
      Figures(.healRate, evaluated.isEmpty ? [] : [100 * Double(healed.count) / Double(evaluated.count)]),
    ]
    guard mesh.healing != nil else { return figures }
    let remediations = incidents.filter(\.cause.isFault).map { Double($0.summary.actions.count) }
    return figures + [
      Figures(.diagnosisTime, injections.compactMap(\.diagnosed).map { Double($0.count) }),
      Figures(.falseAlarms, [Double(falseAlarms)]), Figures(.wrongActions, [Double(wrongActions)]),
      Figures(.thrash, [Double(thrash)]), Figures(.incidentsOpen, [Double(openIncidents)]),
      Figures(.remediations, [remediations.reduce(0, +)]), Figures(.remediationsPerIncident, remediations),
      Figures(.repeatedRemediations, [Double(repeatedRemediations)]),
      Figures(.alerts, [Double(incidents.count { $0.alertedAt != nil })]),
      Figures(.timeToAlert, timesToAlert.map { Double($0.count) }),
    ]
  }
}
