import FaultlinePrimitives
import FaultlineScenarios

/// The true state of all hosts and links at one time.
struct ClusterHealth {
  private let impairments: [Impairment]
  private var ofHosts: [NodeID: Set<Impairment.Kind>] = [:]
  private var ofLinks: [Impairment] = []
  private(set) var crashLooping: Set<NodeID> = []
  private(set) var lagging: Set<NodeID> = []
  /// Whether an operator runs a command, whose effect is unknown.
  private(set) var isUnderMaintenance = false

  init(_ impairments: [Impairment]) {
    self.impairments = impairments
    for impairment in impairments {
      switch impairment.target {
      case .host(let host) where impairment.kind == .crashLooping: crashLooping.insert(host)
      case .host(let host) where impairment.kind == .lagging: lagging.insert(host)
      case .host(let host): ofHosts[host, default: []].insert(impairment.kind)
      case .links, .pair: ofLinks.append(impairment)
      case .cluster: isUnderMaintenance = true
      }
    }
  }

  /// Returns whether no fault affects the host. Its program may still have stopped by itself.
  func isFaultFree(_ host: NodeID) -> Bool { ofHosts[host]?.isSubset(of: [.stopped]) ?? true }

  /// Returns whether no fault affects the host, or its links to `peers`.
  func reaches(_ peers: [NodeID], from host: NodeID) -> Bool {
    isFaultFree(host) && !ofLinks.contains { $0.affects(host, peers: peers) }
  }

  /// Returns whether the host certainly does not work, or cannot reach any other of `peers`.
  func isLost(_ host: NodeID, to peers: [NodeID]) -> Bool {
    guard ofHosts[host]?.isSubset(of: [.degraded]) ?? true else { return true }
    return peers.contains { $0 != host }
      && peers.allSatisfy { peer in
        peer == host || ofLinks.contains { $0.kind == .failed && $0.separates(host, peer) }
      }
  }

  /// Returns false if a fault certainly keeps two hosts from working together. A host can always reach itself.
  func mayConnect(_ one: NodeID, _ other: NodeID) -> Bool {
    [one, other].allSatisfy { ofHosts[$0]?.contains(.failed) != true }
      && !ofLinks.contains { one != other && $0.kind == .failed && $0.separates(one, other) }
  }

  func isDegraded(among hosts: [NodeID]) -> Bool {
    impairments.contains { each in each.kind == .degraded && hosts.contains { each.affects($0, peers: hosts) } }
  }

  /// Returns fault-free, mutually connected nodes that include a quorum of each electorate; nil if it finds none.
  /// The search is greedy, so it may miss a majority under several overlapping link faults.
  func majority(of electorates: [[NodeID]], in plan: GroupPlan, preferring leader: NodeID?) -> [NodeID]? {
    let nodes = Set(electorates.joined()).sorted().filter(isFaultFree)
    var tried: Set<NodeID> = []
    for seed in nodes.filter({ $0 == leader }) + nodes where !tried.contains(seed) {
      var connected = [seed]
      for node in nodes where node != seed && reaches(connected, from: node) { connected.append(node) }
      let found = Set(connected)
      if electorates.allSatisfy({ plan.isQuorum($0.filter(found.contains), of: $0) }) { return connected.sorted() }
      tried.formUnion(found)
    }
    return nil
  }
}

/// A period in which neither the impairments nor the members or the leader of a group change.
struct GroupState {
  let times: Range<Instant>
  let health: ClusterHealth
  /// The impairments by faults that begin or end with the start of this period.
  let changes: [Impairment]
  /// The actual voters, and how many there should be.
  let voters: [NodeID], size: Int
  /// The intended members. During a membership change, these are both the old and the new ones.
  let members: [NodeID]
  /// The sets of which a majority is needed.
  let electorates: [[NodeID]]
  /// The members that are up and connected, if they are a majority that must serve; otherwise empty.
  private(set) var majority: [NodeID] = []
  /// The nodes that a client must reach: the majority, and any other member that may be leading it.
  private(set) var contacts: [NodeID] = []

  init(_ times: Range<Instant>, _ health: ClusterHealth, changes: [Impairment], _ intended: IntendedMembers) {
    self.times = times
    self.health = health
    self.changes = changes
    voters = intended.voters
    size = intended.size
    electorates = intended.electorates
    members = Set(intended.electorates.joined()).sorted()
    guard !health.isUnderMaintenance,
      let found = health.majority(of: intended.electorates, in: intended.plan, preferring: intended.leader)
    else { return }
    let leaders = intended.knowsLeader ? [intended.leader].compactMap(\.self) : members
    let outsiders = Set(leaders).subtracting(found).sorted().filter { !health.isLost($0, to: found) }
    // A leader that is slow, or depends on a slow follower, can keep its office although every client times out.
    guard outsiders.isEmpty || !health.isDegraded(among: members) else { return }
    majority = found
    contacts = found + outsiders
  }

  /// Returns the members that no fault certainly separates from a quorum.
  func possibleLeaders(_ plan: GroupPlan) -> [NodeID] {
    members.filter { leader in
      electorates.allSatisfy { plan.isQuorum($0.filter { health.mayConnect(leader, $0) }, of: $0) }
    }
  }

  /// The voters that are up and connected.
  var runningVoters: [NodeID] {
    voters.filter { !health.isLost($0, to: voters) && !health.crashLooping.contains($0) }
  }

  /// The running voters that also follow the log.
  var intactVoters: [NodeID] { runningVoters.filter { !health.lagging.contains($0) } }

  /// Returns whether a fault on the members or on `others` begins or ends with the start of this period.
  func beginsWithFaultChange(including others: [NodeID]) -> Bool {
    changes.contains { change in (members + others).contains { change.affects($0, peers: members) } }
  }
}

extension [GroupState] {
  /// Returns the longest runs of consecutive states that satisfy a condition.
  func stretches(where holds: (GroupState) -> Bool, restartingAt restarts: (GroupState) -> Bool = { _ in false })
    -> [ArraySlice<GroupState>]
  {
    var found: [ArraySlice<GroupState>] = []
    for index in indices where holds(self[index]) {
      let continues = found.last?.endIndex == index && !restarts(self[index])
      let start = continues ? found.removeLast().startIndex : index
      found.append(self[start...index])
    }
    return found
  }
}

extension ArraySlice<GroupState> {
  /// The period that the states cover. The slice must not be empty.
  var times: Range<Instant> { self[startIndex].times.lowerBound..<self[endIndex - 1].times.upperBound }

  /// Returns the state at a time, or the nearest one.
  func state(at time: Instant) -> GroupState {
    self[indices.dropLast().partitioningIndex { self[$0].times.upperBound > time }]
  }
}
