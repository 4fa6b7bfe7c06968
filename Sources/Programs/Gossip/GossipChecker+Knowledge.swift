import FaultlineNode
import FaultlinePrimitives

extension GossipChecker {
  // MARK: Known rumors

  /// Compares the rumors that a node knows with all rumors started so far. Both lists are sorted, so one pass is
  /// enough.
  mutating func learn(_ known: [UInt64], _ process: Int, _ now: Instant, afterRestart: Bool = false) {
    views[process].known = known.count
    var next = 0
    for position in rumors.indices {
      let number = rumors[position].number
      while next < known.count, known[next] < number {
        reportInvented(known[next], process, now)
        next += 1
      }
      if next < known.count, known[next] == number {
        if rumors[position].knownAt[process] == nil { rumors[position].knownAt[process] = now }
        next += 1
      } else {
        lose(position, process, now, afterRestart: afterRestart)
      }
    }
    for number in known[next...] { reportInvented(number, process, now) }
  }

  private mutating func lose(_ position: Int, _ process: Int, _ now: Instant, afterRestart: Bool) {
    let rumor = rumors[position]
    if afterRestart, rumor.published[process] {
      record(
        GossipInvariant.nothingForgotten, process, now,
        "n\(process + 1) forgot rumor \(rumor.number) in a restart after it had sent or acknowledged it.")
    } else if !afterRestart, rumor.knownAt[process] != nil {
      record(
        GossipInvariant.knowledgeGrows, process, now,
        "n\(process + 1) forgot rumor \(rumor.number) without a restart.")
    }
    rumors[position].knownAt[process] = nil
    rumors[position].published[process] = false
  }

  private mutating func reportInvented(_ number: UInt64, _ process: Int, _ now: Instant) {
    let index = invented.firstIndex { $0 >= number } ?? invented.count
    guard index == invented.count || invented[index] != number else { return }
    invented.insert(number, at: index)
    record(
      GossipInvariant.nothingInvented, process, now,
      "n\(process + 1) knows rumor \(number), which no request started.")
  }

  // MARK: Sent rumors

  mutating func inspectEffects(_ effects: borrowing Effects<Gossip>, _ process: Int, _ now: Instant) {
    effects.items.forEachBorrowed { effect in
      switch effect {
      case .send(let message, _, let token, _):
        // What a node knows only grows until it restarts, so a message with the same number of rumors has the same
        // content.
        guard views[process].offers(message.rumors.count, after: token) else { return }
        offer(message.rumors, after: token, process, now)
      case .reply(let request, .begun):
        if let number = views[process].completeRequest(request) {
          markPublished([number], process, now)
          let (position, isKnown) = index(of: number)
          if isKnown { rumors[position].spread.isAcknowledged = true }
        }
      default: break
      }
    }
  }

  private mutating func offer(
    _ published: [UInt64], after token: WriteToken?, _ process: Int, _ now: Instant
  ) {
    guard let token, views[process].completed.map({ token > $0 }) ?? true else {
      return markPublished(published, process, now)
    }
    views[process].wait(published, for: token)
  }

  mutating func markPublished(_ published: [UInt64], _ process: Int, _ now: Instant) {
    for number in published {
      let (position, isKnown) = index(of: number)
      if isKnown { rumors[position].published[process] = true } else { reportInvented(number, process, now) }
    }
  }
}
