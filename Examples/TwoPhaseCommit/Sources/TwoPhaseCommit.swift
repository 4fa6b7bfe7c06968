import Faultline

/// A participant of two-phase commit with presumed abort (Mohan, Lindsay and Obermarck, "Transaction management in the R*
/// distributed database management system", 1986, section 3). Node 0 coordinates all transactions.
public struct Participant: Node {
  public enum Message: Codable, Sendable {
    /// A client's request.
    case begin(Int)
    case prepare(Int)
    case vote(Int, isYes: Bool)
    case decision(Int, commits: Bool)
    /// A request for the decision, from a participant that voted yes.
    case ask(Int)
  }

  public enum Stored: Codable, Sendable {
    case prepared(Int)
    case decided(Int, commits: Bool)
  }

  /// Whether the coordinator persists a commit before announcing it. If false, the protocol has a bug.
  let storesCommits: Bool
  /// The decisions known to this node, by transaction: true for commit, false for abort.
  public private(set) var decisions: [Int: Bool] = [:]
  /// The in-doubt transactions: this node voted yes and does not know the decision yet.
  private var prepared: [Int] = []
  /// The number of votes that the coordinator received for each undecided transaction.
  private var votes: [Int: Int] = [:]

  public init(storesCommits: Bool) { self.storesCommits = storesCommits }

  public mutating func start(_ context: inout Context<Self>) {
    for record in context.log {
      switch record {
      case .prepared(let transaction): prepared.append(transaction)
      case .decided(let transaction, let commits): learn(transaction, commits)
      }
    }
    context.setTimer("ask", after: .milliseconds(500))
  }

  public mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    switch message {
    case .begin(let transaction):
      guard context.id.number == 0 else { return context.send(message, to: .node(0)) }
      votes[transaction] = 0
      context.broadcast(.prepare(transaction))
    case .prepare(let transaction):
      let isYes = context.random(in: 0..<10, for: "vote") > 0
      if isYes {
        prepared.append(transaction)
        context.append(.prepared(transaction))
      }
      context.send(.vote(transaction, isYes: isYes), to: peer)
    case .vote(let transaction, let isYes):
      guard let count = votes[transaction] else { return }
      votes[transaction] = count + 1
      if !isYes { decide(transaction, false, &context) }
      if isYes, count + 1 == context.nodeCount - 1 { decide(transaction, true, &context) }
    case .decision(let transaction, let commits):
      guard decisions[transaction] == nil else { return }
      learn(transaction, commits)
      context.append(.decided(transaction, commits: commits))
    case .ask(let transaction):
      // A transaction unknown to the coordinator is presumed aborted.
      guard votes[transaction] == nil else { return }
      context.send(.decision(transaction, commits: decisions[transaction] ?? false), to: peer)
    }
  }

  private mutating func decide(_ transaction: Int, _ commits: Bool, _ context: inout Context<Self>) {
    votes[transaction] = nil
    learn(transaction, commits)
    // The messages wait until the decision is on disk. An abort does not have to be stored.
    if commits, storesCommits { context.append(.decided(transaction, commits: true)) }
    context.broadcast(.decision(transaction, commits: commits))
  }

  private mutating func learn(_ transaction: Int, _ commits: Bool) {
    decisions[transaction] = commits
    prepared.removeAll { $0 == transaction }
  }

  public mutating func timerFired(_ timer: String, _ context: inout Context<Self>) {
    for transaction in prepared { context.send(.ask(transaction), to: .node(0)) }
    context.setTimer("ask", after: .milliseconds(500))
  }
}
