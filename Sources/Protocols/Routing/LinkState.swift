import FaultlinePrimitives

/// One node of a link-state routing protocol similar to OSPF (RFC 2328). Section numbers refer to that RFC. It keeps
/// the node's view of the links in a mesh, exchanges changes with the neighbors, and determines the next hop to each
/// node.
///
/// All nodes know the configured topology. If a link deviates from it, because it is down or has another cost, the
/// nodes at its ends advertise that. Each advertisement is flooded over the whole mesh (section 13.3). A link
/// counts as up unless one of its ends reports it as down. Its cost is the one reported by the sending end (section
/// 16.1).
///
/// Unlike in OSPF, messages are not acknowledged. Instead of the retransmission of section 13.5, each node
/// periodically sends a summary of its advertisements to its neighbors in round-robin order, and also when a link
/// comes up. A neighbor with different advertisements responds with all of them and with its own summary, and the
/// node may then send all of its advertisements in return. This anti-entropy exchange repairs message loss, and the
/// recovered advertisements are flooded onward.
///
/// A pure state machine: each method handles one event and appends actions, which the caller executes in order. It
/// has one timer and no clock, and stores nothing on disk. After a restart it begins with the topology and learns the
/// rest from its neighbors. Apart from data that can be computed again, its size depends on the number of deviations so
/// far.
public struct LinkState: Sendable {
  public let id: NodeID
  public let topology: Topology
  public let settings: RoutingSettings
  /// The link-state database: the latest known advertisement from each node, including this one, sorted by origin.
  public internal(set) var adverts: ContiguousArray<Advert> = []
  /// The checksum of the link-state database: the sum of all advertisement fingerprints.
  var sum: UInt64 = 0
  /// The index of the neighbor that receives the next link-state database summary.
  var turn = 0
  /// The cached shortest paths from this node; nil if they must be recomputed.
  var paths: ShortestPaths?

  /// Creates a routing node whose initial view is the configured topology.
  ///
  /// - Precondition: `id` is a node of the topology.
  public init(id: NodeID, topology: Topology, settings: RoutingSettings = .standard) {
    precondition(id.index < topology.nodes, "the node must be part of the topology")
    self.id = id
    self.topology = topology
    self.settings = settings
  }

  // MARK: Events

  /// Starts the routing protocol and sends link-state database summaries to neighbors, to recover state lost in a
  /// restart. Report known link changes before calling this method, so that the summaries use only links that are
  /// up.
  public mutating func start(_ actions: inout Outbox<Action>) {
    for _ in 0..<min(settings.startupSummaries, topology.degree(of: id)) { sendNextSummary(&actions) }
    // Staggers the timers over the interval. Otherwise nodes that start together would always send at the same
    // time.
    let share = settings.refreshInterval.count / Int64(topology.nodes)
    actions.append(.setTimer(after: Nanoseconds(share * Int64(id.index + 1))))
  }

  /// Reports changes to the node's own links. All changes in one call are sent in one advertisement. A change that
  /// matches the current state has no effect.
  ///
  /// - Precondition: the links belong to this node, and costs are from 1 to `Topology.maxCost`.
  public mutating func linksChanged(_ changes: [LinkChange], _ actions: inout Outbox<Action>) {
    let before = ownLinks
    var links = before
    for change in changes { apply(change, to: &links) }
    guard links != before else { return }
    let advert = Advert(origin: id, sequence: (advert(of: id)?.sequence ?? 0) + 1, links: links)
    install(advert)
    flood([], own: [advert], from: nil, overDownLinks: true, &actions)
    // The other end may have missed many advertisements while the link was down (section 10.3).
    for report in before where report.isDown && maySend(to: report.neighbor) {
      actions.append(.send(.summary(summary(isResponse: false)), to: report.neighbor))
    }
    actions.append(.routesChanged)
  }

  /// Handles a message. Ignores messages from nodes that are not neighbors, and advertisements that do not match
  /// the topology.
  public mutating func receive(_ message: Message, from sender: NodeID, _ actions: inout Outbox<Action>) {
    guard topology.contains(link: id, sender) else { return }
    switch message {
    case .adverts(let received): learn(received, from: sender, &actions)
    case .summary(let theirs): handleSummary(theirs, of: sender, &actions)
    }
  }

  /// Handles the expiry of the timer set by the last `setTimer` action.
  public mutating func timerFired(_ actions: inout Outbox<Action>) {
    sendNextSummary(&actions)
    // An advertisement that was sent over a link that is down may have been lost, and no summary is sent over that
    // link.
    if let own = advert(of: id) { sendOverDownLinks([own], &actions) }
    actions.append(.setTimer(after: settings.refreshInterval))
  }

  // MARK: Own links

  /// This node's own links that differ from the topology, including changes that other nodes have not received yet.
  var ownLinks: ContiguousArray<LinkReport> { advert(of: id)?.links ?? [] }

  /// Returns whether this node considers its link to `neighbor` up. Ignores the neighbor's advertisement, which may
  /// be stale.
  func maySend(to neighbor: NodeID) -> Bool {
    guard let advert = advert(of: id) else { return true }
    return !advert.reportsDown(neighbor)
  }

  private func apply(_ change: LinkChange, to links: inout ContiguousArray<LinkReport>) {
    let neighbor = change.neighbor
    guard let planned = topology.cost(of: id, neighbor) else { preconditionFailure("there is no such link") }
    let index = links.firstIndex { $0.neighbor >= neighbor } ?? links.count
    let isListed = index < links.count && links[index].neighbor == neighbor
    var cost = isListed ? links[index].cost : planned
    var isDown = isListed && links[index].isDown
    switch change {
    case .down: isDown = true
    case .up: isDown = false
    case .cost(_, let new):
      precondition((1...Topology.maxCost).contains(new), "a link cost must be from 1 to 65,535")
      cost = new
    }
    if isListed { links.remove(at: index) }
    guard isDown || cost != planned else { return }
    links.insert(LinkReport(neighbor: neighbor, cost: cost, isDown: isDown), at: index)
  }
}

extension LinkChange {
  fileprivate var neighbor: NodeID {
    switch self {
    case .down(let neighbor), .up(let neighbor), .cost(let neighbor, _): neighbor
    }
  }
}

/// The routing protocol settings, shared by all nodes of a mesh.
public struct RoutingSettings: Hashable, Sendable {
  /// The interval at which a node sends a link-state database summary to one neighbor, in round-robin order. An
  /// advertisement lost on a link is recovered within n intervals if one of the link's endpoints has n neighbors.
  public package(set) var refreshInterval = Nanoseconds.seconds(5)
  /// The maximum number of link-state advertisements per message.
  public package(set) var advertsPerMessage = 64
  /// The number of neighbors with which a node compares its link-state database at startup, to recover state lost
  /// in a restart.
  public package(set) var startupSummaries = 4

  public static let standard = RoutingSettings()
}
