import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Turns the reports of a process's control loops into the spans and metrics of incidents and their actions.
///
/// Each loop counts its own incidents and tickets, so `loop` must be different for each loop of the process.
package struct IncidentTracer: Sendable {
  /// The start time of each running action.
  private var actions: [SpanKey: Instant] = [:]
  private var open: [SpanKey: (cause: Cause, hasRecovered: Bool)] = [:]

  package init() {}

  package static func span(of incident: Incident.ID, loop: UInt32) -> SpanKey {
    SpanKey(.incident, UInt64(loop) << 32 | UInt64(incident.rawValue))
  }

  package static func span(of ticket: Ticket, _ remediation: Remediation, on subject: NodeID, loop: UInt32)
    -> SpanKey
  {
    let type = loop == HealerTracer.loop ? .remediation : remediation.spanType
    return SpanKey(type, UInt64(loop) << 32 | UInt64(ticket.rawValue), subject.rawValue)
  }

  /// Records a report. To give an incident or action another parent, start its span before this call.
  package mutating func record(
    _ report: Report, loop: UInt32, mode: Mode, at now: Instant, _ telemetry: inout TelemetryEffects
  ) {
    func key(_ id: Incident.ID) -> SpanKey { Self.span(of: id, loop: loop) }
    switch report {
    case .diagnosed(let id, let cause, let subject):
      open[key(id)] = (cause, false)
      telemetry.append(.start(key(id)))
      telemetry.append(.annotate(key(id), "mape_k.cause", .text(cause.label)))
      telemetry.append(.annotate(key(id), "mape_k.subject", .host(subject)))
      guard cause.isFault else { return }
      telemetry.append(.add(SeriesKey(.mapekAnomalies, cause.label, mode == .critical ? "critical" : "warning")))
    case .began(let ticket, let remediation, let subject, let id):
      let action = Self.span(of: ticket, remediation, on: subject, loop: loop)
      actions[action] = now
      telemetry.append(.start(action, parent: .key(key(id))))
      telemetry.append(.annotate(action, "mape_k.action_type", .text(remediation.label)))
    case .ended(let ticket, let remediation, let subject, let outcome, _):
      let action = Self.span(of: ticket, remediation, on: subject, loop: loop)
      guard let since = actions.removeValue(forKey: action) else { return }
      let status: StaticText = outcome == .done ? "done" : outcome == .failed ? "failed" : "refused"
      telemetry.append(.end(action, outcome == .done ? .ok : .error(status)))
      telemetry.append(.add(SeriesKey(.mapekActions, remediation.label, status)))
      telemetry.append(.observe(SeriesKey(.mapekCycleDuration, "execute"), now - since, exemplar: action))
    case .contained(let id, _, _, let time):
      telemetry.append(.annotate(key(id), "mape_k.contained", .flag(true)))
      recordRecovery(from: key(id), after: time, &telemetry)
    case .closed(let id, _, _, let time):
      telemetry.append(.end(key(id), .ok))
      recordRecovery(from: key(id), after: time, &telemetry)
      open[key(id)] = nil
    case .withdrawn(let id, _, _):
      telemetry.append(.end(key(id), .unset))
      open[key(id)] = nil
    case .alerted(let id, _):
      telemetry.append(.annotate(key(id), "mape_k.alerted", .flag(true)))
      if let cause = open[key(id)]?.cause { telemetry.append(.add(SeriesKey(.mapekAlerts, cause.label))) }
    case .observed, .checked, .escalated, .changedMode, .threshold: break
    }
  }

  /// Records an incident's time to recovery. An incident that is first contained and later closed counts once.
  private mutating func recordRecovery(
    from span: SpanKey, after time: Nanoseconds, _ telemetry: inout TelemetryEffects
  ) {
    guard let incident = open[span], incident.cause.isFault, !incident.hasRecovered else { return }
    open[span]?.hasRecovered = true
    telemetry.append(.observe(SeriesKey(.timeToRecover, incident.cause.label), time, exemplar: span))
  }
}

extension Remediation {
  fileprivate var spanType: SpanType {
    switch self {
    case .restart: .restart
    case .reroute: .reroute
    case .throttle: .throttle
    case .failover: .failover
    case .quarantine: .quarantine
    case .release: .release
    case .scaleUp: .scaleUp
    case .scaleDown: .scaleDown
    case .clearCache: .clearCache
    case .degrade: .degrade
    case .reweight: .reweight
    default: .remediation
    }
  }
}
