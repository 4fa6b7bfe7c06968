import Faultline

/// A counter that every node can increment. Each node counts its own increments and keeps the highest count it has
/// received for every other node (a G-counter; Shapiro et al., "A comprehensive study of convergent and commutative
/// replicated data types", 2011, section 3.1.1).
public struct Counter: Node {
  public enum Message: Codable, Sendable {
    /// A client's request.
    case increment
    /// The per-node increment counts known to the sender.
    case counts([Int])
  }

  public private(set) var counts: [Int]
  public var value: Int { counts.reduce(0, +) }

  public init(nodes: Int) { counts = Array(repeating: 0, count: nodes) }

  public mutating func start(_ context: inout Context<Self>) {
    // Only this node's count must be persisted; the other counts are recovered from peers.
    counts[context.id.number] = context.saved ?? 0
    context.setTimer("gossip", within: .milliseconds(80)..<(.milliseconds(120)))
  }

  public mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    switch message {
    case .increment:
      counts[context.id.number] += 1
      context.save(counts[context.id.number])
    case .counts(let others):
      for (node, count) in others.enumerated() { counts[node] = max(counts[node], count) }
    }
  }

  public mutating func timerFired(_ timer: String, _ context: inout Context<Self>) {
    if let peer = context.random(of: context.peers) { context.send(.counts(counts), to: peer) }
    context.setTimer("gossip", within: .milliseconds(80)..<(.milliseconds(120)))
  }

  public typealias Stored = Int
}
