import FaultlinePrimitives

/// Finds a message storm: nodes that answer each other's messages with ever more messages. Such a run would not end.
///
/// A message that a node sends in reaction to another node or to a service costs one unit. Time, requests of clients, and messages that
/// nodes send of their own accord add to the budget, enough for a flood over all links with acknowledgments.
struct MessageBudget: Sendable {
  static let invariant: StaticString = "no-message-storm"

  /// The budget at the start. Time alone restores it at this rate per second, and not beyond it.
  private static let base: Int64 = 20_000
  /// Bounds the real time until a storm is found, however long the run was calm.
  private static let most: Int64 = 200_000

  /// How many messages the nodes may send of their own accord in one window. A storm that timers drive grows beyond that. The
  /// window is longer than an instant, because virtual time passes while a program writes.
  private static let mostInWindow = 50_000
  private static let window = Nanoseconds.milliseconds(100)

  private let nodes: Int64
  private var own = (count: 0, since: Instant.zero)
  private var balance = Self.base
  private var refilledAt = Instant.zero
  /// The reactions by type, since the balance was last at its base or above.
  private var reactions: [String: Int] = [:]

  init(nodes: Int) { self.nodes = Int64(nodes) }

  mutating func noteRequest() { add(4 * nodes * nodes) }

  /// Returns a description of the storm if this message is one too many.
  mutating func noteOwnMessage(ofType type: String, at now: Instant) -> String? {
    add(4)
    if now - own.since >= Self.window { own = (0, now) }
    own.count += 1
    guard own.count == Self.mostInWindow else { return nil }
    return
      "and the other nodes have sent \(HumanFormat.count(UInt64(own.count))) messages within "
      + "\(HumanFormat.duration(Self.window.count)), the last of the type `\(type)`; a node may forward what it has forwarded before"
  }

  private mutating func add(_ units: Int64) { balance = min(Self.most, balance + units) }

  /// Returns a description of the storm if the budget is used up with this message.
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
      "and the other nodes have sent \(HumanFormat.count(UInt64(count))) messages of the type `\(type)` in reaction "
      + "to each other, far more than requests and timers explain; a node may forward what it has forwarded before"
  }
}
