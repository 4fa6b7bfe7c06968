import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime

/// The membership as the checker knows it. Every node queries its own server, so partitions and a dead manager do
/// not affect it. A manager never sees it.
package final class TrueMembership {
  /// A server's exit, which is a failure unless the server turns out to have been removed.
  private struct PendingExit {
    let member: MembershipReading.Member
    let failure: ProcessFailure
    let at: Instant
  }

  /// The number of query intervals within which a change is expected to be visible.
  private static let patience: Int64 = 6

  package let source: MembershipSource
  package private(set) var known = KnownMembership()
  /// The simulation time, which the checker sets. The clocks of the hosts may be wrong.
  package private(set) var now = Instant.zero
  /// Whether a reading has arrived since the checker last looked.
  package var hasNewReading = false
  /// The nodes whose server did not respond to its last status request.
  package private(set) var unresponsive: Set<Int> = []
  private var exits: [PendingExit] = []
  private var lastSuccess: Instant?
  private var lastFailure = "the run ended before the first response"
  private var hasSeenLeader = false

  package init(_ source: MembershipSource) { self.source = source }

  /// Whether it is known if the node is a member.
  package func covers(_ node: Int) -> Bool { lastSuccess != nil && source.candidates.contains(node) }

  /// Whether the node is a spare, a learner or a former member, and therefore need not serve clients.
  package func isExcused(_ node: Int) -> Bool { covers(node) && known[node]?.isVoter != true }

  package func take(_ reading: MembershipReading, from node: Int) {
    known.take(reading, from: node)
    hasNewReading = true
    if reading.logIndex == nil { unresponsive.insert(node) } else { unresponsive.remove(node) }
    if reading.members != nil { lastSuccess = now }
    if reading.claimsLeadership { hasSeenLeader = true }
    lastFailure = reading.failure ?? lastFailure
    exits.removeAll { known[$0.member.node]?.id != $0.member.id }
  }

  /// Records that a server has exited. It may have learned of its removal before the next query.
  package func observeExit(of node: Int, _ failure: ProcessFailure) {
    if let member = known[node] { exits.append(PendingExit(member: member, failure: failure, at: now)) }
  }

  package func advance(to time: Instant) { now = time }

  /// Returns an exit that no removal has explained in time.
  package func takeUnexplainedExit(isAtEnd: Bool) -> (node: Int, failure: ProcessFailure)? {
    guard let exit = exits.first, isAtEnd || now - exit.at > MembershipSettings.interval * Self.patience else {
      return nil
    }
    exits.removeFirst()
    return (exit.member.node, exit.failure)
  }

  package var inconclusiveReason: String? {
    guard let lastSuccess else { return "the membership could never be read: \(lastFailure)" }
    guard hasSeenLeader else {
      return "no server named itself in the value '\(source.settings.leader)'"
    }
    guard now - lastSuccess > MembershipSettings.interval * Self.patience else { return nil }
    return "the membership could not be read after \(HumanFormat.moment(lastSuccess.nanoseconds)): \(lastFailure)"
  }
}

/// Reports the readings of a node's own server to the `TrueMembership`.
package final class MembershipProbe: HostTask {
  private let membership: TrueMembership
  private var query: ValueQuery?
  package private(set) var deadline = Instant.zero

  package init(_ membership: TrueMembership) { self.membership = membership }

  package func advance(on host: HostContext) throws -> Bool {
    try poll(on: host)
    guard deadline <= host.clock || deadline == .never else { return true }
    deadline = host.lifecycle.isReady ? host.clock + MembershipSettings.interval : .never
    if host.lifecycle.isReady { query = ValueQuery(membership.source.values, of: host.index, until: deadline) }
    try poll(on: host)
    return true
  }

  private func poll(on host: HostContext) throws {
    guard let reading = try query?.poll(on: host) else { return }
    query = nil
    membership.take(
      MembershipReading(reading, of: host.index, membership.source.settings, host.cluster), from: host.index)
  }

  package func end(on host: HostContext) {
    query.take()?.close(on: host)
    membership.take(MembershipReading(), from: host.index)
  }
}
