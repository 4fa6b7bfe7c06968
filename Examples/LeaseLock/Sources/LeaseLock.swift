import Faultline

/// A lock that its holder has for a while. Node 0 grants it, and the others take turns. The holder lets go when its own
/// clock says that the lease is over, so both clocks must agree, or the holder must allow for their difference (Gray and
/// Cheriton, "Leases: an efficient fault-tolerant mechanism for distributed file cache consistency", 1989, section 5).
public struct LeaseLock: ScenarioNode {
  public enum Message: Codable, Sendable { case acquire, granted }

  private static let lease = Duration.seconds(1)

  public static let settings = [Setting<LeaseLock>("margin", \.margin, "How much earlier the holder lets go.")]
  public static let rules: [Rule<LeaseLock>] = [.always("one node has the lock") { $0.count { $0.holds } <= 1 }]

  public var margin = Duration.milliseconds(200)
  /// Whether this node has the lock.
  public private(set) var holds = false
  /// Whether a grant that arrives now is still valid.
  private var isAsking = false
  /// When the last lease ends, on the clock of node 0.
  private var grantedUntil = Duration.zero

  public init() {}

  public mutating func start(_ context: inout Context<Self>) {
    if context.id.number == 0 {
      // An earlier process may have granted a lease just before it crashed.
      grantedUntil = context.now + Self.lease
    } else {
      context.setTimer("ask", within: .zero..<(.milliseconds(100)))
    }
  }

  public mutating func timerFired(_ timer: String, _ context: inout Context<Self>) {
    if timer == "ask" {
      if !holds {
        context.send(.acquire, to: .node(0))
        isAsking = true
        // The lease counts from the request on, because nobody knows how long the answer takes.
        context.setTimer("let go", after: Self.lease - margin)
      }
      context.setTimer("ask", within: .milliseconds(1_100)..<(.milliseconds(1_500)))
    } else {
      holds = false
      isAsking = false
    }
  }

  public mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    switch message {
    case .acquire:
      guard context.now >= grantedUntil else { return }
      grantedUntil = context.now + Self.lease
      context.send(.granted, to: peer)
    case .granted: holds = isAsking
    }
  }
}
