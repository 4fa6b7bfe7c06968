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

// MARK: - Flooding

extension LinkState {
  // MARK: Adverts

  /// Returns the latest link-state advertisement from `origin`, or nil if none was received. O(log n) in the number
  /// of advertisements.
  public func advert(of origin: NodeID) -> Advert? {
    let index = index(of: origin)
    return index < adverts.count && adverts[index].origin == origin ? adverts[index] : nil
  }

  /// Whether the link exists and neither end reports it as down.
  public func isUp(link first: NodeID, _ second: NodeID) -> Bool {
    guard topology.contains(link: first, second) else { return false }
    return advert(of: first)?.reportsDown(second) != true && advert(of: second)?.reportsDown(first) != true
  }

  private func index(of origin: NodeID) -> Int {
    adverts.indices.partitioningIndex { adverts[$0].origin >= origin }
  }

  /// Stores a link-state advertisement, replacing the previous one from the same origin. Returns whether any link
  /// changed.
  @discardableResult
  mutating func install(_ advert: Advert) -> Bool {
    let index = index(of: advert.origin)
    sum &+= advert.fingerprint
    var former = Advert.none(of: advert.origin)
    let isKnown = index < adverts.count && adverts[index].origin == advert.origin
    if isKnown {
      former = adverts[index]
      sum &-= former.fingerprint
    }
    let isChange = former.links != advert.links
    let before = isChange && paths != nil ? costs(ofLinksIn: former, advert) : []
    if isKnown { adverts[index] = advert } else { adverts.insert(advert, at: index) }
    if isChange, paths != nil, changesPaths(before, costs(ofLinksIn: former, advert)) { paths = nil }
    return isChange
  }

  /// Validates an advertisement: all of its links must exist in the topology, and its numbers must be in range.
  /// Validation is needed because corrupted bytes can decode to arbitrary values.
  private func isValid(_ advert: Advert) -> Bool {
    guard advert.origin.index < topology.nodes, advert.sequence > 0, advert.sequence < Advert.sequenceBound else {
      return false
    }
    var former: NodeID?
    for link in advert.links {
      guard former.map({ $0 < link.neighbor }) ?? true, topology.contains(link: advert.origin, link.neighbor),
        (1...Topology.maxCost).contains(link.cost)
      else { return false }
      former = link.neighbor
    }
    return true
  }

  // MARK: Flooding

  mutating func learn(_ received: ContiguousArray<Advert>, from sender: NodeID, _ actions: inout Outbox<Action>) {
    var newAdverts: ContiguousArray<Advert> = []
    var own: ContiguousArray<Advert> = []
    var corrections: ContiguousArray<Advert> = []
    var isChange = false
    for advert in received where isValid(advert) {
      let known = self.advert(of: advert.origin) ?? .none(of: advert.origin)
      if !advert.isNewer(than: known) {
        // The sender's own advertisement is older than the stored one, so the sender restarted and lost its last
        // advertisement.
        if advert.origin == sender, advert != known { corrections.append(known) }
      } else if advert.origin != id || advert.links == known.links {
        if install(advert) { isChange = true }
        newAdverts.append(advert)
      } else {
        // An advertisement of this node from before its restart. An advertisement with a higher number replaces it
        // (section 13.4).
        let newer = Advert(origin: id, sequence: advert.sequence + 1, links: known.links)
        install(newer)
        own = [newer]
      }
    }
    send(corrections, to: sender, &actions)
    flood(newAdverts, own: own, from: sender, &actions)
    if isChange { actions.append(.routesChanged) }
  }

