import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineTelemetry

/// Turns the outputs of a `ClusterHealer` into metrics and one trace for each incident. The MAPE-K phases are children
/// of the incident, and cycles without an incident have no spans.
package struct HealerTracer: Sendable {
  /// Distinguishes the healer's spans from those of other loops in the same process.
  static let loop = UInt32.max
  /// The span in which a follower keeps the last decision of its leader.
  private static let keptDecision = SpanKey(.knowledge, 0, loop - 1)

  private let loop: UInt32
  private var incidents = IncidentTracer()
  /// The remediation in progress. Its span is the parent of the work that the program does for it.
  package private(set) var activeRemediation: (span: SpanKey, subject: NodeID)?
  /// The subject of `keptDecision` while that span is open.
  private var keptSubject: NodeID?

  /// Creates the tracer of a `ClusterHealer`, or that of the process's other control loop with the number `loop`.
  package init(loop: UInt32? = nil) { self.loop = loop ?? Self.loop }

  package static func span(of incident: Incident.ID) -> SpanKey { IncidentTracer.span(of: incident, loop: loop) }

  /// Sets the counters of rare events to zero, so that alert rules see their first increase.
  package static func initializeCounters(_ system: ManagedSystem, _ telemetry: inout TelemetryEffects) {
    for cause in system.faults { telemetry.append(.add(SeriesKey(.mapekAlerts, cause.label), 0)) }
    for remediation in system.remediations {
      telemetry.append(.add(SeriesKey(.mapekRefusals, remediation.label), 0))
    }
  }

  /// Records an output. Call this before acting on the output.
  ///
  /// - Returns: the span of the Knowledge phase if the output adds to the experience, for `ExperienceTracer.learned`.
  @discardableResult
  package mutating func record(
    _ output: HealerOutput, of healer: ClusterHealer, at now: Instant, _ telemetry: inout TelemetryEffects
  ) -> SpanKey? {
    switch output {
    case .report(let report):
      return record(report, of: healer.loop.system, mode: healer.loop.mode, at: now, &telemetry)
    case .refused(let decision, _, let id):
      recordPlan(decision.remediation, in: id, .error("refused"), &telemetry)
      telemetry.append(.add(SeriesKey(.mapekRefusals, decision.remediation.label)))
      return nil
    case .decide, .step: return nil
    }
  }

  /// Records a report, and returns the span of the Knowledge phase if there is one.
  package mutating func record(
    _ report: Report, of system: ManagedSystem, mode: Mode, at now: Instant, _ telemetry: inout TelemetryEffects
  )
    -> SpanKey?
  {
    startParents(of: report, &telemetry)
    incidents.record(report, loop: loop, mode: mode, at: now, &telemetry)
    return recordPhases(of: report, system, &telemetry)
  }

  private mutating func startParents(of report: Report, _ telemetry: inout TelemetryEffects) {
    switch report {
    case .diagnosed(let id, let cause, let subject) where subject == keptSubject && cause != .serviceDown:
      telemetry.append(.start(IncidentTracer.span(of: id, loop: loop), parent: .key(Self.keptDecision)))
      forgetDecision(&telemetry)
    case .began(let ticket, let remediation, let subject, let id):
      recordPlan(remediation, in: id, .ok, &telemetry)
      let execute = start(.execute, "execute", of: id, &telemetry)
      let action = IncidentTracer.span(of: ticket, remediation, on: subject, loop: loop)
      telemetry.append(.start(action, parent: .key(execute)))
      // The healer refuses a second remediation only after it has begun.
      activeRemediation = activeRemediation ?? (action, subject)
    default: break
    }
  }

  private mutating func recordPhases(
    of report: Report, _ system: ManagedSystem, _ telemetry: inout TelemetryEffects
  ) -> SpanKey? {
    switch report {
    case .diagnosed(let id, _, _):
      let phases = [start(.monitor, "monitor", of: id, &telemetry), start(.analyze, "analyze", of: id, &telemetry)]
      for phase in phases { telemetry.append(.end(phase, .ok)) }
    case .observed(let id, let symptoms):
      guard let symptom = symptoms.first, let sensor = system[symptom.series.metric] else { break }
      let isDuration = sensor.metric.kind == .duration
      let samplesPerUnit = isDuration ? 1e9 : 1e6
      let unit = isDuration ? "s" : sensor.unit.isEmpty ? "1" : sensor.unit
      let attributes: KeyValuePairs<StaticText, AttributeValue> = [
        "mape_k.sensor": .text(StaticText(keeping: sensor.name)), "mape_k.unit": .text(StaticText(keeping: unit)),
        "mape_k.value": .number(Double(symptom.value) / samplesPerUnit),
        "mape_k.limit": .number(Double(symptom.limit) / samplesPerUnit),
      ]
      for (name, value) in attributes { telemetry.append(.annotate(span(.monitor, of: id), name, value)) }
    case .ended(let ticket, let remediation, let subject, _, let id):
      telemetry.append(.end(span(.execute, of: id), .ok))
      if activeRemediation?.span == IncidentTracer.span(of: ticket, remediation, on: subject, loop: loop) {
        activeRemediation = nil
      }
    case .closed(let id, _, _, _), .withdrawn(let id, _, _), .escalated(let id, _), .contained(let id, _, _, _):
      let knowledge = start(.knowledge, "knowledge", of: id, &telemetry)
      telemetry.append(.end(knowledge, .ok))
      return knowledge
    default: break
    }
    return nil
  }

  private func recordPlan(
    _ remediation: Remediation, in id: Incident.ID, _ status: SpanStatus, _ telemetry: inout TelemetryEffects
  ) {
    let plan = start(.plan, "plan", of: id, &telemetry)
    telemetry.append(.annotate(plan, "mape_k.action_type", .text(remediation.label)))
    telemetry.append(.end(plan, status))
  }

  private func span(_ phase: SpanType, of id: Incident.ID) -> SpanKey {
    SpanKey(phase, UInt64(~loop) << 32 | UInt64(id.rawValue), Self.loop)
  }

  private func start(_ phase: SpanType, _ name: StaticText, of id: Incident.ID, _ telemetry: inout TelemetryEffects)
    -> SpanKey
  {
    let key = span(phase, of: id)
    telemetry.append(.start(key, parent: .key(IncidentTracer.span(of: id, loop: loop))))
    telemetry.append(.annotate(key, "mape_k.phase", .text(name)))
    return key
  }

  // MARK: Followers

  /// Keeps the trace context of a new decision in the message. If this server becomes the leader and diagnoses the
  /// same node, its incident continues that trace.
  package mutating func received(_ message: Message, _ telemetry: inout TelemetryEffects) {
    guard case .appendEntries(let append) = message else { return }
    for (offset, entry) in append.entries.enumerated()
    where append.previousIndex &+ LogIndex(offset) >= append.commit {
      guard !entry.isConfiguration, let decision = HealingDecision(entry.command) else { continue }
      forgetDecision(&telemetry)
      keptSubject = decision.subject
      telemetry.append(.start(Self.keptDecision, parent: .incoming))
      telemetry.append(.annotate(Self.keptDecision, "mape_k.phase", .text("knowledge")))
      telemetry.append(.annotate(Self.keptDecision, "mape_k.action_type", .text(decision.remediation.label)))
    }
  }

  /// Drops the kept decision if its subject is healthy or has left the cluster. Call this after each cycle.
  package mutating func observed(_ view: ClusterView, _ telemetry: inout TelemetryEffects) {
    guard let keptSubject else { return }
    if let member = view[keptSubject], member.role != .spare, !member.isHealthy { return }
    forgetDecision(&telemetry)
  }

  package mutating func forgetDecision(_ telemetry: inout TelemetryEffects) {
    if keptSubject.take() != nil { telemetry.append(.end(Self.keptDecision, .ok)) }
  }
}
