import FaultlinePrimitives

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