  /// Floods received advertisements to all neighbors except `sender`, and this node's own advertisements to all
  /// neighbors.
  ///
  /// - Parameter overDownLinks: whether to send this node's own advertisements also over its links that are down.
  ///   The link may still work in that direction, and the other end must learn that its messages are lost.
  func flood(
    _ newAdverts: ContiguousArray<Advert>, own: ContiguousArray<Advert>, from sender: NodeID?,
    overDownLinks: Bool = false, _ actions: inout Outbox<Action>
  ) {
    guard !newAdverts.isEmpty || !own.isEmpty else { return }
    let messages = messages(of: newAdverts + own)
    for neighbor in topology.neighbors(of: id) where maySend(to: neighbor) {
      if neighbor == sender {
        send(own, to: neighbor, &actions)
      } else {
        for message in messages { actions.append(.send(message, to: neighbor)) }
      }
    }
    if overDownLinks { sendOverDownLinks(own, &actions) }
  }

  /// Sends this node's own advertisements to each neighbor whose link is currently considered down.
  func sendOverDownLinks(_ own: ContiguousArray<Advert>, _ actions: inout Outbox<Action>) {
    for report in ownLinks where report.isDown { send(own, to: report.neighbor, &actions) }
  }

  private func send(_ adverts: ContiguousArray<Advert>, to neighbor: NodeID, _ actions: inout Outbox<Action>) {
    for message in messages(of: adverts) { actions.append(.send(message, to: neighbor)) }
  }

  private func messages(of adverts: ContiguousArray<Advert>) -> [Message] {
    stride(from: 0, to: adverts.count, by: settings.advertsPerMessage).map { first in
      .adverts(ContiguousArray(adverts[first..<min(adverts.count, first + settings.advertsPerMessage)]))
    }
  }

  // MARK: Repair

  func summary(isResponse: Bool) -> Summary {
    Summary(count: UInt32(adverts.count), sum: sum, isResponse: isResponse)
  }

  /// Sends a link-state database summary to the next neighbor in round-robin order, skipping links that are down.
  mutating func sendNextSummary(_ actions: inout Outbox<Action>) {
    let neighbors = topology.neighbors(of: id)
    for _ in neighbors {
      let neighbor = neighbors[turn]
      turn = (turn + 1) % neighbors.count
      guard maySend(to: neighbor) else { continue }
      actions.append(.send(.summary(summary(isResponse: false)), to: neighbor))
      return
    }
  }

  /// Handles a neighbor's link-state database summary. If the databases differ, sends all advertisements to the
  /// neighbor. Also sends the local summary, so that the neighbor can supply missing advertisements, unless the
  /// received summary was itself a response.
  func handleSummary(_ theirs: Summary, of sender: NodeID, _ actions: inout Outbox<Action>) {
    guard theirs.count != UInt32(adverts.count) || theirs.sum != sum else { return }
    send(adverts, to: sender, &actions)
    if !theirs.isResponse { actions.append(.send(.summary(summary(isResponse: true)), to: sender)) }
  }
}

extension Advert {
  func reportsDown(_ neighbor: NodeID) -> Bool {
    let index = links.indices.partitioningIndex { links[$0].neighbor >= neighbor }
    return index < links.count && links[index].neighbor == neighbor && links[index].isDown
  }

  /// Returns an empty advertisement, as a placeholder for a node that has not sent one. It implies that all of the
  /// node's links match the configured topology.
  static func none(of origin: NodeID) -> Advert { Advert(origin: origin, sequence: 0, links: []) }
}

// MARK: - Routes

extension LinkState {
  /// Returns the next hop on a shortest path to `destination`. Ties are broken by the lowest node ID. Returns nil
  /// if the destination is unreachable, does not exist, or is this node.
  ///
  /// If all nodes have the same view, each hop brings a packet closer to its destination, so there are no routing
  /// loops.
  ///
  /// - Complexity: O(1). The first call after a change of the view runs Dijkstra's algorithm (section 16.1) over all
  ///   nodes.
  public mutating func nextHop(to destination: NodeID) -> NodeID? {
    guard destination.index < topology.nodes, destination != id else { return nil }
    if paths == nil { computePaths() }
    return paths.unsafelyUnwrapped.firstHop(to: destination.index)
  }

  /// Prefetches the data that `nextHop(to:)` reads into the CPU cache.
  public func prefetchHop(to destination: NodeID) { paths?.hops.prefetch(destination.index, withCount: false) }

