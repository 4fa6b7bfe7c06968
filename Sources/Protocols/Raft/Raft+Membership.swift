import FaultlinePrimitives

/// Membership changes by joint consensus (section 6; dissertation, chapter 4).
extension Raft {
  /// The active configuration: the last one in the log, whether or not it is committed.
  public var configuration: Configuration { configurations.latest }

  /// Whether this server may start an election. It must be a current or future voter in the last committed
  /// configuration or in any later one. Checking only the latest configuration is not enough, because that entry
  /// may still be truncated and other servers may have a newer one. Even a server that is being removed may have
  /// the longest log, and so be needed as leader (dissertation, 4.2.2).
  var mayCampaign: Bool { configurations.isVoter(id, sinceCommit: commit) }

  /// Returns the configuration to store in a snapshot that ends at `index`, or nil if the group's initial
  /// configuration still applies there.
  ///
  /// - Precondition: `index` is at least the last index of the latest snapshot.
  public func configuration(at index: LogIndex) -> Configuration? { configurations.configuration(at: index) }

  /// Whether the active configuration is committed and no change is in progress.
  public var isMembershipSettled: Bool { configuration.isSettled && configurations.latestIndex <= commit }

  /// Starts a membership change, which this leader or a later one completes automatically. The caller must then
  /// call `replicate`.
  ///
  /// - Returns: the index of the change's first entry; nil if the membership is already as requested.
  /// - Throws: `MembershipRefusal` if the change cannot start. The state is unchanged in that case.
  @discardableResult
  public mutating func change(
    _ change: MembershipChange, _ actions: inout Outbox<Action>
  ) throws(MembershipRefusal) -> LogIndex? {
    guard role == .leader else { throw .notLeader }
    guard let first = try configuration.beginning(change) else {
      guard isMembershipSettled else { throw .underWay }
      return nil
    }
    guard configurations.latestIndex <= commit else { throw .underWay }
    guard hasCommittedInTerm else { throw .tooEarly }
    append(first, &actions)
    return log.lastIndex
  }

  /// Advances a membership change: to the joint configuration once the learners have caught up, and to the final
  /// configuration once the joint one is committed. A leader that was removed then steps down (dissertation,
  /// 4.2.2).
  mutating func continueMembershipChange(_ now: Instant, _ actions: inout Outbox<Action>) {
    guard isChanging, role == .leader, configurations.latestIndex <= commit, hasCommittedInTerm else { return }
    if configuration.isJoint {
      append(configuration.completed, &actions)
    } else if !configuration.next.isEmpty {
      if configuration.joining.allSatisfy({ hasCaughtUp($0, now) }) { append(configuration.joint, &actions) }
    } else {
      stepDownAfterRemoval(now, &actions)
    }
  }

  private func hasCaughtUp(_ learner: NodeID, _ now: Instant) -> Bool {
    // The leader may be one of the joining servers. It has the whole log, and sends itself no messages.
    if learner == id { return true }
    guard let memberIndex = position(of: learner) else { return false }
    return progress[memberIndex].mode == .replicate && progress[memberIndex].quorumMatch >= lastRoundEnd
      && isResponsive(memberIndex, now)
  }

  /// Whether a member responded recently and has not lost acknowledged data.
  func isResponsive(_ memberIndex: Int, _ now: Instant) -> Bool {
    progress[memberIndex].lost == .nothing && now - progress[memberIndex].heardAt < rules.timing.minElectionTimeout
  }

  private mutating func append(_ configuration: Configuration, _ actions: inout Outbox<Action>) {
    appendToOwnLog(Entry(term: term, configuration: configuration), &actions)
    configurations.append(configuration, at: log.lastIndex)
    activate(configuration)
    mustReplicate = true
  }

  mutating func recoverConfiguration() {
    if let snapshot { configurations.reset(to: snapshot.lastIndex, snapshot.configuration) }
    var index = max(log.base, snapshot?.lastIndex ?? 0)
    while index < log.lastIndex {
      index += 1
      if let configuration = log[index].configuration { configurations.append(configuration, at: index) }
    }
    activate(configuration)
  }
}
