import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineTelemetry

extension KVServer {
  /// Updates the spans when an admin command starts. `parent` is the remediation that gave the command, if any.
  mutating func traceCommand(_ command: AdminCommand, under parent: SpanKey?, _ effects: inout Effects<RaftKV>) {
    switch command {
    case .membership: trace.beganChange(under: parent, &effects.telemetry)
    case .abandon: trace.abandonedChange(&effects.telemetry)
    case .transferLeadership: trace.beganTransfer(raft, under: parent, &effects.telemetry)
    }
  }
}

extension RaftKV {
  public func measure(_ gauges: inout Gauges, at now: Instant) {
    guard let server else { return }
    let raft = server.raft
    let isMember = server.healing?.value.isMember(raft) ?? raft.configuration.members.contains(raft.id)
    server.trace.measure(raft, isMember: isMember, &gauges, at: now)
    if let healing = server.healing {
      gauges.set(.mapekIncidentsOpen, to: healing.value.healer.loop.incidents.count)
    }
    gauges.set(.raftProposalsPending, to: server.waiting.count)
    gauges.set(.storeSize, to: server.store.size)
    gauges.set(.storeLimit, to: raft.rules.limits.snapshotBytes)
  }
}

extension Effects<RaftKV> {
  /// Ends a proposal's span, after its entry was applied or another entry was committed at its index.
  mutating func endProposal(_ span: SpanKey, isCommitted: Bool, after duration: Nanoseconds) {
    report(.end(span, isCommitted ? .ok : .error("superseded")))
    guard isCommitted else { return report(.add(SeriesKey(.raftProposalsFailed, "superseded"))) }
    report(.start(SpanKey(.apply, span.number), parent: .key(span)))
    report(.end(SpanKey(.apply, span.number), .ok))
    report(.observe(SeriesKey(.raftReplicationDuration), duration, exemplar: span))
  }
}
