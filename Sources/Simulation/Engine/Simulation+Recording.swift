import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Collects the results of a run.
extension Simulation {
  package func history() -> [HistoryEvent] {
    guard let source = plan.workload?.value.source else {
      return operations.history(endingAt: now) { operations.chosen[$0]! }
    }
    guard operations.chosen.isEmpty else {
      // Only real programs mix workload-generated and client-generated requests, and their request type is
      // `Operation`.
      return operations.history(endingAt: now) { [chosen = operations.chosen, choices] in
        chosen[$0] ?? source.request(number: $0, choices: choices) as! Operation
      }
    }
    // A closure that captured `self` would look up its generic type for each operation.
    var history = operations.history(endingAt: now) { [choices] in
      source.request(number: $0, choices: choices)
    }
    (source as? any HistoryRewritingSource)?.rewriteHistory(&history)
    return history
  }

  /// Returns a snapshot of all results so far, for reports and exports. The simulation can continue afterward.
  @usableFromInline package func recording() -> Recording {
    var recording = Recording(processes: plan.names)
    recording.history = history()
    recording.output = output
    recording.readyAt = readyAt
    recording.absent = absent
    recording.lastStarts = processes.map(\.startedAt)
    recording.traces = telemetry.traces(endingAt: now)
    recording.metrics = sampledMetrics
    recording.messages = counts
    recording.incidents = incidents
    recording.faults = faults.records
    recording.missedEvents = missedEvents
    recording.faultTimeline = faults.timeline
    recording.draws = processes.indices.map { index in
      Recording.Draws(
        lengths: plan.interface.lengths.indices.map { UInt64(draws[index].counts[$0]) },
        incarnations: UInt64(processes[index].incarnation),
        syncs: processes[index].disk.synced)
    }
    recording.links = links.links.map { link in
      Recording.LinkDraws(
        from: link.from, to: link.to,
        messages: plan.interface.messageKinds.indices.map { UInt64(link.ordinals[$0]) })
    }
    recording.clockDrifts = clocks.map(\.baselineDrift)
    recording.unreachedChoices = unreachedChoices
    companion?.add(to: &recording, at: now)
    return recording
  }
}
