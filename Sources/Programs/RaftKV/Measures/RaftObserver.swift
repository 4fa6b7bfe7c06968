import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineTelemetry

/// The checker of a `raft-kv` run. It also measures elections, because that requires observing the same steps.
package struct RaftObserver: Checker {
  package private(set) var checker: RaftChecker
  package private(set) var elections: ElectionRecorder
  /// Nil unless the members can change or the scenario evaluates the group.
  var groupObserver: Boxed<GroupObserver>?
  /// When the last step was observed.
  private(set) var observedAt = Instant.zero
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

  /// The elections that have been decided so far.
  package var electionsMeasured: [ElectionMeter.Election] { elections.meter.elections(at: observedAt) }

  /// Returns the total number of lease reads that reached a leader without a valid lease.
  ///
  /// - Parameter programs: the servers at the end of the run.
  package func lapsedLeases(_ programs: [RaftKV]) -> UInt64 {
    programs.reduce(lapsedLeases) { $0 + $1.lapsedLeases }
  }
}
