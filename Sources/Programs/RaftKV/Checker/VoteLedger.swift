import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// A server's votes in all of its incarnations.
struct VoteLedger: Sendable {
  struct Vote: Hashable, Sendable {
    let term: Term
    let candidate: NodeID
  }

  /// One per term, ascending.
  private(set) var cast = ContiguousArray<Vote>()
  private(set) var waiting = ContiguousArray<(token: WriteToken, vote: Vote)>()

  /// Records that the vote is sent. If another candidate already had the vote of this term, returns that candidate.
  mutating func leave(_ vote: Vote) -> NodeID? {
    // Votes are in the order of their terms, except for defective servers.
    var place = cast.count
    while place > 0, cast[place - 1].term > vote.term { place -= 1 }
    if place > 0, cast[place - 1].term == vote.term {
      let earlier = cast[place - 1].candidate
      return earlier == vote.candidate ? nil : earlier
    }
    cast.insert(vote, at: place)
    return nil
  }

  /// Whether the vote was sent, or waits for its write.
  func hasPromised(_ vote: Vote) -> Bool { hasCast(vote) || waiting.contains { $0.vote == vote } }

  func hasCast(_ vote: Vote) -> Bool { cast.last { $0.term <= vote.term } == vote }

  /// The vote is sent once its write is durable. A crash before that cancels the vote.
  mutating func wait(_ vote: Vote, for token: WriteToken) {
    if let last = waiting.last, last == (token, vote) { return }
    waiting.append((token, vote))
  }

  /// Returns the votes that are sent now, in order.
  mutating func complete(_ token: WriteToken) -> [Vote] {
    guard !waiting.isEmpty else { return [] }
    let votes = waiting.filter { $0.token <= token }.map(\.vote)
    waiting.removeAll { $0.token <= token }
    return votes
  }

  mutating func crash() { waiting.removeAll() }
}
