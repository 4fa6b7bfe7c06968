import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineTelemetry

/// The checker of a `raft-kv` run. It also measures elections, because that requires observing the same steps.
package struct RaftObserver: Checker {
  package private(set) var checker: RaftChecker
  /// The number of times a server became leader.
  package private(set) var leaderChanges: UInt64 = 0
  /// The number of times a server became a candidate.
  package private(set) var elections: UInt64 = 0
  package private(set) var meter: ElectionMeter
  package private(set) var leadership: LeadershipMeter
  /// When each leader was elected.
  package private(set) var electedAt: [Instant] = []
  package private(set) var depositions: UInt64 = 0
  package private(set) var leaderCrashes: UInt64 = 0
  package private(set) var splitVotes: UInt64 = 0
  package private(set) var repairs: UInt64 = 0
  /// Nil unless the members can change or the scenario evaluates the group.
  var groupObserver: Boxed<GroupObserver>?
  private var lastSeen: ContiguousArray<LastSeen>
  /// The initial members, which a new leader must reach.
  private let members: Set<Int>
  /// When the last step was observed.
  private var observedAt = Instant.zero
  /// The last term that had two or more candidates.
  private var contested: Term = 0
  /// The last term in which a leader was elected.
  private var won: Term = 0
  /// The number of lease reads that found no valid lease, summed over all earlier incarnations.
  private var lapsedLeases: UInt64 = 0

  private struct LastSeen: Hashable {
    var role = Role.follower
    var isUp = false
    var term: Term = 0
    var isImpaired = false
    /// The number of lease reads that the server received while it had no valid lease. Updated only when the
    /// server's role, term or data loss status changes.
    var lapsedLeases: UInt64 = 0
  }

  /// Creates an observer for one Raft group.
  ///
  /// - Parameters:
  ///   - voters: the initial voters; all servers if nil.
  ///   - heartbeat: the heartbeat interval, which is the unit of the stability and silence thresholds.
  package init(
    servers: Int, voters: [NodeID]? = nil, election: RaftSettings.ElectionMeasure = .init(),
    heartbeat: Nanoseconds = Timing.standard.heartbeat
  ) {
    checker = RaftChecker(servers: servers, voters: voters)
    meter = ElectionMeter(election, heartbeat: heartbeat)
    leadership = LeadershipMeter(heartbeat: heartbeat)
    members = Set(voters?.map(\.index) ?? Array(0..<servers))
    lastSeen = ContiguousArray(repeating: LastSeen(), count: servers)
  }

  package mutating func observe(
    _ input: Input<RaftKV>, effects: borrowing Effects<RaftKV>, program: borrowing RaftKV, process: Int,
    at now: Instant
  ) {
    checker.observe(input, effects: effects, program: program, process: process, at: now)
    observedAt = now
    if process < lastSeen.count {
      groupObserver?.value.observe(input, program, process: process, at: now, &checker)
    }
    let serverStatus = program.serverStatus
    if process < lastSeen.count, !lastSeen[process].isUp { lastSeen[process].isUp = true }
    if meter.awaitsContact, case .message(.raft(let message, _), _) = input, message.term == serverStatus.term {
      switch message {
      case .appendEntries, .installSnapshot: meter.recordContact(message.term, by: process, at: now)
      default: break
      }
    }
    if process < lastSeen.count,
      lastSeen[process].role != serverStatus.role || lastSeen[process].term != serverStatus.term
        || lastSeen[process].isImpaired != serverStatus.isImpaired
    {
      let seen = LastSeen(
        role: serverStatus.role, isUp: true, term: serverStatus.term, isImpaired: serverStatus.isImpaired,
        lapsedLeases: program.lapsedLeases)
      let led = lastSeen[process].role == .leader && lastSeen[process].term == serverStatus.term
      note(seen, of: process, at: now)
      groupObserver?.value.observe(serverStatus, of: NodeID(UInt32(process)), at: now)
      if serverStatus.role == .leader, !led { leadership.elect(process, first: serverStatus.lastIndex, at: now) }
    }
    if leadership.awaited == process, serverStatus.role == .leader {
      leadership.commit(serverStatus.commit, by: process, at: now)
    }
    if leadership.serving == process, case .message(.raft, _) = input { leadership.recordResponse(at: now) }
    if case .timerFired(KVServer.heartbeatTimer) = input, let heard = program.majorityHeardAt,
      leadership.recordContact(heard, by: process, at: now)
    {
      // A candidate that challenges a serving leader does not begin an election.
      meter.discardFailedCandidacies()
    }
  }

  /// The number of acknowledged writes whose entries are lost.
  package func lostWrites(_ history: [HistoryEvent]) -> Int {
    let get: StaticText = "get"
    let name: StaticText = "index"
    return checker.countLost(
      history.lazy.compactMap { event in
        guard event.kind == .outcome(.ok), event.name != get,
          !event.fields.contains(where: { $0.value == .text("mismatch") }),
          case .integer(let index)? = event.fields.first(where: { $0.name == name })?.value
        else { return nil }
        return (index: LogIndex(clamping: index), at: event.at)
      })
  }

  package mutating func observeCrash(process: Int, at now: Instant) {
    checker.observeCrash(process: process, at: now)
    guard process < lastSeen.count else { return }
    groupObserver?.value.observeCrash(of: NodeID(UInt32(process)), at: now)
    if lastSeen[process].role == .leader {
      leaderCrashes += 1
      meter.lose(process, at: now)
      leadership.lose(process, at: now)
    }
    meter.lose(listener: process, at: now)
    lastSeen[process].role = .follower
    lastSeen[process].isUp = false
    lastSeen[process].isImpaired = false
    lapsedLeases += lastSeen[process].lapsedLeases
    lastSeen[process].lapsedLeases = 0
    forgetCandidacies()
  }

  package mutating func observeDataLoss(process: Int) { checker.observeDataLoss(process: process) }

  package var isViolated: Bool { checker.isViolated }

  package var violations: [Violation] { checker.violations }

  private mutating func note(_ serverStatus: LastSeen, of process: Int, at now: Instant) {
    let before = lastSeen[process]
    let role = serverStatus.role
    if role == .candidate, before.role != .candidate || before.term != serverStatus.term {
      recordCandidacy(for: serverStatus.term)
    }
    lastSeen[process] = serverStatus
    if before.role == .leader, role != .leader {
      depositions += 1
      meter.lose(process, at: now)
      leadership.lose(process, at: now)
    }
    if before.isImpaired, !serverStatus.isImpaired { repairs += 1 }
    if role == .candidate || (role == .leader && before.term != serverStatus.term && before.role != .candidate) {
      elections += 1
      meter.recordCandidacy(process, for: serverStatus.term, isPreVote: false, at: now)
    }
    if role == .preCandidate {
      meter.recordCandidacy(process, for: serverStatus.term + 1, isPreVote: true, at: now)
    }
    if role == .leader, before.role != .leader {
      leaderChanges += 1
      electedAt.append(now)
      won = max(won, serverStatus.term)
      let others = lastSeen.indices.filter {
        $0 != process && lastSeen[$0].isUp && members.contains($0)
      }
      meter.win(serverStatus.term, by: process, others: Set(others), at: now)
    }
    if before.role == .candidate || before.role == .preCandidate, role == .follower { forgetCandidacies() }
  }

  /// Records a candidacy and counts split votes. A vote is split if two servers campaign in one term, and a server
  /// campaigns in a later term before any leader is elected.
  private mutating func recordCandidacy(for term: Term) {
    if contested > won, term > contested {
      splitVotes += 1
      contested = 0
    }
    if lastSeen.contains(where: { $0.role == .candidate && $0.term == term }) { contested = max(contested, term) }
  }

  /// The elections that have been decided so far.
  package var electionsMeasured: [ElectionMeter.Election] { meter.elections(at: observedAt) }

  /// Returns the total number of lease reads that reached a leader without a valid lease.
  ///
  /// - Parameter programs: the servers at the end of the run.
  package func lapsedLeases(_ programs: [RaftKV]) -> UInt64 {
    programs.reduce(lapsedLeases) { $0 + $1.lapsedLeases }
  }

  /// Discards the abandoned election if no candidate is left, so that it does not count toward the next one.
  private mutating func forgetCandidacies() {
    if !lastSeen.contains(where: { $0.role == .candidate || $0.role == .preCandidate }) {
      meter.forgetCandidacies()
    }
  }
}
