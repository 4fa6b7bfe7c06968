import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorld

/// Evaluates the control loops of a mesh. Compares their reports with the faults that were actually injected, which no
/// node can see.
package struct HealingStudy {
  package private(set) var injections: [HealingReport.Injection] = []
  /// In the order of the diagnoses.
  private(set) var incidents: [IncidentRecord] = []
  package private(set) var falseAlarms = 0
  package private(set) var wrongActions = 0
  package private(set) var thrash = 0
  package private(set) var openIncidents = 0
  package private(set) var repeatedRemedies = 0
  /// For each fault of which an operator was told, the time until that first happened.
  package private(set) var handOverTimes: [Nanoseconds] = []

  /// The length of the sliding window of requests. Service counts as normal if at most one request in the window fails
  /// (95 %).
  package static let window = 20
  /// For this long after a fault has ended, it still explains diagnoses, because the latest measurements still reflect
  /// it.
  package static let aftermath = Nanoseconds.seconds(30)
  /// Repeating a remedy within this time counts as thrash. An incident counts as never closed if it is still open this
  /// long after its diagnosis and after the end of its cause.
  package static let minute = Nanoseconds.seconds(60)

  package init(_ scenario: Scenario, _ recording: Recording, until end: Instant, _ events: [HealingEvent]) {
    let requests = Self.requests(recording, nodes: scenario.cluster.nodes.count)
    let truths = Self.truths(recording, nodes: scenario.cluster.nodes.count, until: end)
    for truth in truths {
      var injection = HealingReport.Injection(
        kind: truth.action.kind, hosts: truth.hosts, from: truth.from, until: truth.until)
      injection.diagnosed =
        events.first { event in
          guard case .diagnosed(let cause, let subject) = event.kind, event.at >= truth.from else { return false }
          return event.at <= truth.until && truth.isNamed(by: cause, subject, at: event.node)
        }.map { $0.at - truth.from }
      tell(&injection, requests)
      injections.append(injection)
    }
    check(events, truths, recording.processes, end: end)
    handOverTimes = truths.compactMap { truth in
      incidents.filter { truth.isNamed(by: $0.cause, $0.subject, at: $0.node) }.compactMap(\.handedOverAt)
        .filter { $0 >= truth.from && $0 <= truth.until + Self.aftermath }.min().map { $0 - truth.from }
    }
  }

  // MARK: Service

  private struct Request {
    let at: Instant
    /// The node that owns the key if all nodes serve.
    let home: NodeID
    /// The node that received the request.
    let node: NodeID
    let isOK: Bool
  }

  /// The clients' requests, in the order in which they were made.
  private static func requests(_ recording: Recording, nodes: Int) -> [Request] {
    var ok: Set<UInt64> = []
    for event in recording.history { if event.kind == .outcome(.ok) { ok.insert(event.operation) } }
    let key: StaticText = "key"
    return recording.history.compactMap { event in
      guard event.kind == .invoke, case .integer(let value)? = event.fields.first(where: { $0.name == key })?.value
      else { return nil }
      return Request(
        at: event.at, home: Registry().owner(of: UInt64(value), nodes: nodes),
        node: NodeID(UInt32(event.process)), isOK: ok.contains(event.operation))
    }
  }

  /// Service is restored at the start of the first window after which no window has lost more than one request. Only
  /// requests for the affected hosts that were sent to other nodes count, because a node that is cut off or hangs
  /// cannot serve its own clients in any case.
  private func tell(_ injection: inout HealingReport.Injection, _ requests: [Request]) {
    let hosts = injection.hosts
    let hit = requests.filter { hosts.contains($0.home) && $0.at >= injection.from && !hosts.contains($0.node) }
    let during = hit.prefix { $0.at < injection.until }.count
    guard during >= Self.window else { return }
    injection.isEvaluated = true
    var lost = 0
    var lastBad: Int?
    for place in 0..<during {
      if !hit[place].isOK { lost += 1 }
      if place >= Self.window, !hit[place - Self.window].isOK { lost -= 1 }
      if lost > 1 { lastBad = place }
    }
    guard let lastBad else {
      injection.restored = .zero
      return
    }
    guard lastBad < during - 1 else {
      // Requests failed in the last window, so there was no recovery. But if none has failed for most of the fault, there were only
      // too few of them to show one.
      let failure = hit[..<during].last { !$0.isOK }?.at ?? injection.from
      injection.isEvaluated = failure - injection.from >= injection.until - failure || !hit[lastBad].isOK
      return
    }
    injection.restored = hit[lastBad - Self.window + 2].at - injection.from
  }

  // MARK: Evaluating the loops

  private mutating func check(_ events: [HealingEvent], _ truths: [FaultTruth], _ names: [String], end: Instant) {
    var done: [(remedy: Remedy, subject: NodeID, by: NodeID, at: Instant)] = []
    func isExplained(_ cause: Cause, _ subject: NodeID, by node: NodeID, at: Instant) -> Bool {
      !cause.isFault
        || truths.contains {
          at >= $0.from && at <= $0.until + Self.aftermath
            && $0.explains(cause, subject, at: node, after: at > $0.until)
        }
    }
    for event in events {
      if case .diagnosed(let cause, let subject) = event.kind {
        let isTrue = isExplained(cause, subject, by: event.node, at: event.at)
        if !isTrue { falseAlarms += 1 }
        incidents.append(IncidentRecord(event, cause, subject, names, isTrue: isTrue))
      } else if let place = incidents.lastIndex(where: { $0.has(event) }) {
        incidents[place].take(event)
      }
      switch event.kind {
      case .began(let remedy, let subject, let cause, let patient):
        if !isExplained(cause, patient, by: event.node, at: event.at) { wrongActions += 1 }
        // Each node works around a fault for itself. All other remedies act on a node, no matter which node applies them.
        let last = done.last {
          $0.remedy == remedy && $0.subject == subject && (!remedy.isWorkaround || $0.by == event.node)
        }
        if let last, event.at - last.at <= Self.minute { thrash += 1 }
        if last != nil, cause.isFault { repeatedRemedies += 1 }
      // A node's own restart ends the process, and with it the incident, before the action can be reported as done.
      case .lost where event.host == event.node:
        let last = incidents.last { $0.has(event) }?.told.actions.last
        if last?.isOpen == true, last?.remedy == Remedy.restart.word {
          done.append((.restart, event.node, event.node, event.at))
        }
      case .ended(let remedy, let subject, .done): done.append((remedy, subject, event.node, event.at))
      default: break
      }
    }
    openIncidents =
      incidents.count { incident in
        incident.isOpen && end - incident.at >= Self.minute
          && !truths.contains {
            $0.until + Self.minute > end
              && $0.explains(incident.cause, incident.subject, at: incident.node, after: incident.at > $0.until)
          }
      }
  }

  private static func truths(_ recording: Recording, nodes: Int, until end: Instant) -> [FaultTruth] {
    recording.faults.flatMap(\.occurrences).compactMap { occurrence in
      guard let action = occurrence.action else { return nil }
      return FaultTruth(
        action: action, hosts: action.smallerSide ?? occurrence.hosts, from: occurrence.from,
        until: occurrence.until ?? end, nodes: nodes)
    }
  }
}

