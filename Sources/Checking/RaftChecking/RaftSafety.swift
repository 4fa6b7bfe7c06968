import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineTelemetry

/// Checks the safety of a Raft group in any program: its elections, logs, commits, configurations and disks.
///
/// For each step of a server, the program's checker reports the input, then the writes, then the new status
/// (`compare`), and then the votes and acknowledgments that were sent. It finds these in the effects itself, so that
/// a step that changes nothing makes no call into this module.
///
/// The checker relies on a server's own report only for its role, term, vote and indices. It rebuilds the logs from
/// what is written, and derives what is durable from the syncs that have completed.
///
/// The checker assumes that server number i is process i and has the number i in its group. It also assumes that the
/// host reports a completed write before, or in the same step as, the messages that waited for the write arrive at any
/// process.
@usableFromInline package struct RaftSafety: Sendable {
  /// The step that is being checked.
  @usableFromInline package struct Step {
    @usableFromInline package let process: Int
    @usableFromInline package let at: Instant
    /// The follower whose rejection the leader is handling in this step.
    @usableFromInline package var rejectedBy: Int?
    /// The vote or pre-vote request that the server has received in this step.
    @usableFromInline package var request: RequestVote?

    @inlinable
    package init(process: Int, at: Instant) {
      self.process = process
      self.at = at
    }

    /// The server's name as shown to users, such as `n1`.
    package var name: String { RaftSafety.name(process) }
  }

  let servers: Int
  /// The group's initial configuration.
  let initial: Configuration
  /// Nil for majorities.
  let quorums: Boxed<any QuorumSystem>?
  var configurations = ContiguousArray<SeenConfiguration>()
  /// The configurations in the order in which they were committed.
  var committedConfigurations: [Configuration] = []
  /// Whether configurations were proposed or committed that a `RaftGroupRecorder` has not seen.
  package internal(set) var hasNewConfiguration = false
  package internal(set) var views: ContiguousArray<ServerView>
  var leaderships = Leaderships()
  var seen = SeenEntries()
  var committed = CommittedLog()
  /// Earlier versions of the committed log. A version is saved each time the group loses committed entries.
  var formerLogs: [(until: Instant, log: LogChain)] = []
  var applied: AppliedSpread
  @usableFromInline package private(set) var violations: [Violation] = []
  /// The number of times that a server truncated its log.
  package internal(set) var truncations: UInt64 = 0
  package internal(set) var snapshots = SnapshotCounts()
  /// The number of membership changes that were committed.
  package internal(set) var membershipChanges: UInt64 = 0

  /// Creates a checker for the processes `0..<servers`, of which `voters` are the initial members.
  package init(servers: Int, voters: [NodeID], quorums: (any QuorumSystem)? = nil) {
    self.quorums = quorums.map { Boxed($0) }
    self.servers = servers
    initial = Configuration(voters: voters)
    views = ContiguousArray(repeating: ServerView(), count: servers)
    applied = AppliedSpread(servers: servers)
  }

  /// The highest commit index of any server.
  package var commit: LogIndex { committed.count }

  /// Begins a step. The call can be skipped if the server has no `former` configuration.
  package mutating func beginStep(of process: Int) { views[process].former = nil }

  package mutating func crash(_ process: Int) {
    views[process].crash()
    applied.forget(process)
  }

  package mutating func loseData(of process: Int) { views[process].hasLostData = true }

  package mutating func record(
    _ invariant: StaticText, _ step: Step, _ detail: @autoclosure () -> String, line: UInt = #line
  ) {
    guard violations.count < Violation.maxRecorded else { return }
    violations.append(
      Violation(invariant: invariant, at: step.at, process: step.process, detail: detail(), line: line))
  }

  package static func name(_ process: Int) -> String { "n\(process + 1)" }
}

