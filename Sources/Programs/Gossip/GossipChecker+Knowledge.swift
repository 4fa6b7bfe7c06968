import FaultlineNode
import FaultlinePrimitives

extension GossipChecker {
  // MARK: What a node knows

  /// Compares what the node knows with all rumors that were begun. Both are ascending, so one pass is enough.
  mutating func learn(_ known: [UInt64], _ process: Int, _ now: Instant, inNewLife: Bool = false) {
    views[process].known = known.count
    var next = 0
    for position in rumours.indices {
      let number = rumours[position].number
      while next < known.count, known[next] < number {
        invent(known[next], process, now)
        next += 1
      }
      if next < known.count, known[next] == number {
        if rumours[position].knownAt[process] == nil { rumours[position].knownAt[process] = now }
        next += 1
      } else {
        lose(position, process, now, inNewLife: inNewLife)
      }
    }
    for number in known[next...] { invent(number, process, now) }
  }

  private mutating func lose(_ position: Int, _ process: Int, _ now: Instant, inNewLife: Bool) {
    let rumour = rumours[position]
    if inNewLife, rumour.told[process] {
      record(
        GossipInvariant.nothingForgotten, process, now,
        "n\(process + 1) forgot rumour \(rumour.number) in a restart after it had sent or acknowledged it.")
    } else if !inNewLife, rumour.knownAt[process] != nil {
      record(
        GossipInvariant.knowledgeGrows, process, now,
        "n\(process + 1) forgot rumour \(rumour.number) without a restart.")
    }
    rumours[position].knownAt[process] = nil
    rumours[position].told[process] = false
  }

  private mutating func invent(_ number: UInt64, _ process: Int, _ now: Instant) {
    let place = invented.firstIndex { $0 >= number } ?? invented.count
    guard place == invented.count || invented[place] != number else { return }
    invented.insert(number, at: place)
    record(
      GossipInvariant.nothingInvented, process, now,
      "n\(process + 1) knows rumour \(number), which no request has begun.")
  }

  // MARK: What a node tells

  mutating func survey(_ effects: borrowing Effects<Gossip>, _ process: Int, _ now: Instant) {
    effects.items.lendEach { effect in
      switch effect {
      case .send(let message, _, let token, _):
        // What a node knows only grows until it restarts, so a message with the same number of rumors has the same
        // content.
        guard views[process].offers(message.rumours.count, after: token) else { return }
        offer(message.rumours, after: token, process, now)
      case .reply(let request, .begun):
        if let number = views[process].answer(request) {
          tell([number], process, now)
          let (position, isKnown) = place(of: number)
          if isKnown { rumours[position].spread.isAcknowledged = true }
        }
      default: break
      }
    }
  }

  private mutating func offer(
    _ told: [UInt64], after token: WriteToken?, _ process: Int, _ now: Instant
  ) {
    guard let token, views[process].completed.map({ token > $0 }) ?? true else { return tell(told, process, now) }
    views[process].wait(told, for: token)
  }

  mutating func tell(_ told: [UInt64], _ process: Int, _ now: Instant) {
    for number in told {
      let (position, isKnown) = place(of: number)
      if isKnown { rumours[position].told[process] = true } else { invent(number, process, now) }
    }
  }
}
