import FaultlinePrimitives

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
