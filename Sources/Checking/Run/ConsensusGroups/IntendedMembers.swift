import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// Follows the members that a group should have. They change with each legitimate replacement, but not if the group
/// shrinks or promotes a dead node: such a mistake must not excuse the outage that it causes.
struct IntendedMembers {
  /// A loop must notice a dead node within this time, or within this number of cycles if that takes longer.
  private static let minNoticeTime = Nanoseconds.seconds(5), cyclesToNotice: Int64 = 5

  private let clients: ClientMeasures
  private let record: GroupRecord?
  let plan: GroupPlan
  private let impairments: [Impairment]
  private let noticeTime: Nanoseconds
  private var commits, proposals: ArraySlice<GroupRecord.Membership>
  private var intended: [NodeID]
  private var outgoing: [NodeID] = []
  /// The voters of configurations that are in some log, but not committed.
  private var proposed: [[NodeID]] = []
  /// The voters that have been dead since long before their promotion.
  private var promotedDead: [NodeID] = []

  /// Whether the scenario requested the latest change of the voters.
  private var isScripted = false
  private(set) var voters: [NodeID]
  private(set) var size: Int
  private(set) var leader: NodeID?
  /// The sets of which a majority is needed.
  private(set) var electorates: [[NodeID]] = []
  var knowsLeader: Bool { record?.leaders.isEmpty == false }

  init(_ clients: ClientMeasures, _ plan: GroupPlan, _ record: GroupRecord?, _ impairments: [Impairment]) {
    self.clients = clients
    self.record = record
    self.plan = plan
    self.impairments = impairments
    noticeTime = max(Self.minNoticeTime, (plan.loop?.interval ?? .zero) * Self.cyclesToNotice)
    commits = record?.memberships.dropFirst() ?? []
    proposals = record?.proposals[...] ?? []
    intended = plan.members
    voters = plan.members
    size = plan.members.count
  }

  /// Divides the run into periods of constant state.
  mutating func states() -> [GroupState] {
    let recorded = (commits + proposals).map(\.atNS) + (record?.leaders.map(\.atNS) ?? [])
    let bounds = impairments.flatMap { [$0.times.lowerBound, $0.times.upperBound] }
    let end = clients.end
    let starts = Set([.zero] + bounds + recorded.map(Instant.init(nanoseconds:))).filter { $0 < end }.sorted()
    var waiting = impairments[...]
    var active: [Impairment] = []
    var states: [GroupState] = []
    for (start, next) in zip(starts, starts.dropFirst() + [end]) {
      let begun = waiting.prefix { $0.times.lowerBound <= start }
      waiting.removeFirst(begun.count)
      let changes = (active.filter { $0.times.upperBound <= start } + begun).filter { change in
        // Nothing changes for a host that stays failed or in a crash loop, even if its process keeps exiting.
        let staysLost = active.contains {
          $0.target == change.target && [.failed, .crashLooping].contains($0.kind) && $0.times.upperBound > start
        }
        return [.failed, .degraded].contains(change.kind) && !staysLost
      }
      active = (active + begun).filter { $0.times.upperBound > start }
      let health = ClusterHealth(active)
      advance(to: start, health)
      states.append(GroupState(start..<next, health, changes: changes, self))
    }
    return states
  }

  private mutating func advance(to now: Instant, _ health: ClusterHealth) {
    guard let record else {
      // Operator actions may or may not have changed the members, so both possibilities need a majority.
      let absent = clients.recording.faultTimeline.phases.last { $0.from <= now }?.absent ?? []
      electorates = [intended, Set(intended + plan.spares).subtracting(absent).sorted()]
      return
    }
    let elected = record.leaders.last { $0.atNS <= now.nanoseconds }?.node
    leader = elected.flatMap { clients.scenario.nodes(named: [$0]).first }
    while let commit = commits.first, commit.atNS <= now.nanoseconds {
      commits.removeFirst()
      voters = admit(commit, at: now)
      outgoing = clients.scenario.nodes(named: commit.outgoing)
      proposed = []
      // A loop maintains its configured size, and treats additional voters as a surplus.
      if isScripted { size = plan.loop == nil ? voters.count : min(voters.count, plan.members.count) }
    }
    while let proposal = proposals.first, proposal.atNS <= now.nanoseconds {
      proposals.removeFirst()
      let next = admit(proposal, at: now)
      proposed.append(next)
    }
    promotedDead = promotedDead.filter { health.isLost($0, to: intended) }
    let others = (proposed + [outgoing]).filter { !$0.isEmpty }
    electorates = isScripted ? [voters] + others : ([voters] + others).map(corrected)
    intended = electorates[0]
  }

  /// Returns the voters of a configuration, and notes the new ones that are dead.
  private mutating func admit(_ membership: GroupRecord.Membership, at now: Instant) -> [NodeID] {
    let next = clients.scenario.nodes(named: membership.voters)
    let changed = Set(next).symmetricDifference(voters)
    if !changed.isEmpty { isScripted = isScripted(changed, at: now) }
    let lasting = ClusterHealth(
      impairments.filter { $0.times.contains(now) && now - $0.times.lowerBound > noticeTime })
    let known = voters + proposed.joined()
    promotedDead += next.filter { !known.contains($0) && lasting.isLost($0, to: known) }
    return next
  }

  /// Omits the dead nodes that were promoted, and keeps the members that were removed without a replacement.
  private func corrected(_ voters: [NodeID]) -> [NodeID] {
    let legitimate = voters.filter { !promotedDead.contains($0) }
    guard legitimate.count < size else { return legitimate }
    return legitimate + intended.filter { !legitimate.contains($0) }.prefix(size - legitimate.count)
  }

  /// Returns whether the scenario may have requested that these nodes join or leave at this time.
  private func isScripted(_ changed: Set<NodeID>, at now: Instant) -> Bool {
    let begun = clients.faults.filter { $0.from <= now }
    // A Raft group may complete a requested change at any later time.
    let named = begun.filter { $0.action?.kind == "membership" }.flatMap(\.hosts)
    guard !changed.isSubset(of: named) else { return true }
    let commands = begun.filter { $0.action?.runsCommands == true && now <= ($0.until ?? now) + noticeTime }
    guard let first = commands.map(\.from).min() else { return false }
    return !changed.contains { voters.contains($0) && mayBeEvicted($0, before: first, at: now) }
  }

  /// Returns whether a loop or a manager had a reason to remove a voter. A command that happens to run at the same time
  /// must not excuse that removal.
  private func mayBeEvicted(_ voter: NodeID, before command: Instant, at now: Instant) -> Bool {
    let name = clients.recording.processes[voter.index]
    if record?.incidents.contains(where: { $0.subject == name && $0.atNS <= now.nanoseconds }) == true {
      return true
    }
    let hasManager =
      plan.loop != nil || clients.scenario.cluster.nodes.count > Set(plan.members + plan.spares).count
    let earlier = impairments.filter { $0.times.lowerBound < command && $0.times.contains(now) }
    return hasManager && ClusterHealth(earlier).isLost(voter, to: voters)
  }
}
