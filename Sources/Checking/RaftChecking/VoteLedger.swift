import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// A server's votes in all of its incarnations.
package struct VoteLedger: Sendable {
  struct Vote: Hashable, Sendable {
    let term: Term
    let candidate: NodeID
  }

  /// The votes that were sent, one per term, in ascending term order.
  private(set) var cast = ContiguousArray<Vote>()
  private(set) var waiting = ContiguousArray<(token: WriteToken, vote: Vote)>()

  /// Records that a vote was sent. If the server already voted for a different candidate in the same term, returns
  /// that candidate; otherwise returns nil.
  mutating func recordSent(_ vote: Vote) -> NodeID? {
    // Votes are in the order of their terms, except for defective servers.
    var slot = cast.count
    while slot > 0, cast[slot - 1].term > vote.term { slot -= 1 }
    if slot > 0, cast[slot - 1].term == vote.term {
      let earlier = cast[slot - 1].candidate
      return earlier == vote.candidate ? nil : earlier
    }
    cast.insert(vote, at: slot)
    return nil
  }

  /// Returns whether the vote was already sent or will be sent once it is durable.
  package func hasPromised(_ candidate: NodeID, in term: Term) -> Bool {
    let vote = Vote(term: term, candidate: candidate)
    return hasCast(vote) || waiting.contains { $0.vote == vote }
  }

  func hasCast(_ vote: Vote) -> Bool { cast.last { $0.term <= vote.term } == vote }

  /// Defers a vote until its write is durable. A crash before then cancels the vote.
  mutating func wait(_ vote: Vote, for token: WriteToken) {
    if let last = waiting.last, last == (token, vote) { return }
    waiting.append((token, vote))
  }

  /// Removes and returns, in order, the votes that were waiting for the write `token` to complete.
  mutating func complete(_ token: WriteToken) -> [Vote] {
    guard !waiting.isEmpty else { return [] }
    let votes = waiting.filter { $0.token <= token }.map(\.vote)
    waiting.removeAll { $0.token <= token }
    return votes
  }

  mutating func forgetVotes(for candidate: NodeID, after term: Term) {
    cast.removeAll { $0.candidate == candidate && $0.term > term }
  }

  mutating func crash() { waiting.removeAll() }
}