  /// Returns the cached result of `nextHop(to:)`, or nil if the routes must be recomputed first.
  public func knownHop(to destination: NodeID) -> NodeID? {
    destination.index < topology.nodes ? paths?.firstHop(to: destination.index) : nil
  }

  private mutating func computePaths() {
    paths =
      switch topology.links {
      case .full: ShortestPaths(full: topology.nodes, but: exceptions(), from: id.index)
      case .rows(let rows):
        // Distances are only needed to test whether a change affects a path, and in most runs no link ever changes.
        ShortestPaths(rows: rows, costs: costs(over: rows), from: id.index, needsDistances: !adverts.isEmpty)
      }
  }

  // MARK: Changes that affect no path

  /// One direction of a link, and its cost; 0 if the link is down.
  struct DirectedCost: Hashable {
    let from: NodeID
    let to: NodeID
    let cost: UInt32
  }

  /// Returns the current cost, in both directions, of every link that is listed in either advertisement.
  func costs(ofLinksIn first: Advert, _ second: Advert) -> ContiguousArray<DirectedCost> {
    var costs: ContiguousArray<DirectedCost> = []
    for link in first.links + second.links {
      for (from, to) in [(first.origin, link.neighbor), (link.neighbor, first.origin)] {
        costs.append(DirectedCost(from: from, to: to, cost: cost(from: from, to: to)))
      }
    }
    return costs
  }

  private func cost(from: NodeID, to: NodeID) -> UInt32 {
    guard isUp(link: from, to) else { return 0 }
    return advert(of: from)?.links.first { $0.neighbor == to }?.cost ?? topology.cost(of: from, to) ?? 0
  }

  /// Returns whether the link cost changes affect any shortest path from this node. A change matters only if the
  /// link was on a shortest path, or if it now provides a path that is at least as short.
  ///
  /// - Parameter before, after: the costs of the same links before and after the change.
  func changesPaths(_ before: ContiguousArray<DirectedCost>, _ after: ContiguousArray<DirectedCost>) -> Bool {
    guard let distances = paths?.distances, !distances.isEmpty else { return true }
    for (old, new) in zip(before, after) where old.cost != new.cost {
      let start = distances[old.from.index]
      let end = distances[old.to.index]
      guard start != ShortestPaths.unreachable else { continue }
      if old.cost > 0, start + old.cost == end { return true }
      if new.cost > 0, start + new.cost <= end { return true }
    }
    return false
  }

  /// Returns the current cost of each link, indexed like `rows.costs`. A link that is down has cost 0.
  private func costs(over rows: Rows) -> ContiguousArray<UInt16> {
    // Most of the time no node reports a deviation, and the costs are those of the topology.
    guard adverts.contains(where: { !$0.links.isEmpty }) else { return rows.costs }
    var costs = rows.costs
    for advert in adverts {
      for link in advert.links {
        guard let there = rows.position(of: link.neighbor.index, in: advert.origin.index) else { continue }
        if !link.isDown {
          // The cost stays 0 if the other end has already reported the link as down.
          if costs[there] > 0 { costs[there] = UInt16(link.cost) }
          continue
        }
        costs[there] = 0
        if let back = rows.position(of: advert.origin.index, in: link.neighbor.index) { costs[back] = 0 }
      }
    }
    return costs
  }

  /// Returns the links of a full mesh whose cost is not 1 in this node's view, sorted by sender.
  private func exceptions() -> ContiguousArray<LinkException> {
    var exceptions: ContiguousArray<LinkException> = []
    for advert in adverts {
      for link in advert.links {
        let origin = UInt16(advert.origin.rawValue)
        let neighbor = UInt16(link.neighbor.rawValue)
        exceptions.append(LinkException(from: origin, to: neighbor, cost: link.isDown ? 0 : UInt16(link.cost)))
        if link.isDown { exceptions.append(LinkException(from: neighbor, to: origin, cost: 0)) }
      }
    }
    exceptions.sort()
    return exceptions
  }
}
