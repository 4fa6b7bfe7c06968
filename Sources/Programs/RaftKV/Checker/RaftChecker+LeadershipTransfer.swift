import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking

/// Checks leadership transfers (dissertation, 3.10).
extension RaftChecker {
  /// Checks a TimeoutNow that the server sends. Call this before examining later effects of the step, because they may
  /// append to the log.
  mutating func checkSuccessor(_ successor: Int, _ serverStatus: ServerStatus, _ step: Step) {
    // A removed leader picks the server with the longest matching log, even if that log is incomplete.
    guard serverStatus.role == .leader, successor < conversations[step.process].followers.count else { return }
    let count = safety.views[step.process].log.count
    let acknowledged = conversations[step.process].followers[successor].acknowledged
    guard acknowledged < count else { return }
    safety.record(
      RaftInvariant.successorIsUpToDate, step,
      """
      \(step.name) asked \(Self.name(successor)) to take over as leader, although \(Self.name(successor)) had \
      acknowledged only \(acknowledged) of \(count) entries.
      """)
  }

  /// Checks a TimeoutNow that the server receives. Call this before comparing the server's new status with the
  /// previous one.
  mutating func checkSuccession(_ request: TimeoutNow, _ serverStatus: ServerStatus, _ step: Step) {
    let before = safety.views[step.process].serverStatus
    // The server obeys only its current leader. It cannot campaign if it is not a voter or has lost entries.
    guard before.role == .follower, before.term == request.term,
      conversations[step.process].heardIn == request.term,
      !before.isImpaired, safety.configuration(of: step.process).isVoter(NodeID(UInt32(step.process)))
    else { return }
    guard serverStatus.term == request.term else {
      conversations[step.process].succeedsIn = serverStatus.term
      return
    }
    safety.record(
      RaftInvariant.successorCampaigns, step,
      """
      \(step.name) did not campaign when the leader of term \(request.term) transferred leadership to it; it must \
      campaign immediately.
      """)
  }
}
