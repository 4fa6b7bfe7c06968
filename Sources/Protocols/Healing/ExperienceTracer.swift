import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Adds the synchronization of the shared experience to the trace of the incident that changed it.
package struct ExperienceTracer: Sendable {
  /// The open span for each peer, and the time at which it started.
  private var syncs: [NodeID: (span: SpanKey, since: Instant)] = [:]

  package init() {}

  /// Starts a span for each peer that will be sent the changes of `replica`. One message carries all changes, so the
  /// span of an earlier change ends with a link to the new one.
  package mutating func learned(
    _ replica: ExperienceReplica, under parent: SpanKey, peers: [NodeID], at now: Instant,
    _ telemetry: inout TelemetryEffects
  ) {
    for peer in peers {
      guard let number = replica.parcel(for: peer)?.content.number, number != syncs[peer]?.span.number else {
        continue
      }
      let span = SpanKey(.sync, number, peer.rawValue)
      telemetry.append(.start(span, parent: .key(parent)))
      guard let earlier = syncs.updateValue((span, now), forKey: peer)?.span else { continue }
      telemetry.append(.link(earlier, to: .key(span)))
      telemetry.append(.end(earlier, .unset))
    }
  }

  /// Counts a parcel, and returns the span to send it under.
  package func sending(_ parcel: ExperienceParcel, to peer: NodeID, _ telemetry: inout TelemetryEffects) -> SpanKey?
  {
    telemetry.append(.add(SeriesKey(.crdtSyncs, parcel.content.receiver == nil ? "state" : "delta")))
    return syncs[peer]?.span
  }

  /// Records the merge of the incoming parcel. Returns its span, under which a node can pass the changes on.
  @discardableResult
  package func merged(_ telemetry: inout TelemetryEffects) -> SpanKey {
    let span = SpanKey(.merge)
    telemetry.append(.start(span, parent: .incoming))
    telemetry.append(.end(span, .ok))
    return span
  }

  package mutating func acknowledged(
    _ number: UInt64, by peer: NodeID, at now: Instant, _ telemetry: inout TelemetryEffects
  ) {
    guard let (span, since) = syncs[peer], span.number <= number else { return }
    syncs[peer] = nil
    telemetry.append(.observe(SeriesKey(.crdtSyncDuration), now - since, exemplar: span))
    telemetry.append(.end(span, .ok))
  }

  /// Ends the spans of all peers that are not in `reachable`.
  package mutating func keep(only reachable: [NodeID], _ telemetry: inout TelemetryEffects) {
    for peer in syncs.keys.sorted() where !reachable.contains(peer) {
      if let sync = syncs.removeValue(forKey: peer) { telemetry.append(.end(sync.span, .error("unreachable"))) }
    }
  }
}
