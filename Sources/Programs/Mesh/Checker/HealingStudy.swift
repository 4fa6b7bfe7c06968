import FaultlineControlLoop
import FaultlineEngine
import FaultlineIncidents
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTimeline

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

// MARK: - Service

/// Evaluates the service as clients experienced it.
extension HealingStudy {
  /// The minimum number of requests needed to conclude that a fault caused no outage.
  private static let minRequests = 8
  /// An outage has an error for this many requests. Fewer may be one queue that overflowed.
  private static let requestsPerError = 200

  /// Determines when the requests affected by a fault returned to the success rate of the fault-free baseline.
  ///
  /// If service was restored before the next fault started, this fault is not blamed for requests that fail during
  /// later faults or up to `bound` after them. It is blamed only if requests keep failing beyond that point.
  func evaluate(_ injection: inout HealingReport.Injection, within bound: Nanoseconds, among faults: [FaultTruth]) {
    func service(from start: Instant, until end: Instant) -> HealingReport.Injection {
      var part = HealingReport.Injection(kind: injection.kind, hosts: injection.hosts, from: start, until: end)
      evaluate(&part)
      return part
    }
    let later = faults.filter { $0.from > injection.from && $0.from < injection.until }
    guard let next = later.map(\.from).min(), let last = later.map(\.until).max(),
      case let early = service(from: injection.from, until: next), early.restored ?? .zero > .zero
    else { return evaluate(&injection) }
    injection.service = early.service
    injection.baselineFailureRate = early.baselineFailureRate
    guard last + bound < injection.until else { return }
    let late = service(from: last + bound, until: injection.until)
    if case .lost = late.service { injection.service = late.service }
  }

  private func evaluate(_ injection: inout HealingReport.Injection) {
    let during = injection.from..<injection.until
    let isAffected = affects(injection.hosts)
    let healthy = baselines.withoutFaults.filter { during.contains($0.at) }
    let sample = requests.filter {
      during.contains($0.at) && isAffected($0) && healthy.outcome(of: $0.number) != .failed
    }
    let affected = healthy.filter(isAffected)
    injection.baselineFailureRate =
      Double(affected.count { $0.outcome == .failed }) / Double(max(affected.count, 1))
    let tolerance = Tolerance(baseline: Timeline(affected, failing: { $0.outcome == .failed }))
    func errors(_ hasFailed: (ClientRequest) -> Bool) -> [Disruption] {
      Timeline(sample, failing: hasFailed).tolerating(tolerance).disruptions(endingAfter: Recovery.minAttempts)
    }
    let disruptions = errors { $0.outcome != .served }
    let minErrors = max(Timeline.minSignificantErrors, sample.count / Self.requestsPerError)
    // Scattered errors matter if they add up in the second half of the fault.
    let middle = during.lowerBound + during.length / 2
    let isLasting = disruptions.flatMap(\.errors).count { $0.invoked >= middle } >= minErrors
    guard
      let outage = disruptions.last(where: { $0.errors.count >= minErrors }) ?? (isLasting ? disruptions.last : nil)
    else {
      // The lack of an outage counts only if a failure of half of the requests would have been one.
      let hasPower = errors { $0.number % 2 == 0 }.contains { $0.errors.count >= minErrors }
      if hasPower, sample.count >= Self.minRequests { injection.service = .restored(.zero ... .zero) }
      return
    }
    let lastFailure = outage.lastError.invoked - injection.from
    let later = sample.filter { $0.at > outage.lastError.invoked && $0.outcome == .served }
    if outage.errors.count >= minErrors, later.count >= max(Timeline.minSignificantErrors, outage.attemptsToEnd) {
      injection.service = .restored(lastFailure...later[0].at - injection.from)
    } else if outage.lastError.invoked >= middle {
      injection.service = .lost(degraded: Double(sample.count { $0.outcome == .degraded }) / Double(sample.count))
    } else {
      injection.service = .unknown(lastFailure: lastFailure)
    }
  }

  /// Returns a predicate for the requests that a fault on `hosts` affects: requests for their keys, or all requests
  /// if a host is a shared dependency. Requests sent directly to these hosts are excluded, because a partitioned or
  /// hung node can never serve its own clients.
  private func affects(_ hosts: [NodeID]) -> (ClientRequest) -> Bool {
    let hosts = Set(hosts.filter { $0.index < mesh.topology.nodes })
    guard hosts.count < mesh.topology.nodes else { return { _ in true } }
    let needed = (mesh.dependencies?.upstream ?? []) + [mesh.dependencies?.nameService].compactMap(\.self)
    let isNeeded = !hosts.isDisjoint(with: needed)
    return { (isNeeded || hosts.contains($0.home)) && !hosts.contains($0.node) }
  }

  /// A description of how remediation made the service worse, or nil if it did not.
  var harm: String? { baselines.withoutRemediations.flatMap { ServiceLoss(requests, against: $0).harm?.sentence } }

  /// Returns the client-side measures, such as response time, utility, harm and benefit.
  ///
  /// - Parameter spareTime: the total time that spare nodes spent in service.
  func serviceFigures(spareTime: Nanoseconds, lasting duration: Nanoseconds) -> [Figures] {
    let others = mesh.topology.nodes - (mesh.healing?.spares.count ?? 0)
    let disruptive = ManagedSystem.mesh.remediations.filter(\.isDisruptive).map(\.word)
    let utility = mesh.scoring.utility.value(
      of: requests, timeout: mesh.timeout, spares: spareTime.seconds / max(duration.seconds, 1e-9) / Double(others),
      remediations: incidents.flatMap(\.summary.actions).count {
        disruptive.contains($0.remediation) && $0.outcome != "refused"
      })
    guard let utility else { return [] }
    let times = requests.map { Double(max($0.time, $0.outcome == .failed ? mesh.timeout : .zero).count) }
    var figures = [Figures(.responseTime, times), Figures(.utility, [utility])]
    guard mesh.healing != nil else { return figures }
    figures.append(Figures(.degradedAnswers, [Double(requests.count { $0.outcome == .degraded })]))
    figures.append(Figures(.spareTime, [Double(spareTime.count)]))
    guard let baseline = baselines.withoutRemediations,
      let without = mesh.scoring.utility.value(of: baseline, timeout: mesh.timeout)
    else { return figures }
    return figures + [
      Figures(.harm, [Double(requests.failures(notIn: baseline))]),
      Figures(.benefit, [Double(baseline.failures(notIn: requests))]),
      Figures(.utilityLost, [max(without - utility, 0)]),
    ]
  }
}

extension Timeline {
  fileprivate init(_ requests: [ClientRequest], failing hasFailed: (ClientRequest) -> Bool) {
    let attempts = requests.map { request in
      var attempt = Attempt(Attempt.Kind("request"), by: request.node.index, at: request.at)
      attempt.outcome = hasFailed(request) ? .fail : .ok
      return attempt
    }
    self.init(attempts, workload: .zero..<Instant.never)
  }
}