/// What the checker knows about one server.
package struct ServerView: Sendable {
  package var serverStatus = ServerStatus()
  var incarnation = 0
  package var log = LogChain()
  var disk = DiskView()
  package var votes = VoteLedger()
  /// Whether the server's disk lost data that was reported as durable. The checker learns which data survived when
  /// the server next starts.
  var hasLostData = false
  /// The data that the server must recover after a disk loss before it may vote again.
  var requiredRepair: RequiredRepair?
  /// The log that was durable before the server's disk lost data, kept until the server has recovered. Other
  /// servers may rely on this log until they learn of the loss.
  var lost = LogChain()
  /// Whether the checker already reported that the server's in-memory log differs from the log it wrote to disk.
  /// This violation is reported only once per incarnation.
  var storedLogIsWrong = false
  /// The server's previous configuration if this step changed it; otherwise nil.
  package var former: Configuration?

  enum RequiredRepair: Sendable {
    /// The server must recover its log up to the given index, where the log must have the given hash. These entries
    /// had been durable on the server, and were already committed when the data loss was detected.
    case entries(LogIndex, hash: UInt64)
    /// The server lost so much data that it cannot know which entries it acknowledged, so the leader must
    /// readmit it.
    case everything
  }

  /// Returns whether the server durably stored the log prefix that ends at `index` and has the given hash. A prefix
  /// that was later lost to disk damage also counts.
  func holds(_ hash: UInt64, at index: LogIndex) -> Bool {
    disk.durable.count >= index && log.contains(hash: hash, at: index) || lost.contains(hash: hash, at: index)
  }

  /// Discards all state that is not durable.
  mutating func crash() {
    serverStatus = ServerStatus()
    log.truncate(keeping: disk.durable.count)
    disk.crash()
    votes.crash()
    storedLogIsWrong = false
  }
}

// MARK: - Logs

extension RaftSafety {
  /// The server whose log is the most up to date. Logs are compared by the term of their last entry and then by
  /// length. Ties go to the lowest-numbered server.
  var mostUpToDate: Int {
    var best = 0
    for server in views.indices.dropFirst() {
      let log = views[server].log
      let leading = views[best].log
      if (log.term(at: log.count), log.count) > (leading.term(at: leading.count), leading.count) { best = server }
    }
    return best
  }
}

// MARK: - Losses

extension RaftSafety {
  /// Counts the committed entries that are missing from the most up-to-date log, and are therefore lost.
  ///
  /// - Parameter entries: the entries, each with a time at which it was known to be committed.
  package func countLost(_ entries: [(index: LogIndex, at: Instant)]) -> Int {
    let winner = views[mostUpToDate].log
    let former = formerLogs.map { (until: $0.until, surviving: $0.log.shared(with: winner)) }
    let surviving = committed.chain.shared(with: winner)
    return entries.count { entry in
      entry.index > (former.first { entry.at < $0.until }?.surviving ?? surviving)
    }
  }
}

// MARK: - Server status

/// Checks what a server reports about itself against its previous report and against the other servers.
extension RaftSafety {
  /// Checks a server's status after a step.
  ///
  /// - Parameters:
  ///   - lastEntry: the fingerprint of the last entry in memory; nil if there is none.
  ///   - fingerprint: the fingerprint of the state machine. It is read only if the server has applied entries.
  package mutating func compare(_ now: ServerStatus, lastEntry: UInt64?, fingerprint: UInt64, _ step: Step) {
    let before = views[step.process].serverStatus
    views[step.process].serverStatus = now
    compareIndices(before, now, step)
    compareLog(now, lastEntry: lastEntry, step)
    if now.role == .leader, before.role != .leader || before.term != now.term { checkNewLeader(now, step) }
    if now.commit > before.commit { checkCommit(now, step) }
    if now.applied > before.applied { checkStore(fingerprint, now, step) }
    applied.note(committed: committed.count, applied: now.applied, by: step.process, at: step.at)
  }

