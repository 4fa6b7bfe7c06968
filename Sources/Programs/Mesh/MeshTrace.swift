import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A node's telemetry state for spans and metrics. Does not affect the node's behavior.
struct MeshTrace: Sendable {
  var isOn = false
  /// Whether the step may belong to a trace.
  var isTraced = false
  /// The time at which the next control loop cycle is due.
  var cycleDue = Instant.zero
  fileprivate var cycles: UInt64 = 0
  fileprivate var isInCycle = false
  fileprivate var incidents = HealerTracer(loop: Mesh.loopNumber)
  /// The spans of the running actions of this node's loop.
  fileprivate var actions: [Ticket: SpanKey] = [:]
  var experience = ExperienceTracer()
}

/// Emits a mesh node's trace spans and metrics. See `SpanType` and `Metric` for their definitions.
extension Mesh {
  public func measure(_ gauges: inout Gauges, at now: Instant) {
    let nodes = settings.value.topology.nodes
    gauges.set(
      .meshConnectivity, to: (nodes - members.deviations.count { $0.status == .dead }) * 1_000_000_000 / nodes)
    gauges.set(.meshSuspects, to: members.deviations.count { $0.status == .suspect })
    guard heals else { return }
    let group = healing.coordinators?.value
    if let group { group.trace.measure(group.raft, isMember: isCoordinator, &gauges, at: now) }
    gauges.set(
      .mapekIncidentsOpen,
      to: healing.loop.incidents.count + (group?.repair?.value.healer.loop.incidents.count ?? 0))
    let resources: KeyValuePairs<StaticText, Series> = [
      "cpu": Series(.cpu, id), "memory": Series(.memory, id), "queue": Series(.queue, id),
    ]
    for (name, series) in resources {
      if let reading = healing.loop.monitor.reading(of: series) {
        gauges.set(.mapekUsage, name, to: reading.value * 1_000)
      }
    }
  }

  // MARK: The control loop

  private var cycleSpan: SpanKey { SpanKey(.cycle, trace.cycles, id.rawValue) }
  private func span(_ phase: SpanType) -> SpanKey { SpanKey(phase, trace.cycles) }

  /// Emits the control loop spans for this step. A regular cycle starts when its timer fires and ends when its
  /// readings arrive. The loop also runs when an action ends or the membership changes, but these extra cycles are
  /// traced only if they produce a report.
  mutating func traceLoop(after input: Input<Mesh>, at now: Instant, _ effects: inout Effects<Mesh>) {
    switch input {
    case .started: break
    case .timerFired(Self.cycleTimer) where healing.reports.isEmpty: beginCycle(&effects)
    case .resources: endCycle(at: now, &effects)
    default: if !healing.reports.isEmpty { endCycle(at: now, &effects) }
    }
  }

  func traceReadings(at now: Instant, _ effects: inout Effects<Mesh>) {
    effects.report(
      .observe(SeriesKey(.mapekCycleDuration, "monitor"), max(.zero, now - trace.cycleDue), exemplar: cycleSpan))
  }

  private mutating func beginCycle(_ effects: inout Effects<Mesh>) {
    guard !exchange(&trace.isInCycle, with: true) else { return }
    effects.report(.start(cycleSpan))
    effects.report(.start(span(.monitor), parent: .key(cycleSpan)))
  }

  private static let phases: KeyValuePairs<SpanType, StaticText> = [
    .monitor: "monitor", .analyze: "analyze", .plan: "plan", .execute: "execute", .knowledge: "knowledge",
  ]

