import FaultlineEngine
import FaultlineIncidents
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineScenarios
import FaultlineTelemetry

/// The checker of a `raft-kv` run. It also measures elections, because that requires observing the same steps.
package struct RaftObserver: Checker {
  package private(set) var checker: RaftChecker
  package private(set) var elections: ElectionRecorder
  /// Nil unless the members can change or the scenario evaluates the group.
  var groupObserver: Boxed<GroupObserver>?
  /// When the last step was observed.
  package private(set) var observedAt = Instant.zero
  /// The number of lease reads that found no valid lease, summed over all earlier incarnations.
  private var lapsedLeases: UInt64 = 0
  /// The same number for the current incarnation of each server. Updated only when the server's role, term or data
  /// loss status changes.
  private var currentLapsedLeases: [UInt64]

  /// Creates an observer for one Raft group.
  ///
  /// - Parameters:
  ///   - voters: the initial voters; all servers if nil.
  ///   - heartbeat: the heartbeat interval, which is the unit of the stability and silence thresholds.
  package init(
    servers: Int, voters: [NodeID]? = nil, election: ElectionMeasure = .init(),
    heartbeat: Nanoseconds = Timing.standard.heartbeat, quorums: (any QuorumSystem)? = nil
  ) {
    checker = RaftChecker(servers: servers, voters: voters, quorums: quorums)
    elections = ElectionRecorder(servers: servers, voters: voters, election: election, heartbeat: heartbeat)
    currentLapsedLeases = Array(repeating: 0, count: servers)
  }

  package mutating func observe(
    _ input: Input<RaftKV>, effects: borrowing Effects<RaftKV>, program: borrowing RaftKV, process: Int,
    at now: Instant
  ) {
    checker.observe(input, effects: effects, program: program, process: process, at: now)
    observedAt = now
    let serverStatus = program.serverStatus
    guard process < checker.servers else {
      guard groupObserver != nil else { return }
      for policy in program.externalPolicies { policy.countFailedRequests(in: effects) }
      return
    }
    groupObserver?.value.observe(input, program, process: process, at: now, &checker)
    if elections.meter.awaitsContact, case .message(.raft(let message, _), _) = input,
      message.term == serverStatus.term
    {
      switch message {
      case .appendEntries, .installSnapshot: elections.meter.recordContact(message.term, by: process, at: now)
      default: break
      }
    }
    let seen = elections.lastSeen[process]
    let hasChanged =
      seen.role != serverStatus.role || seen.term != serverStatus.term || seen.isImpaired != serverStatus.isImpaired
    if hasChanged {
      currentLapsedLeases[process] = program.lapsedLeases
      groupObserver?.value.group.observe(serverStatus, of: NodeID(UInt32(process)), at: now)
    }
    if hasChanged || !seen.isUp || elections.leadership.awaited == process {
      elections.observe(serverStatus, of: process, at: now)
    }
    if elections.leadership.serving == process, case .message(.raft, _) = input {
      elections.leadership.recordResponse(at: now)
    }
    if case .timerFired(KVServer.heartbeatTimer) = input, let heard = program.majorityHeardAt {
      elections.heartbeat(of: process, majorityHeardAt: heard, at: now)
    }
  }

  /// The number of acknowledged writes whose entries are lost.
  package func lostWrites(_ history: [HistoryEvent]) -> Int {
    let get: StaticText = "get"
    let name: StaticText = "index"
    return checker.safety.countLost(
      history.compactMap { event in
        guard event.kind == .outcome(.ok), event.name != get,
          !event.fields.contains(where: { $0.value == .text("mismatch") }),
          case .integer(let index)? = event.fields.first(where: { $0.name == name })?.value
        else { return nil }
        return (index: LogIndex(clamping: index), at: event.at)
      })
  }

  package mutating func observeCrash(process: Int, at now: Instant) {
    checker.observeCrash(process: process, at: now)
    guard process < checker.servers else { return }
    groupObserver?.value.observeCrash(of: NodeID(UInt32(process)), at: now)
    elections.crash(process, at: now)
    lapsedLeases += exchange(&currentLapsedLeases[process], with: 0)
  }

  package mutating func observeDataLoss(process: Int) { checker.observeDataLoss(process: process) }

  package var isViolated: Bool { checker.isViolated }

  package var violations: [Violation] { checker.violations }

  /// Returns the total number of lease reads that reached a leader without a valid lease.
  ///
  /// - Parameter programs: the servers at the end of the run.
  package func lapsedLeases(_ programs: [RaftKV]) -> UInt64 {
    programs.reduce(lapsedLeases) { $0 + $1.lapsedLeases }
  }
}

// MARK: - Measures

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