  private mutating func compareIndices(
    _ before: ServerStatus, _ now: ServerStatus, _ step: Step
  ) {
    if now.term < before.term {
      record(
        RaftInvariant.termMonotonicity, step,
        "\(step.name) went back from term \(before.term) to term \(now.term).")
    }
    if now.commit < before.commit {
      record(
        RaftInvariant.commitMonotonicity, step,
        "\(step.name)'s commit index decreased from \(before.commit) to \(now.commit).")
    }
    if now.applied < before.applied {
      record(
        RaftInvariant.commitMonotonicity, step,
        "\(step.name)'s applied index decreased from \(before.applied) to \(now.applied).")
    }
    if now.applied > now.commit || now.commit > now.lastIndex {
      record(
        RaftInvariant.commitMonotonicity, step,
        """
        \(step.name) has applied index \(now.applied), commit index \(now.commit) and last log index \
        \(now.lastIndex); expected applied ≤ commit ≤ last.
        """)
    }
  }

  private mutating func compareLog(
    _ now: ServerStatus, lastEntry: UInt64?, _ step: Step
  ) {
    let written = views[step.process].log.count
    var endsAlike = true
    if let lastEntry { endsAlike = views[step.process].log.endsIn(fingerprint: lastEntry) }
    guard !views[step.process].storedLogIsWrong,
      now.lastIndex != written || !endsAlike
    else { return }
    views[step.process].storedLogIsWrong = true
    record(
      RaftInvariant.storedLog, step,
      """
      \(step.name)'s log in memory (up to entry \(now.lastIndex)) differs from the log that it has written (up to \
      entry \(written)).
      """)
  }

  private mutating func checkNewLeader(_ now: ServerStatus, _ step: Step) {
    let claim = Leaderships.Leadership(
      term: now.term, process: step.process, incarnation: views[step.process].incarnation)
    if let earlier = leaderships.recordLeader(claim) {
      record(
        RaftInvariant.electionSafety, step,
        """
        \(step.name) became leader of term \(now.term), which \(Self.name(earlier.process)) (incarnation \
        \(earlier.incarnation)) had already led.
        """)
    }
    checkElection(now.term, step)
    if let missing = committed.missing(from: views[step.process].log, before: now.term) {
      record(
        RaftInvariant.leaderCompleteness, step,
        """
        \(step.name) became leader of term \(now.term) without entry \(missing), which had been committed in an \
        earlier term.
        """)
    }
  }

  private mutating func checkCommit(_ now: ServerStatus, _ step: Step) {
    let index = min(now.commit, views[step.process].log.count)
    countMemberships(from: committed.count, upTo: index, step)
    let shared = min(index, committed.count)
    if !views[step.process].log.contains(hash: committed.hash(at: shared), at: shared) {
      let different = views[step.process].log.firstDifference(from: committed.chain, upTo: shared)
      record(
        RaftInvariant.stateMachineSafety, step,
        """
        \(step.name) committed its log up to entry \(index), but its entry \(different) differs from the one that \
        was committed before.
        """)
      // If a majority has lost committed entries, the group continues without them.
      guard now.role == .leader, formerLogs.count < Violation.maxRecorded else { return }
      formerLogs.append((until: step.at, log: committed.chain))
      committed.truncate(keeping: different - 1)
      applied.truncate(keeping: different - 1)
    }
    while committed.count < index {
      committed.append(views[step.process].log.hash(at: committed.count + 1), in: now.term)
    }
    guard now.role == .leader, index > committed.checked else { return }
    committed.checked = index
    let entryTerm = views[step.process].log.term(at: index)
    if entryTerm != now.term {
      record(
        RaftInvariant.commitsOwnTerm, step,
        """
        \(step.name) committed entry \(index) of term \(entryTerm) as leader of term \(now.term); a leader must \
        count replicas only for entries of its own term.
        """)
    }
    guard !isDurableOnQuorum(index, on: step.process) else { return }
    let location = whereDurable(index, on: step.process)
    record(
      RaftInvariant.committedIsDurable, step,
      """
      \(step.name) committed entry \(index) in term \(now.term) while it was durable \
      \(location).
      """)
  }

  private mutating func checkStore(_ fingerprint: UInt64, _ now: ServerStatus, _ step: Step) {
    guard now.applied <= committed.count else { return }
    guard !committed.agrees(fingerprint: fingerprint, at: now.applied) else { return }
    record(
      RaftInvariant.stateMachineSafety, step,
      """
      \(step.name)'s store after entry \(now.applied) differs from another server's store after that entry.
      """)
  }
}

