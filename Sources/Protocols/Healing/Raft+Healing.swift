import FaultlineControlLoop
import FaultlinePrimitives
import FaultlineRaft

/// Translates between a Raft server and a `ClusterHealer`.
extension Raft {
  /// Whether this server is the leader and knows all earlier decisions.
  package var decides: Bool { role == .leader && commit > 0 && log.term(at: commit) == term }

  /// Returns this server's view of its group.
  ///
  /// - Parameters:
  ///   - nodes: the number of nodes. A configuration that was corrupted in transit may name others.
  ///   - observe: returns what the program knows about a node. The leader adds the replication state.
  package func view(
    nodes: Int, spares: [NodeID], observe: (NodeID, ClusterView.Role) -> ClusterView.Member
  ) -> ClusterView {
    var observed: [ClusterView.Member] = []
    for (position, node) in members.enumerated() where node.index < nodes {
      var member = observe(node, configuration.isVoter(node) ? .voter : .learner)
      if role == .leader {
        member.logIndex = node == id ? log.lastIndex : progress[position].match
        member.isCatchingUp = progress[position].mode == .snapshot && member.isReachable
        if member.isReachable {
          member[.dataLoss] = max(member[.dataLoss], Double(progress[position].lost.rawValue))
        }
      }
      observed.append(member)
    }
    observed += spares.filter { !members.contains($0) }.map { observe($0, .spare) }
    var view = ClusterView(members: observed, leader: leader)
    view.commit = commit
    view.hasUncommittedEntries = log.lastIndex > commit
    // A change that waits for a learner can still be abandoned.
    view.isChanging = !isMembershipSettled && configuration.next.isEmpty
    return view
  }

  /// Returns the membership change that carries out a step; nil if the step needs none.
  package func change(for step: HealingStep) -> MembershipChange? {
    let change: MembershipChange
    switch step {
    case .addLearner(let node): change = .become(learning: [node])
    case .promote(let node, let leaving):
      guard !configuration.next.contains(node) else { return nil }
      change = .become(adding: [node], removing: leaving.map { [$0] } ?? [])
    case .remove(let node): change = .become(removing: [node])
    case .transferLeadership, .run: return nil
    }
    return configuration.next.isEmpty ? change : .abandon
  }
}
