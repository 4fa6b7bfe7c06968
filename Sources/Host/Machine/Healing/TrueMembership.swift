import FaultlinePrimitives
import FaultlineProcesses

/// The membership as the checker knows it. Every node queries its own server, so partitions and a dead manager do
/// not affect it. A manager never sees it.
final class TrueMembership {
  /// A server's exit, which is a failure unless the server turns out to have been removed.
  private struct PendingExit {
    let member: MembershipReading.Member
    let failure: ProcessFailure
    let at: Instant
  }

  /// The number of query intervals within which a change is expected to be visible.
  private static let patience: Int64 = 6

  let settings: MembershipSettings
  /// The nodes that are members or can become members.
  let candidates: [Int]
  private(set) var known = KnownMembership()
  /// The simulation time, which the checker sets. The clocks of the hosts may be wrong.
  private(set) var now = Instant.zero
  /// Whether a reading has arrived since the checker last looked.
  var hasNewReading = false
  /// The nodes whose server did not respond to its last status request.
  private(set) var unresponsive: Set<Int> = []
  private var exits: [PendingExit] = []
  private var lastSuccess: Instant?
  private var lastFailure = "the run ended before the first response"
  private var hasSeenLeader = false

  init(_ settings: MembershipSettings, candidates: [Int]) {
    self.settings = settings
    self.candidates = candidates
  }

  /// Whether it is known if the node is a member.
  func covers(_ node: Int) -> Bool { lastSuccess != nil && candidates.contains(node) }

  /// Whether the node is a spare, a learner or a former member, and therefore need not serve clients.
  func isExcused(_ node: Int) -> Bool { covers(node) && known[node]?.isVoter != true }

  func take(_ reading: MembershipReading, from node: Int) {
    known.take(reading, from: node)
    hasNewReading = true
    if reading.logIndex == nil { unresponsive.insert(node) } else { unresponsive.remove(node) }
    if reading.members != nil { lastSuccess = now }
    if reading.claimsLeadership { hasSeenLeader = true }
    lastFailure = reading.failure ?? lastFailure
    exits.removeAll { known[$0.member.node]?.id != $0.member.id }
  }

  /// Records that a server has exited. It may have learned of its removal before the next query.
  func observeExit(of node: Int, _ failure: ProcessFailure) {
    if let member = known[node] { exits.append(PendingExit(member: member, failure: failure, at: now)) }
  }

  func advance(to time: Instant) { now = time }

  /// Returns an exit that no removal has explained in time.
  func takeUnexplainedExit(isAtEnd: Bool) -> (node: Int, failure: ProcessFailure)? {
    guard let exit = exits.first, isAtEnd || now - exit.at > MembershipSettings.interval * Self.patience else {
      return nil
    }
    exits.removeFirst()
    return (exit.member.node, exit.failure)
  }

  var inconclusiveReason: String? {
    guard let lastSuccess else { return "the membership could never be read: \(lastFailure)" }
    guard hasSeenLeader else {
      return "no server named itself in the field '\(settings.leaderField)' of its status"
    }
    guard now - lastSuccess > MembershipSettings.interval * Self.patience else { return nil }
    return "the membership could not be read after \(HumanFormat.moment(lastSuccess.nanoseconds)): \(lastFailure)"
  }
}

/// Reports the readings of a node's own server to the `TrueMembership`.
final class MembershipProbe: HostTask {
  private let membership: TrueMembership
  private var query: MembershipQuery?
  private(set) var deadline = Instant.zero

  init(_ membership: TrueMembership) { self.membership = membership }

  func advance(on host: MachineHost) -> Bool {
    if let reading = query?.poll(on: host) {
      membership.take(reading, from: host.index)
      query = nil
    }
    guard deadline <= host.clock || deadline == .never else { return true }
    deadline = host.lifecycle.isReady ? host.clock + MembershipSettings.interval : .never
    if host.lifecycle.isReady {
      query = MembershipQuery(membership.settings, of: host.index, until: deadline, on: host)
    }
    return true
  }

  func end(on host: MachineHost) {
    query.take()?.close(on: host)
    membership.take(MembershipReading(), from: host.index)
  }
}
