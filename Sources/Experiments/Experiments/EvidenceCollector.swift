import FaultlineHistories
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

/// Says for each expectation what its check had to go on.
struct EvidenceCollector {
  /// The kinds of faults that can lose what a node has stored.
  private static let losingFaults = ["crash", "power", "wipe", "restart", "rolling_restart", "damage"]

  let clients: ClientMeasures
  let history: History
  /// nil for simulated programs, whose checkers see every step and every disk.
  let processes: ProcessReport?

  func collect(for expectation: Scenario.Expectation) -> Evidence? {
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
      guard case .passed = processes?.settling?.commands[check] else { return Evidence(.checks, count: 0) }
      return evidence(.checks, at: [clients.end], after: last(of: faults))
    case .safety, .recovers, .converges, .heals, .measure, .sometimes: return service
    }
  }

  private var faults: [FaultRecord.Occurrence] { clients.recording.faults.flatMap(\.occurrences) }

  private var losses: [FaultRecord.Occurrence] {
    faults.filter { occurrence in
      let endsServers = (occurrence.action?.fault as? any Action)?.endsServers ?? false
      return (endsServers || Self.losingFaults.contains(occurrence.action?.kind ?? ""))
        && occurrence.hosts.contains { $0.index < clients.scenario.cluster.nodes.count }
    }
  }

  private func last(of faults: [FaultRecord.Occurrence]) -> FaultRecord.Occurrence? {
    faults.max { ($0.until ?? .never, $0.from) < ($1.until ?? .never, $1.from) }
  }

  private static func name(of fault: FaultRecord.Occurrence) -> String {
    "“\(fault.action?.kind ?? "")” at \(HumanFormat.moment(fault.from.nanoseconds))"
  }

  private func evidence(_ kind: Evidence.Kind, at times: [Instant], after fault: FaultRecord.Occurrence?)
    -> Evidence
  {
    guard let fault else { return Evidence(kind, count: times.count) }
    let later = times.count { $0 >= fault.until ?? fault.from }
    return Evidence(kind, count: times.count, fault: Self.name(of: fault), afterFault: later)
  }

  /// nil if the scenario has neither clients nor health checks. Only the processes themselves are watched then.
  private var service: Evidence? {
    let fault = clients.scenario.settle.skipped.contains(.serviceRecovers) ? nil : last(of: faults)
    guard clients.scenario.workload == nil else {
      return evidence(.operations, at: clients.operations.filter(\.isServed).map(\.invoked), after: fault)
    }
    let results = processes?.health.flatMap(\.results) ?? []
    return results.isEmpty
      ? nil : evidence(.checks, at: results.filter { $0.failure == nil }.map(\.at), after: fault)
  }

  /// The reads of a store. After the last fault that can lose data, they count if they could show the loss.
  private var readsOfOldData: Evidence {
    let allReads = history.operations.filter { [.read, .cas].contains($0.function) && $0.promise == .linearizable }
    let count = allReads.count { $0.outcome == .ok || $0.outcome == .mismatch }
    let begin = losses.map(\.from).max()?.nanoseconds ?? 0
    let writes = history.operations.filter { $0.function != .read && $0.outcome == .ok }
    // `LossWitness` can keep a key from being overwritten only once its write has been acknowledged.
    let hasOldData = writes.contains { (processes == nil ? $0.call : $0.end) < begin }
    guard let last = last(of: losses), hasOldData else { return Evidence(.reads, count: count) }
    // One probe is no substitute for final reads that the scenario has turned off.
    let lacksFinalReads =
      processes != nil && clients.scenario.workload.map { $0.isGenerated && !$0.hasFinalReads } == true
    let end = lacksFinalReads ? clients.scenario.duration.count : .max
    var back = (last.until ?? .never).nanoseconds
    // An action goes on after it has restarted its last server.
    if let start = processes?.lastServerStart.nanoseconds, start >= begin { back = min(back, start) }
    let written = Set(writes.lazy.filter { $0.call < (processes == nil ? begin : back) }.map(\.key))
    let reads = allReads.filter { $0.call >= begin && $0.call < end && written.contains($0.key) }
    // Simulated nodes have invariants for their disks. What a real one has lost no longer shows once it is overwritten.
    let overwrites = history.operations.filter {
      processes != nil && $0.call >= back && $0.outcome == .ok && [.write, .delete].contains($0.function)
    }
    let overwrittenAt = Dictionary(overwrites.map { ($0.key, $0.end) }, uniquingKeysWith: min)
    let answered = reads.filter {
      ($0.outcome == .ok || $0.outcome == .mismatch) && $0.call < overwrittenAt[$0.key] ?? .max
    }
    // What a node has lost shows once it is back. Before that, the other nodes have to answer for all keys.
    let askedMeanwhile = reads.filter { $0.call < back }.map(\.key)
    let isReadMeanwhile = Set(answered.map(\.key)).isSuperset(of: askedMeanwhile)
    let later = answered.count { isReadMeanwhile || $0.call >= back }
    return Evidence(.reads, count: count, fault: Self.name(of: last), afterFault: later)
  }
}
