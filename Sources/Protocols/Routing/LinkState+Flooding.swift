import FaultlinePrimitives

extension LinkState {
  // MARK: Adverts

  /// The latest advert of a node; nil if none was ever received. O(log n) for n adverts.
  public func advert(of origin: NodeID) -> Advert? {
    let place = place(of: origin)
    return place < adverts.count && adverts[place].origin == origin ? adverts[place] : nil
  }

  /// Whether the link exists and neither end reports it as down.
  public func isUp(link first: NodeID, _ second: NodeID) -> Bool {
    guard topology.contains(link: first, second) else { return false }
    return advert(of: first)?.reportsDown(second) != true && advert(of: second)?.reportsDown(first) != true
  }

  private func place(of origin: NodeID) -> Int {
    adverts.indices.partitioningIndex { adverts[$0].origin >= origin }
  }

  /// Stores an advert in place of the older one of its origin. Returns whether it changes a link.
  @discardableResult
  mutating func install(_ advert: Advert) -> Bool {
    let place = place(of: advert.origin)
    sum &+= advert.fingerprint
    var former = Advert.none(of: advert.origin)
    let isKnown = place < adverts.count && adverts[place].origin == advert.origin
    if isKnown {
      former = adverts[place]
      sum &-= former.fingerprint
    }
    let isChange = former.links != advert.links
    let before = isChange && paths != nil ? costs(ofLinksIn: former, advert) : []
    if isKnown { adverts[place] = advert } else { adverts.insert(advert, at: place) }
    if isChange, paths != nil, changesPaths(before, costs(ofLinksIn: former, advert)) { paths = nil }
    return isChange
  }

  /// Whether the topology has all links in the advert, and its numbers are in range. Damaged bytes can decode to
  /// anything.
  private func fits(_ advert: Advert) -> Bool {
    guard advert.origin.index < topology.nodes, advert.sequence > 0, advert.sequence < Advert.sequenceBound else {
      return false
    }
    var former: NodeID?
    for link in advert.links {
      guard former.map({ $0 < link.neighbour }) ?? true, topology.contains(link: advert.origin, link.neighbour),
        (1...Topology.highestCost).contains(link.cost)
      else { return false }
      former = link.neighbour
    }
    return true
  }

  // MARK: Flooding

  mutating func learn(_ heard: ContiguousArray<Advert>, from sender: NodeID, _ actions: inout Outbox<Action>) {
    var news: ContiguousArray<Advert> = []
    var own: ContiguousArray<Advert> = []
    var owed: ContiguousArray<Advert> = []
    var isChange = false
    for advert in heard where fits(advert) {
      let known = self.advert(of: advert.origin) ?? .none(of: advert.origin)
      if !advert.isNewer(than: known) {
        // The sender's own advert is older than the one known here: it has restarted and does not know its last advert.
        if advert.origin == sender, advert != known { owed.append(known) }
      } else if advert.origin != id || advert.links == known.links {
        if install(advert) { isChange = true }
        news.append(advert)
      } else {
        // An advert of this node from before its restart. An advert with a higher number replaces it (section 13.4).
        let newer = Advert(origin: id, sequence: advert.sequence + 1, links: known.links)
        install(newer)
        own = [newer]
      }
    }
    send(owed, to: sender, &actions)
    flood(news, own: own, from: sender, &actions)
    if isChange { actions.append(.routesChanged) }
  }

  /// Forwards received adverts to all neighbors but the one that sent them, and this node's own adverts to that one
  /// too.
  ///
  /// - Parameter overDownLinks: whether to send this node's own adverts also over its links that are down. The link may
  ///   still work in that direction, and the other end has to learn that its messages are lost.
  func flood(
    _ news: ContiguousArray<Advert>, own: ContiguousArray<Advert>, from sender: NodeID?,
    overDownLinks: Bool = false, _ actions: inout Outbox<Action>
  ) {
    guard !news.isEmpty || !own.isEmpty else { return }
    let messages = messages(of: news + own)
    for neighbour in topology.neighbours(of: id) where maySend(to: neighbour) {
      if neighbour == sender {
        send(own, to: neighbour, &actions)
      } else {
        for message in messages { actions.append(.send(message, to: neighbour)) }
      }
    }
    if overDownLinks { sendOverDownLinks(own, &actions) }
  }

  /// Sends this node's own adverts over its links that are down.
  func sendOverDownLinks(_ own: ContiguousArray<Advert>, _ actions: inout Outbox<Action>) {
    for report in ownLinks where report.isDown { send(own, to: report.neighbour, &actions) }
  }

  private func send(_ adverts: ContiguousArray<Advert>, to neighbour: NodeID, _ actions: inout Outbox<Action>) {
    for message in messages(of: adverts) { actions.append(.send(message, to: neighbour)) }
  }

  private func messages(of adverts: ContiguousArray<Advert>) -> [Message] {
    stride(from: 0, to: adverts.count, by: settings.advertsPerMessage).map { first in
      .adverts(ContiguousArray(adverts[first..<min(adverts.count, first + settings.advertsPerMessage)]))
    }
  }

  // MARK: Repair

  func summary(isAnswer: Bool) -> Summary { Summary(count: UInt32(adverts.count), sum: sum, isAnswer: isAnswer) }

  /// Sends a summary to the next neighbor in turn. Neighbors behind links that are down are skipped.
  mutating func sendNextSummary(_ actions: inout Outbox<Action>) {
    let neighbours = topology.neighbours(of: id)
    for _ in neighbours {
      let neighbour = neighbours[turn]
      turn = (turn + 1) % neighbours.count
      guard maySend(to: neighbour) else { continue }
      actions.append(.send(.summary(summary(isAnswer: false)), to: neighbour))
      return
    }
  }

  /// Handles a neighbor's summary. If it differs from this node's, the neighbor is sent all adverts. A summary follows
  /// them, unless the neighbor's was an answer itself, so that the neighbor can tell what this node still lacks.
  func answer(_ theirs: Summary, of sender: NodeID, _ actions: inout Outbox<Action>) {
    guard theirs.count != UInt32(adverts.count) || theirs.sum != sum else { return }
    send(adverts, to: sender, &actions)
    if !theirs.isAnswer { actions.append(.send(.summary(summary(isAnswer: true)), to: sender)) }
  }

  // MARK: Digest
}

extension Advert {
  func reportsDown(_ neighbour: NodeID) -> Bool {
    let place = links.indices.partitioningIndex { links[$0].neighbour >= neighbour }
    return place < links.count && links[place].neighbour == neighbour && links[place].isDown
  }

  /// Stands for a node that has not sent an advert: its links are as in the topology.
  static func none(of origin: NodeID) -> Advert { Advert(origin: origin, sequence: 0, links: []) }
}
