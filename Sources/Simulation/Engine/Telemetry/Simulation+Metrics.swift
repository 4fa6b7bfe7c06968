import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Samples the metrics periodically.
extension Simulation {
  /// Samples every metric at each multiple of the sampling interval up to `time`.
  @usableFromInline mutating func sample(upTo time: Instant) {
    guard let interval = plan.telemetry.sampling, var metrics = telemetry.metrics.take() else { return }
    while telemetry.nextSample <= time {
      sample(&metrics, at: telemetry.nextSample)
      telemetry.nextSample = telemetry.nextSample + interval
    }
    telemetry.metrics = metrics
  }

  /// All metric samples, ending with one at the current time, rounded up to Prometheus's millisecond resolution.
  var sampledMetrics: SampledMetrics {
    guard var metrics = telemetry.metrics else { return SampledMetrics() }
    let end = Instant(nanoseconds: (now.nanoseconds + 999_999) / 1_000_000 * 1_000_000)
    if metrics.sampled.times.last != end { sample(&metrics, at: end) }
    return metrics.sampled
  }

  private func sample(_ metrics: inout MetricRegistry, at time: Instant) {
    for index in processes.indices {
      for (key, value) in gauges(of: index, at: time).values { metrics.read(key, value, of: index) }
    }
    for (key, value) in totals.values { metrics.read(key, value, of: nil) }
    for link in links.links where max(link.from, link.to).index < plan.nodes {
      let sent = plan.interface.messageKinds.indices.reduce(0) { $0 + Int64(link.ordinals[$1]) }
      metrics.read(SeriesKey(.linkMessages, peer: link.to), sent, of: link.from.index)
      if link.isCut || link.isHeld { metrics.read(SeriesKey(.linkCut, peer: link.to), 1, of: link.from.index) }
    }
    metrics.sample(at: time)
  }

  private func gauges(of index: Int, at time: Instant) -> Gauges {
    var gauges = Gauges()
    let state = processes[index].state
    let status = processes[index].status
    gauges.set(.processUp, to: state == .down ? 0 : 1)
    gauges.set(.processPaused, to: state == .paused ? 1 : 0)
    gauges.set(.processRestarts, to: processes[index].restarts)
    guard state != .down else { return gauges }
    for tag in plan.interface.tags where status.has(tag.bit) { gauges.set(.processTag, tag.name, to: 1) }
    processes[index].program.measure(&gauges, at: clocks[index].reading(at: time))
    return gauges
  }

  /// The cluster-wide counters.
  private var totals: Gauges {
    var totals = Gauges()
    totals.set(.clientOperations, "ok", to: operations.outcomes.ok)
    totals.set(.clientOperations, "fail", to: operations.outcomes.fail)
    totals.set(.clientOperations, "info", to: operations.outcomes.info)
    totals.set(.messagesSent, to: counts.sent)
    totals.set(.messagesDelivered, to: counts.delivered)
    totals.set(.messagesDuplicated, to: counts.duplicated)
    totals.set(.connectionsOpened, to: counts.connections.opened)
    totals.set(.connectionsFailed, to: counts.connections.failed)
    for reason in DropReason.allCases {
      totals.set(.messagesDropped, reason.name, to: counts.dropped[reason.rawValue])
      if reason.endsConnections {
        totals.set(.connectionsClosed, reason.name, to: counts.connections.closed[reason.rawValue])
      }
    }
    return totals
  }
}
