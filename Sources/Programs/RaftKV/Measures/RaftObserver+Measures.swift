import FaultlineEngine
import FaultlineIncidents
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineScenarios
import FaultlineTelemetry

extension RaftObserver: ProgramChecker {
  package static func run(
    _ simulation: inout Simulation<RaftKV, RaftObserver>, until end: Instant, budget: UInt64
  ) -> StopReason {
    simulation.run(until: end, budget: budget)
  }

  package func checkPolicy(_ programs: [RaftKV], at end: Instant) -> Violation? {
    programs.first?.externalPolicies.compactMap { $0.violation(at: end) }.first
  }

  package func figures(live: [Int], _ history: [HistoryEvent], until end: Instant) -> [Figures] {
    let snapshots = checker.safety.snapshots
    return elections.figures(until: end, lastStep: observedAt) + [
      Figures(.lostWrites, [Double(lostWrites(history))]),
      Figures(.snapshotsTaken, [Double(snapshots.taken)]),
      Figures(.snapshotsInstalled, [Double(snapshots.installed)]),
      Figures(.snapshotBytes, [Double(snapshots.bytes)]),
      Figures(.snapshotBytesSaved, [Double(snapshots.bytesSaved)]),
    ] + checker.safety.figures + [Figures(.leadershipTransfers, [Double(checker.leadershipTransfers)])]
  }

  package var group: GroupRecord? { groupObserver?.value.group.recorder.record }
  package var spreads: [Spread] { checker.safety.spreads }
  package static var spreadTerms: SpreadTerms { SpreadTerms(item: "change", lost: .lostWrites) }

  package static func stall(in simulation: Simulation<RaftKV, RaftObserver>, _ scenario: Scenario) -> Stall? {
    RaftStall(simulation, scenario).stall
  }

  /// Always returns true: committed entries are durable on a majority, so every live node must receive them.
  package static func mustPropagate(_ spread: Spread, to nodes: [Int], core: [Int]?) -> Bool { true }

  package func marks(_ programs: [RaftKV], _ history: [HistoryEvent]) -> [Scenario.Mark: UInt64] {
    [
      .electionWon: elections.leaderChanges, .leaderDeposed: elections.depositions,
      .leaderCrashed: elections.leaderCrashes,
      .splitVote: elections.splitVotes, .logTruncated: checker.safety.truncations,
      .repairFinished: elections.repairs,
      .snapshotTaken: checker.safety.snapshots.taken, .snapshotInstalled: checker.safety.snapshots.installed,
      .membershipChanged: checker.safety.membershipChanges, .leadershipTransferred: checker.leadershipTransfers,
      .readDuringLeaderChange: reads(in: history, during: elections.electedAt),
      .leaseExpired: lapsedLeases(programs),
      .sessionExpired: checker.expirations, .versionRefused: checker.versionRefusals,
      // Every server applies the same log, and a restarted server applies it again, so the counts must not be added.
      .duplicateRequest: programs.map(\.duplicateRequests).max() ?? 0,
    ]
  }

  /// Counts the successful reads that were in flight at any of the given times, which must be in ascending order.
  private func reads(in history: [HistoryEvent], during moments: [Instant]) -> UInt64 {
    guard !moments.isEmpty else { return 0 }
    let get: StaticText = "get"
    // Only used for lookups, never iterated.
    var open: [UInt64: Instant] = [:]
    var next = 0
    var reads: UInt64 = 0
    // The history is ordered by time, so only the last moment before each outcome needs to be checked.
    for event in history {
      while next < moments.count, moments[next] <= event.at { next += 1 }
      switch event.kind {
      case .invoke: if event.name == get { open[event.operation] = event.at }
      case .outcome(let outcome):
        guard let invoked = open.removeValue(forKey: event.operation), outcome == .ok, next > 0 else { continue }
        if moments[next - 1] > invoked { reads += 1 }
      }
    }
    return reads
  }
}
