import FaultlinePrimitives
import FaultlineRaft

/// Measures elections: how long each took, how many terms it needed, and whether its first vote was split.
///
/// An election begins when the leader is lost or when a server campaigns against it. It ends when a new leader
/// meets the criterion set by `ElectionMeasure`.
package struct ElectionMeter: Sendable {
  package struct Election: Hashable, Sendable {
    package let duration: Nanoseconds
    /// The number of terms in which a server campaigned, including the winning term.
    package let terms: UInt64
    /// Whether two or more servers campaigned in the election's first term, and none of them won that term.
    package let isSplit: Bool

    package init(duration: Nanoseconds, terms: UInt64, isSplit: Bool) {
      self.duration = duration
      self.terms = terms
      self.isSplit = isSplit
    }
  }

  /// A newly elected leader whose election is not considered complete until the leader has reached all servers or
  /// has proved stable.
  private struct PendingLeader: Sendable {
    let process: Int
    let term: Term
    let at: Instant
    /// The number of terms that the election had taken when this leader won.
    let terms: UInt64
    let isSplit: Bool
    /// The servers that have not heard from this leader yet.
    var unreached: Set<Int>
  }

  package let rule: ElectionMeasure
  /// How long a leader must lead to count as stable.
  private let stabilityThreshold: Nanoseconds
  package private(set) var elections: [Election] = []
  /// When the leader was lost or first challenged, or nil while there is an unchallenged leader.
  private var lostAt: Instant? = .zero
  private var candidateSince: Instant?
  private var terms: UInt64 = 0
  /// The first term in which a server campaigned during the current election; nil if none has campaigned yet.
  private var firstTerm: Term?
  private var lastTerm: Term = 0
  /// The first server that campaigned in the current election.
  private var firstCandidate: Int?
  private var firstIsContested = false
  private var firstIsWon = false
  private var claim: PendingLeader? { didSet { awaitsContact = claim != nil && rule.until == .heard } }
  /// The server that was elected last, if it still leads.
  private var leader: Int?

  package init(_ rule: ElectionMeasure, heartbeat: Nanoseconds) {
    self.rule = rule
    let (span, overflows) = heartbeat.count.multipliedReportingOverflow(by: Int64(rule.heartbeats))
    stabilityThreshold = Nanoseconds(overflows ? .max : span)
  }

  /// Whether the meter is waiting for servers to hear from a newly elected leader. While this is true, the caller
  /// must report each message from a leader with `recordContact`. Stored, because other modules read it in every step.
  package private(set) var awaitsContact = false

  /// Records that a server campaigns for `term`. `isPreVote` is true if it only requests pre-votes.
  package mutating func recordCandidacy(_ process: Int, for term: Term, isPreVote: Bool, at now: Instant) {
    // A leader that has led for this long counts, so this candidacy begins another election.
    if let claim, isStable(claim, at: now) { close(claim, at: claim.at) }
    if candidateSince == nil { candidateSince = now }
    if lostAt == nil { lostAt = now }
    guard !isPreVote else { return }
    if firstTerm == nil {
      firstTerm = term
      firstCandidate = process
    }
    if term == firstTerm, process != firstCandidate { firstIsContested = true }
    if term > lastTerm {
      lastTerm = term
      terms += 1
    }
  }

  /// Records that `process` won the election for `term`.
  ///
  /// - Parameter others: the other members that are up.
  package mutating func win(_ term: Term, by process: Int, others: Set<Int>, at now: Instant) {
    leader = process
    if firstTerm == nil || term == firstTerm { firstIsWon = true }
    let claim = PendingLeader(
      process: process, term: term, at: now, terms: max(terms, 1), isSplit: firstIsContested && !firstIsWon,
      unreached: others)
    switch rule.until {
    case .elected: close(claim, at: now)
    case .heard where others.isEmpty: close(claim, at: now)
    case .heard, .stable: self.claim = claim
    }
  }

  /// Records that a server accepted a message from the leader of `term`.
  package mutating func recordContact(_ term: Term, by process: Int, at now: Instant) {
    guard var claim, claim.term == term else { return }
    claim.unreached.remove(process)
    self.claim = claim
    if claim.unreached.isEmpty { close(claim, at: now) }
  }

  /// Records that a leader crashed or stepped down. This may be a stale leader that only now learned of its
  /// successor.
  package mutating func lose(_ process: Int, at now: Instant) {
    if let claim, claim.process == process {
      if isStable(claim, at: now) { close(claim, at: claim.at) }
      self.claim = nil
    }
    guard leader == process else { return }
    leader = nil
    if lostAt == nil { lostAt = now }
  }

  /// Records that a server crashed, so the new leader no longer has to reach it.
  package mutating func lose(listener process: Int, at now: Instant) {
    if let claim, claim.unreached.contains(process) { recordContact(claim.term, by: process, at: now) }
  }

  /// Discards the candidacies recorded so far. Called when no server is a candidate anymore.
  package mutating func forgetCandidacies() {
    // These candidacies led to the leader that does not count yet, so they remain part of its election.
    guard claim == nil else { return }
    if leader != nil || rule.from == .candidacy { begin(lostAt: leader == nil ? lostAt : nil) }
    candidateSince = nil
  }

  /// Forgets the candidacies that failed to unseat the current leader, so that they do not count toward the next
  /// election. Called when the leader has just heard from a majority.
  package mutating func discardFailedCandidacies() {
    guard claim == nil, leader != nil else { return }
    begin(lostAt: nil)
  }

  /// Returns the elections that have finished by `now`. This includes the election of the current leader if that
  /// leader has become stable.
  package func elections(at now: Instant) -> [Election] {
    guard let claim, isStable(claim, at: now) else { return elections }
    return elections + [election(of: claim, at: claim.at)].compactMap { $0 }
  }

  private func isStable(_ claim: PendingLeader, at now: Instant) -> Bool {
    rule.until == .stable && now - claim.at > stabilityThreshold
  }

  private mutating func close(_ claim: PendingLeader, at end: Instant) {
    if let election = election(of: claim, at: end) { elections.append(election) }
    self.claim = nil
    begin(lostAt: nil)
  }

  private func election(of claim: PendingLeader, at end: Instant) -> Election? {
    guard let since = rule.from == .loss ? lostAt : candidateSince else { return nil }
    return Election(duration: end - since, terms: claim.terms, isSplit: claim.isSplit)
  }

  private mutating func begin(lostAt: Instant?) {
    self.lostAt = lostAt
    candidateSince = nil
    firstTerm = nil
    firstCandidate = nil
    firstIsContested = false
    firstIsWon = false
    terms = 0
  }
}
