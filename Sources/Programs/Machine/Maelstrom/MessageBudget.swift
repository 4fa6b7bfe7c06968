import FaultlinePrimitives

/// Detects a message storm, in which nodes respond to each other with ever more messages and the run never ends.
///
/// Each message that a node sends in reaction to another node or a service costs one unit. Elapsed time, client
/// requests and unsolicited messages refill the budget by enough for an acknowledged flood over all links.
struct MessageBudget: Sendable {
  static let invariant: StaticString = "no-message-storm"

  /// The initial budget. Elapsed time refills this many units per second, up to the initial budget.
  private static let base: Int64 = 20_000
  /// The maximum balance, which bounds the real time needed to detect a storm after a long quiet period.
  private static let maxBalance: Int64 = 200_000

  /// The maximum number of unsolicited messages per window, which detects timer-driven storms. The window is longer
  /// than an instant, because virtual time passes while a program writes.
  private static let maxPerWindow = 50_000
  private static let window = Nanoseconds.milliseconds(100)

  private let nodes: Int64
  private var unsolicited = (count: 0, since: Instant.zero)
  private var balance = Self.base
  private var refilledAt = Instant.zero
  /// The number of reactions per message type since the balance was last at or above the initial budget.
  private var reactions: [String: Int] = [:]

  init(nodes: Int) { self.nodes = Int64(nodes) }

  mutating func noteRequest() { add(4 * nodes * nodes) }

  /// Counts an unsolicited message. Returns a description of the storm if the window's limit is reached.
  mutating func noteUnsolicitedMessage(ofType type: String, at now: Instant) -> String? {
    add(4)
    if now - unsolicited.since >= Self.window { unsolicited = (0, now) }
    unsolicited.count += 1
    guard unsolicited.count == Self.maxPerWindow else { return nil }
    return
      "and the other nodes sent \(HumanFormat.count(UInt64(unsolicited.count))) messages within "
      + "\(HumanFormat.duration(Self.window.count)), the last of type `\(type)`; a node may be forwarding duplicates"
  }

  private mutating func add(_ units: Int64) { balance = min(Self.maxBalance, balance + units) }

  /// Counts a message sent in reaction to another. Returns a description of the storm if it exhausts the budget.
  mutating func noteReaction(ofType type: String, at now: Instant) -> String? {
    let earned = (now - refilledAt).count / (1_000_000_000 / Self.base)
    if earned > 0 {
      balance = max(balance, min(Self.base, balance + earned))
      refilledAt = now
    }
    if balance >= Self.base { reactions.removeAll(keepingCapacity: true) }
    balance -= 1
    reactions[type, default: 0] += 1
    guard balance == 0, let (type, count) = reactions.max(by: { ($0.value, $0.key) < ($1.value, $1.key) }) else {
      return nil
    }
    return
      "and the other nodes sent \(HumanFormat.count(UInt64(count))) messages of type `\(type)` in reaction "
      + "to each other, far more than requests and timers explain; a node may be forwarding duplicates"
  }
}
