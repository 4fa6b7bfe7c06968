import FaultlinePrimitives
import FaultlineRaft

/// Leadership transfer (dissertation, 3.10).
extension RaftChecker {
  /// Checks a TimeoutNow that the server sends. Call this before examining later effects of the step, because they may
  /// append to the log.
  mutating func checkSuccessor(_ successor: Int, _ serverStatus: RaftKV.ServerStatus, _ step: Step) {
    // A leader that leaves the group asks the server that has the most of its log, even if entries are missing there.
    guard serverStatus.role == .leader, successor < views[step.process].followers.count else { return }
    let count = views[step.process].log.count
    let acknowledged = views[step.process].followers[successor].acknowledged
    guard acknowledged < count else { return }
    record(
      RaftInvariant.successorIsUpToDate, step,
      """
      \(step.name) asked \(Self.name(successor)) to take over as leader, although \(Self.name(successor)) had \
      acknowledged only \(acknowledged) of \(count) entries.
      """)
  }

  /// Checks a TimeoutNow that the server receives. Call this before comparing the server's new standing with the
  /// previous one.
  mutating func checkSuccession(_ request: TimeoutNow, _ serverStatus: RaftKV.ServerStatus, _ step: Step) {
    let before = views[step.process].serverStatus
    // The server obeys only the leader that it follows. It cannot campaign if it is no voter or has lost entries.
    guard before.role == .follower, before.term == request.term, views[step.process].heardIn == request.term,
      !before.isImpaired, configuration(of: step.process).isVoter(NodeID(UInt32(step.process)))
    else { return }
    guard serverStatus.term == request.term else {
      views[step.process].succeedsIn = serverStatus.term
      return
    }
    record(
      RaftInvariant.successorCampaigns, step,
      """
      \(step.name) did not campaign when the leader of term \(request.term) transferred leadership to it; it should \
      campaign immediately.
      """)
  }
}