// MARK: - Membership

/// A configuration entry observed in a server's log.
struct SeenConfiguration: Sendable {
  let index: LogIndex
  /// The hash of the log up to and including this configuration entry.
  let hash: UInt64
  let configuration: Configuration
}

/// Tracks which servers are voters, according to the logs: a configuration applies as soon as it is in a server's log
/// (section 6).
extension RaftSafety {
  /// The latest configuration in a server's log.
  package func configuration(of process: Int) -> Configuration {
    lastSeen(in: views[process].log)?.configuration ?? initial
  }

  /// Returns the configuration that is active at `index` in the committed log.
  package func committedConfiguration(at index: LogIndex) -> Configuration {
    lastSeen(in: committed.chain, upTo: index)?.configuration ?? initial
  }

  private func lastSeen(in log: borrowing LogChain, upTo last: LogIndex = .max) -> SeenConfiguration? {
    let end = min(last, log.count)
    var found = Int?.none
    var highest = LogIndex(0)
    // Search backward: later configurations usually have higher indices, so few hashes are compared.
    for slot in configurations.indices.reversed() {
      let index = configurations[slot].index
      guard index > 0, index >= highest, index <= end, log.hash(at: index) == configurations[slot].hash else {
        continue
      }
      found = slot
      highest = index
    }
    return found.map { configurations[$0] }
  }

  /// Whether `predicate` is true for a quorum of the voters in the configuration of `process`. A joint
  /// configuration requires quorums of both the old and the new voters. A quorum in the configuration from
  /// before this step is also accepted, because the server may have based its decision on that one.
  ///
  /// - Parameter predicate: the condition to test. It must not capture the checker, or the checker would be copied
  ///   for each committed entry.
  func isQuorum(of process: Int, for purpose: QuorumPurpose, _ predicate: (ServerView) -> Bool) -> Bool {
    if quorums != nil { return isCustomQuorum(of: process, for: purpose, predicate) }
    if configurations.isEmpty { return Self.agrees(initial, views, predicate) }
    return Self.agrees(configuration(of: process), views, predicate)
      || views[process].former.map { Self.agrees($0, views, predicate) } ?? false
  }

  @inline(never)
  private func isCustomQuorum(of process: Int, for purpose: QuorumPurpose, _ predicate: (ServerView) -> Bool)
    -> Bool
  {
    guard let system = quorums?.value else { preconditionFailure("the group has no quorum system") }
    for case let configuration? in [configuration(of: process), views[process].former]
    where system.isMet(in: configuration, for: purpose, { $0.index < views.count && predicate(views[$0.index]) }) {
      return true
    }
    return false
  }

  private static func agrees(
    _ configuration: Configuration, _ views: ContiguousArray<ServerView>, _ predicate: (ServerView) -> Bool
  ) -> Bool {
    func isMajority(_ voters: [NodeID]) -> Bool {
      var count = 0
      for voter in voters where voter.index < views.count && predicate(views[voter.index]) { count += 1 }
      return count >= Quorum.majority(of: voters.count)
    }
    return isMajority(configuration.voters) && (!configuration.isJoint || isMajority(configuration.outgoing))
  }

  /// Describes the quorum that `process` needs, for example `2 of 3` or `2 of n1, n2, n3 and 2 of n2, n3, n4`.
  func needed(by process: Int) -> String {
    if let system = quorums?.value { return "defined by '\(type(of: system).name)'" }
    func describe(_ voters: [NodeID]) -> String {
      let names = voters.map { Self.name($0.index) }.joined(separator: ", ")
      return "\(Quorum.majority(of: voters.count)) of \(voters.count == servers ? "\(servers)" : names)"
    }
    let configuration = configuration(of: process)
    return configuration.isJoint
      ? "\(describe(configuration.outgoing)) and \(describe(configuration.voters))" : describe(configuration.voters)
  }