  private mutating func endCycle(at now: Instant, _ effects: inout Effects<Mesh>) {
    beginCycle(&effects)
    for (phase, name) in Self.phases {
      effects.report(.start(span(phase), parent: .key(cycleSpan)))
      effects.report(.annotate(span(phase), "mape_k.phase", .text(name)))
    }
    var anomalies = 0
    var strategies = 0
    var hasLearned = false
    for report in healing.reports {
      linkToCycle(report, &effects)
      switch report {
      case .diagnosed: anomalies += 1
      case .began(_, _, _, let incident):
        strategies +=
          healing.loop.incidents.first { $0.id == incident }.map {
            ManagedSystem.mesh[$0.cause].remediations.count
          } ?? 1
      case .checked, .threshold: hasLearned = true
      default: break
      }
    }
    let readings = healing.loop.monitor.readings
    for reading in readings where reading.series.subject == id {
      effects.report(.annotate(span(.monitor), reading.series.attribute, .integer(reading.value)))
    }
    effects.report(.annotate(cycleSpan, "mape_k.phases", .integer(Int64(Self.phases.count))))
    effects.report(.annotate(span(.monitor), "mape_k.metrics_count", .integer(Int64(readings.count))))
    effects.report(.annotate(span(.analyze), "mape_k.anomalies_detected", .integer(Int64(anomalies))))
    effects.report(.annotate(span(.plan), "mape_k.strategies_considered", .integer(Int64(strategies))))
    effects.report(.annotate(span(.knowledge), "mape_k.knowledge_updated", .flag(hasLearned)))
    for (phase, _) in Self.phases { effects.report(.end(span(phase), .ok)) }
    effects.report(.end(cycleSpan, .ok))
    trace.cycles = trace.cycles + 1
    trace.isInCycle = false
  }

  // MARK: Incidents

  /// Distinguishes the spans of the node's loop from those of the coordinator group's loop.
  fileprivate static let loopNumber: UInt32 = 0

  /// Adds a report to the trace of its incident. The trace follows the new experience only to the neighbors, because a
  /// span for each link of a large mesh would hide the incident.
  mutating func traceIncident(_ report: Report, at now: Instant, _ effects: inout Effects<Mesh>) {
    switch report {
    case .began(let ticket, let remediation, let subject, _):
      trace.actions[ticket] = IncidentTracer.span(of: ticket, remediation, on: subject, loop: Self.loopNumber)
    case .ended(let ticket, _, _, _, _): trace.actions[ticket] = nil
    // The spans of the cycle have the measurements.
    case .observed: return
    default: break
    }
    let knowledge = trace.incidents.record(
      report, of: healing.loop.system, mode: healing.loop.mode, at: now, &effects.telemetry)
    guard let knowledge, linkMonitor.hasLinks else { return }
    let peers = neighbors.enumerated().filter { linkMonitor.isUp($0.offset) }.map(\.element)
    let replica = healing.experienceReplica
    trace.experience.learned(replica, under: knowledge, peers: peers, at: now, &effects.telemetry)
  }

  func span(ofAction ticket: Ticket?) -> SpanKey? { ticket.flatMap { trace.actions[$0] } }

  /// Returns a span under which this step can continue the trace of the incoming message.
  func traceRelay(_ effects: inout Effects<Mesh>) -> SpanKey? {
    guard trace.isTraced else { return nil }
    let span = SpanKey(.forward)
    effects.report(.start(span, parent: .incoming))
    effects.report(.end(span, .ok))
    return span
  }

  private func linkToCycle(_ report: Report, _ effects: inout Effects<Mesh>) {
    switch report {
    case .diagnosed(let id, _, _):
      effects.report(.link(IncidentTracer.span(of: id, loop: Self.loopNumber), to: .key(span(.analyze))))
    case .began(let ticket, let remediation, let subject, _):
      effects.report(
        .link(
          span(.execute), to: .key(IncidentTracer.span(of: ticket, remediation, on: subject, loop: Self.loopNumber))
        )
      )
      effects.report(.annotate(span(.execute), "mape_k.action_type", .text(remediation.label)))
    default: break
    }
  }
}

extension Series {
  fileprivate var attribute: StaticText {
    switch metric {
    case .cpu: "mape_k.cpu_ppm"
    case .ownCPU: "mape_k.own_cpu_ppm"
    case .memory: "mape_k.memory_ppm"
    case .queue: "mape_k.queue_ppm"
    case .latency: "mape_k.latency_ns"
    case .loss: "mape_k.loss_ppm"
    case .liveness: "mape_k.liveness"
    case .service: "mape_k.service_ppm"
    case .upstream: "mape_k.upstream_failures_ppm"
    case .nameService: "mape_k.name_service_failures_ppm"
    case .disk: "mape_k.disk_failures_ppm"
    case .demand: "mape_k.demand"
    default: preconditionFailure("a mesh has no such metric")
    }
  }
}
