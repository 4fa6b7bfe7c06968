import FaultlineNode
import FaultlinePrimitives
import FaultlineReplication
import FaultlineTelemetry

/// A replica's telemetry state, which does not affect its behavior. See `SpanType` and `Metric` for the spans and
/// metrics.
struct ReplicaTrace: Sendable {
  /// The trace span and send time of each peer's oldest unacknowledged delta batch. Later batches share this span,
  /// because they retransmit the same changes.
  private var unacknowledged: [NodeID: (span: SpanKey, since: Instant)] = [:]
  private var merging: [(write: UInt64, span: SpanKey)] = []
  private var merges: UInt64 = 0

  /// Records that a delta batch is being sent to `peer`, and returns its trace span.
  mutating func sending(
    _ parcel: DeltaSync<Versioned<SharedObjects>>.Parcel, to peer: NodeID, at now: Instant,
    _ effects: inout Effects<Replica>
  ) -> SpanKey {
    effects.report(.add(SeriesKey(.crdtSyncs, parcel.receiver == nil ? "state" : "delta")))
    if let open = unacknowledged[peer] { return open.span }
    let span = SpanKey(.sync, parcel.number, peer.rawValue)
    unacknowledged[peer] = (span, now)
    effects.report(.start(span))
    return span
  }

  mutating func acknowledged(_ number: UInt64, by peer: NodeID, at now: Instant, _ effects: inout Effects<Replica>)
  {
    guard let (span, since) = unacknowledged[peer], span.number <= number else { return }
    unacknowledged[peer] = nil
    effects.report(.end(span, .ok))
    effects.report(.observe(SeriesKey(.crdtSyncDuration), now - since, exemplar: span))
  }

  /// Starts the trace span for merging a received delta batch.
  ///
  /// - Parameter write: the write that the acknowledgment waits for.
  mutating func merged(isNew: Bool, until write: UInt64, _ effects: inout Effects<Replica>) {
    merges += 1
    let span = SpanKey(.merge, merges)
    merging.append((write, span))
    effects.report(.start(span, parent: .incoming))
    effects.report(.annotate(span, "crdt.changed", .flag(isNew)))
  }

  mutating func endStep(durable: UInt64, _ effects: inout Effects<Replica>) {
    while let first = merging.first, first.write <= durable {
      effects.report(.end(merging.removeFirst().span, .ok))
    }
  }
}

extension Replica {
  public func measure(_ gauges: inout Gauges, at now: Instant) {
    gauges.set(.crdtChanges, to: changes)
    gauges.set(.crdtSize, to: replicator.snapshot.wireSize)
  }
}
