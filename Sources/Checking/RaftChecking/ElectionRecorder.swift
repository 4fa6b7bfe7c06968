import FaultlinePrimitives
import FaultlineRaft

/// Follows the roles and terms of the servers of a Raft group, and measures its elections and failovers.
package struct ElectionRecorder: Sendable {
  package struct LastSeen: Hashable, Sendable {
    package var role = Role.follower
    package var isUp = false
    package var term: Term = 0
    package var isImpaired = false
  }

  /// The number of times a server became leader.
  package private(set) var leaderChanges: UInt64 = 0
  /// The number of times a server became a candidate.
  package private(set) var candidacies: UInt64 = 0
  package var meter: ElectionMeter
  package var leadership: LeadershipMeter
  /// When each leader was elected.
  package private(set) var electedAt: [Instant] = []
  package private(set) var depositions: UInt64 = 0
  package private(set) var leaderCrashes: UInt64 = 0
  package private(set) var splitVotes: UInt64 = 0
  package private(set) var repairs: UInt64 = 0
  package private(set) var lastSeen: ContiguousArray<LastSeen>
  /// The initial members, which a new leader must reach.
  private let members: Set<Int>
  /// The last term that had two or more candidates.
  private var contested: Term = 0
  /// The last term in which a leader was elected.
  private var won: Term = 0

  /// Creates a recorder. If `voters` is nil, all servers are voters.
  package init(servers: Int, voters: [NodeID]?, election: ElectionMeasure = .init(), heartbeat: Nanoseconds) {
    meter = ElectionMeter(election, heartbeat: heartbeat)
    leadership = LeadershipMeter(heartbeat: heartbeat)
    members = Set(voters?.map(\.index) ?? Array(0..<servers))
    lastSeen = ContiguousArray(repeating: LastSeen(), count: servers)
  }

  /// Records a server's status after a step. The call can be skipped if the status matches `lastSeen` and the server is
  /// not the `awaited` leader.
  package mutating func observe(_ status: ServerStatus, of process: Int, at now: Instant) {
    lastSeen[process].isUp = true
    let seen = LastSeen(role: status.role, isUp: true, term: status.term, isImpaired: status.isImpaired)
    let led = lastSeen[process].role == .leader && lastSeen[process].term == status.term
    if seen != lastSeen[process] { note(seen, of: process, at: now) }
    guard status.role == .leader else { return }
    if !led { leadership.elect(process, first: status.lastIndex, at: now) }
    leadership.commit(status.commit, by: process, at: now)
  }

  package mutating func heartbeat(of leader: Int, majorityHeardAt heard: Instant, at now: Instant) {
    // A candidate that challenges a serving leader does not begin an election.
    if leadership.recordContact(heard, by: leader, at: now) { meter.discardFailedCandidacies() }
  }

  package mutating func crash(_ process: Int, at now: Instant) {
    if lastSeen[process].role == .leader {
      leaderCrashes += 1
      meter.lose(process, at: now)
      leadership.lose(process, at: now)
    }
    meter.lose(listener: process, at: now)
    lastSeen[process].role = .follower
    lastSeen[process].isUp = false
    lastSeen[process].isImpaired = false
    forgetCandidacies()
  }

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
      candidacies += 1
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

  /// Discards the abandoned election if no candidate is left, so that it does not count toward the next one.
  private mutating func forgetCandidacies() {
    if !lastSeen.contains(where: { $0.role == .candidate || $0.role == .preCandidate }) {
      meter.forgetCandidacies()
    }
  }
}