extension HealingStudy {
  func report(of scenario: Scenario, _ falseDeaths: some Sequence<FalseDeath>) -> HealingReport {
    func isHealthy(_ node: NodeID, at time: Instant) -> Bool {
      !injections.contains { $0.from <= time && time <= $0.until + Self.aftermath && $0.hosts.contains(node) }
    }
    // The two kinds of false positives of Dadgar, Phillips and Currey, "Lifeguard", arXiv 1707.00788, section V.
    let ofHealthy = falseDeaths.filter { isHealthy($0.member, at: $0.at) }
    let atHealthy = ofHealthy.count { isHealthy($0.observer, at: $0.at) }
    return HealingReport(
      injections: injections, incidents: incidents.map(\.told),
      figures: figures(of: scenario) + [
        Figures(.falseDeathsOfHealthy, [Double(ofHealthy.count)]),
        Figures(.falseDeathsAtHealthy, [Double(atHealthy)]),
      ])
  }

  package func figures(of scenario: Scenario) -> [Figures] {
    let declared = scenario.expectations.reduce(into: [String]()) { kinds, expectation in
      if case .heals(let more, _) = expectation { kinds += more }
    }
    let told = injections.filter { $0.isEvaluated && declared.contains($0.kind) }
    let healed = told.compactMap(\.restored)
    let figures = [
      Figures(.healTime, healed.map { Double($0.count) }),
      Figures(.healRate, told.isEmpty ? [] : [100 * Double(healed.count) / Double(told.count)]),
    ]
    guard scenario.cluster.mesh?.healing != nil else { return figures }
    let remedies = incidents.filter(\.cause.isFault).map { Double($0.told.actions.count) }
    return figures + [
      Figures(.diagnosisTime, injections.compactMap(\.diagnosed).map { Double($0.count) }),
      Figures(.falseAlarms, [Double(falseAlarms)]), Figures(.wrongActions, [Double(wrongActions)]),
      Figures(.thrash, [Double(thrash)]), Figures(.incidentsOpen, [Double(openIncidents)]),
      Figures(.remedies, [remedies.reduce(0, +)]), Figures(.remediesPerIncident, remedies),
      Figures(.repeatedRemedies, [Double(repeatedRemedies)]),
      Figures(.handOvers, [Double(incidents.count { $0.handedOverAt != nil })]),
      Figures(.handOverTime, handOverTimes.map { Double($0.count) }),
    ]
  }
}
