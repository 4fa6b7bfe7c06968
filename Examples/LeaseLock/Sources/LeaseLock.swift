import Faultline

/// A lease-based lock. Node 0 grants the lock, and the other nodes compete for it. The holder releases the lock
/// when the lease expires on its own clock, so it must allow a margin for clock drift (Gray and Cheriton, "Leases:
/// an efficient fault-tolerant mechanism for distributed file cache consistency", 1989, section 5).
public struct LeaseLock: ScenarioNode {
  public enum Message: Codable, Sendable { case acquire, granted }

  private static let lease = Duration.seconds(1)

  public static let settings = [Setting<LeaseLock>("margin", \.margin, "How early the holder releases the lock.")]
  public static let rules: [Rule<LeaseLock>] = [.always("one node has the lock") { $0.count { $0.holds } <= 1 }]

  public var margin = Duration.milliseconds(200)
  /// Whether this node holds the lock.
  public private(set) var holds = false
  /// Whether a grant that arrives now is still valid.
  private var isRequesting = false
  /// The expiry time of the latest lease, on node 0's clock.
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
        isRequesting = true
        // The lease is timed from the request, because the response latency is unknown.
        context.setTimer("let go", after: Self.lease - margin)
      }
      context.setTimer("ask", within: .milliseconds(1_100)..<(.milliseconds(1_500)))
    } else {
      holds = false
      isRequesting = false
    }
  }

  public mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    switch message {
    case .acquire:
      guard context.now >= grantedUntil else { return }
      grantedUntil = context.now + Self.lease
      context.send(.granted, to: peer)
    case .granted: holds = isRequesting
    }
  }
}
