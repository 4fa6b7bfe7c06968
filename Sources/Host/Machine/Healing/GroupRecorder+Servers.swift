import FaultlineIncidents
import FaultlinePrimitives

extension GroupRecorder {
  /// Records the true membership, and what the host's control loop did in its last step.
  mutating func observe(_ host: ClusterHost, at now: Instant) {
    guard let membership = host.lifecycle.membership else { return }
    let node = NodeID(UInt32(host.index))
    for output in host.events.healing { observe(output, of: node, at: now) }
    observe(policyFailure: host.events.policyFailure, of: node, at: now)
    guard membership.covers(host.index) else { return }
    observe(membership.unresponsive.contains(host.index) ? .stopped : .intact, of: node, at: now)
    guard exchange(&membership.hasNewReading, with: false) else { return }
    let members = membership.known.members.map { (id: NodeID(UInt32($0.node)), isVoter: $0.isVoter) }
    observe(
      voters: members.filter(\.isVoter).map(\.id), learners: members.filter { !$0.isVoter }.map(\.id), at: now)
    observe(leader: membership.known.leader.map { NodeID(UInt32($0)) }, at: now)
  }
}