  /// Checks a configuration before it is appended to the server's log.
  package mutating func checkConfiguration(_ entry: Entry, _ serverStatus: ServerStatus, _ step: Step) {
    guard let configuration = entry.configuration else { return }
    if views[step.process].former == nil { views[step.process].former = self.configuration(of: step.process) }
    if serverStatus.role == .leader, entry.term == serverStatus.term {
      checkChange(serverStatus, step)
      checkTransition(to: configuration, step)
    }
  }

  /// Records a configuration that is now the last entry of a server's log.
  mutating func recordConfiguration(_ entry: Entry, of process: Int) {
    guard let configuration = entry.configuration else { return }
    let index = views[process].log.count
    let hash = views[process].log.hash(at: index)
    guard !configurations.contains(where: { $0.index == index && $0.hash == hash }) else { return }
    hasNewConfiguration = true
    configurations.append(SeenConfiguration(index: index, hash: hash, configuration: configuration))
  }

  /// Checks that voters change in two steps: to a joint configuration of the old and the new voters, and then to the
  /// new voters alone.
  private mutating func checkTransition(to next: Configuration, _ step: Step) {
    let before = configuration(of: step.process)
    let isLegal =
      before.isJoint
      ? !next.isJoint && next.voters == before.voters
      : next.isJoint
        ? next.outgoing == before.voters && (before.next.isEmpty || next.voters == before.next)
        : next.voters == before.voters
    guard !isLegal else { return }
    func describe(_ configuration: Configuration) -> String {
      func names(_ nodes: [NodeID]) -> String { nodes.map { Self.name($0.index) }.joined(separator: ", ") }
      return configuration.isJoint
        ? "\(names(configuration.outgoing)) and \(names(configuration.voters))" : names(configuration.voters)
    }
    record(
      RaftInvariant.changesAreJoint, step,
      """
      \(step.name) changed the voters from \(describe(before)) to \(describe(next)); it must first use a joint \
      configuration, then the new voters alone.
      """)
  }

  /// Checks that a leader appends a configuration only after committing both the previous configuration and an
  /// entry from its own term.
  private mutating func checkChange(_ serverStatus: ServerStatus, _ step: Step) {
    let log = views[step.process].log
    let commit = min(serverStatus.commit, log.count)
    let open = lastSeen(in: log).map(\.index) ?? 0
    guard open > commit || log.term(at: commit) != serverStatus.term else { return }
    record(
      RaftInvariant.changesWait, step,
      """
      \(step.name) appended a configuration as leader of term \(serverStatus.term) before \
      \(open > commit ? "the previous one at entry \(open)" : "an entry of that term") was committed; its commit index \
      was \(serverStatus.commit).
      """)
  }

  /// Checks that the leader has the votes of an election quorum.
  mutating func checkElection(_ term: Term, _ step: Step) {
    let vote = VoteLedger.Vote(term: term, candidate: NodeID(UInt32(step.process)))
    // A single voter does not send its own vote to other servers, so the checker cannot see it.
    let configuration = configuration(of: step.process)
    let isAlone = configuration.voters == [vote.candidate] && !configuration.isJoint
    guard !isAlone, !isQuorum(of: step.process, for: .election, { $0.votes.hasCast(vote) }) else { return }
    let voters = views.indices.filter { views[$0].votes.hasCast(vote) }
    let needed = needed(by: step.process)
    record(
      RaftInvariant.electedByMajority, step,
      """
      \(step.name) became leader of term \(term) with only the votes of \
      \(voters.map(Self.name).joined(separator: ", ")); a quorum is \(needed).
      """)
  }

  /// Whether a membership change is in progress: the committed configuration is joint, or waits for learners to catch
  /// up.
  package var isMembershipChanging: Bool { !committedConfiguration(at: committed.count).isSettled }

  mutating func countMemberships(from before: LogIndex, upTo index: LogIndex, _ step: Step) {
    guard !configurations.isEmpty, index > before else { return }
    let log = views[step.process].log
    for seen in configurations
    where seen.index > before && seen.index <= index && log.hash(at: seen.index) == seen.hash {
      hasNewConfiguration = true
      committedConfigurations.append(seen.configuration)
      if seen.configuration.isSettled { membershipChanges += 1 }
    }
  }
}
