import FaultlineEngine
import FaultlineHistories
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// Collects the evidence that supports the verdict on each expectation.
struct EvidenceCollector {
  /// The fault kinds that can destroy a node's stored data.
  private static let dataLossFaults = [
    "crash", "power", "wipe", "restart", "rolling_restart", "damage", "new_address",
  ]

  let clients: ClientMeasures
  let history: History
  /// The report on real processes; nil for simulated programs, whose checkers observe every step and every disk.
  let processes: ProcessReport?

  func collect(for expectation: Scenario.Expectation) -> CheckEvidence? {
    guard processes != nil else {
      guard case .linearizable = expectation, case let reads = readsOfOldData else { return nil }
      return reads.fault != nil && reads.afterFault == 0 ? reads : nil
    }
    switch expectation {
    case .linearizable: return readsOfOldData
    case .readYourWrites, .monotonicReads, .monotonicWrites, .committedReads, .isolation, .equalReplicas:
      let reads = clients.operations.filter { $0.outcome == .ok && ($0.isRead || $0.name == "txn") }
      return evidence(.reads, at: reads.map(\.invoked), after: last(of: losses))
    case .eventually(let check):
      guard case .passed = processes?.settling?.commands[check] else { return CheckEvidence(.checks, count: 0) }
      return evidence(.checks, at: [clients.end], after: last(of: faults))
    case .safety, .recovers, .converges, .heals, .available, .redundancy, .measure, .noLeaks, .invariant,
      .sometimes:
      return service
    }
  }

  private var faults: [FaultRecord.Occurrence] { clients.recording.faults.flatMap(\.occurrences) }

  private var losses: [FaultRecord.Occurrence] {
    faults.filter { occurrence in
      let endsServers = (occurrence.action?.fault as? any Action)?.endsServers ?? false
      return (endsServers || Self.dataLossFaults.contains(occurrence.action?.kind ?? ""))
        && occurrence.hosts.contains { $0.index < clients.scenario.cluster.nodes.count }
    }
  }

  private func last(of faults: [FaultRecord.Occurrence]) -> FaultRecord.Occurrence? {
    faults.max { ($0.until ?? .never, $0.from) < ($1.until ?? .never, $1.from) }
  }

  private static func name(of fault: FaultRecord.Occurrence) -> String {
    "“\(fault.action?.kind ?? "")” at \(HumanFormat.moment(fault.from.nanoseconds))"
  }

  private func evidence(_ kind: CheckEvidence.Kind, at times: [Instant], after fault: FaultRecord.Occurrence?)
    -> CheckEvidence
  {
    guard let fault else { return CheckEvidence(kind, count: times.count) }
    let later = times.count { $0 >= fault.until ?? fault.from }
    return CheckEvidence(kind, count: times.count, fault: Self.name(of: fault), afterFault: later)
  }

  /// Evidence that the service worked. It is nil if the scenario has neither clients nor health checks, in which
  /// case only the processes themselves are monitored.
  private var service: CheckEvidence? {
    let fault = clients.scenario.settle.skipped.contains(.serviceRecovers) ? nil : last(of: faults)
    guard clients.scenario.workload?.isSuite ?? true else {
      let served = clients.operations.filter(\.isServed)
      let times = clients.scenario.areFaultsStartedByTests ? served.map(\.ended) : served.map(\.invoked)
      return evidence(.operations, at: times, after: fault)
    }
    let results = processes?.health.flatMap(\.results) ?? []
    return results.isEmpty
      ? nil : evidence(.checks, at: results.filter { $0.failure == nil }.map(\.at), after: fault)
  }

  /// The evidence that reads provide for the consistency check of a key-value store. If a fault may have destroyed
  /// data, only the reads that could reveal a loss from the last such fault are counted.
  private var readsOfOldData: CheckEvidence {
    let allReads = history.operations.filter {
      [.read, .cas].contains($0.function) && $0.consistency == .linearizable
    }
    let count = allReads.count { $0.outcome == .ok || $0.outcome == .mismatch }
    let begin = losses.map(\.from).max()?.nanoseconds ?? 0
    let writes = history.operations.filter { $0.function != .read && $0.outcome == .ok }
    // `LossWitness` can keep a key from being overwritten only once its write has been acknowledged.
    let hasOldData = writes.contains { (processes == nil ? $0.call : $0.end) < begin }
    guard let last = last(of: losses), hasOldData else { return CheckEvidence(.reads, count: count) }
    // A single probe does not replace final reads that the scenario disabled.
    let lacksFinalReads =
      processes != nil && clients.scenario.workload.map { $0.isGenerated && !$0.hasFinalReads } == true
    let end = lacksFinalReads ? clients.scenario.duration.count : .max
    var restartedAt = (last.until ?? .never).nanoseconds
    // An action can continue after restarting its last server.
    if let start = processes?.lastServerStart.nanoseconds, start >= begin { restartedAt = min(restartedAt, start) }
    let written = Set(writes.lazy.filter { $0.call < (processes == nil ? begin : restartedAt) }.map(\.key))
    let reads = allReads.filter { $0.call >= begin && $0.call < end && written.contains($0.key) }
    // Simulated nodes have disk invariants. On real nodes, overwriting a key hides an earlier data loss.
    let overwrites = history.operations.filter {
      processes != nil && $0.call >= restartedAt && $0.outcome == .ok && [.write, .delete].contains($0.function)
    }
    let overwrittenAt = Dictionary(overwrites.map { ($0.key, $0.end) }, uniquingKeysWith: min)
    let answered = reads.filter {
      ($0.outcome == .ok || $0.outcome == .mismatch) && $0.call < overwrittenAt[$0.key] ?? .max
    }
    // A node's data loss is visible once it restarts. Earlier reads count only if the other nodes served all
    // requested keys.
    let requestedMeanwhile = reads.filter { $0.call < restartedAt }.map(\.key)
    let isReadMeanwhile = Set(answered.map(\.key)).isSuperset(of: requestedMeanwhile)
    let later = answered.count { isReadMeanwhile || $0.call >= restartedAt }
    return CheckEvidence(.reads, count: count, fault: Self.name(of: last), afterFault: later)
  }
}
