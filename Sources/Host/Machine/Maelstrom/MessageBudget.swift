import FaultlinePrimitives

/// Detects a message storm, in which nodes respond to each other with ever more messages and the run never ends.
///
/// Each message that a node sends in reaction to another node or a service uses one unit of a budget. The budget is
/// refilled as time passes, and by client requests and unsolicited messages. Each refill is large enough to send
/// and acknowledge a message on every link.
struct MessageBudget: Sendable {
  static let invariant: StaticString = "no-message-storm"

  /// The initial budget, in messages. It is also the refill rate per second, and the level at which refilling
  /// stops.
  private static let base: Int64 = 20_000
  /// The maximum message budget that can accumulate. Without this cap, a long quiet period would build up so much
  /// budget that detecting a later message storm would take too much real time.
  private static let maxBalance: Int64 = 200_000

  /// The maximum number of unsolicited messages in one time window. This limit detects message storms driven by
  /// timers. Messages are counted over a window rather than at a single instant, because virtual time advances
  /// while a program writes them.
  private static let maxPerWindow = 50_000
  private static let window = Nanoseconds.milliseconds(100)

  private let nodes: Int64
  private var unsolicited = (count: 0, since: Instant.zero)
  private var balance = Self.base
  private var refilledAt = Instant.zero
  /// The number of messages sent in response to other messages since the remaining budget fell below `base`, keyed
  /// by message type.
  private var reactions: [String: Int] = [:]

  init(nodes: Int) { self.nodes = Int64(nodes) }

  mutating func noteRequest() { add(4 * nodes * nodes) }

  /// Counts a message that a node sent on its own initiative, rather than in response to another message. If the
  /// count in the current time window reaches `maxPerWindow`, returns a description of the message storm.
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

  /// Counts a message that a node sent in reaction to another message. If this exhausts the message budget, returns
  /// a description of the message storm; otherwise returns nil.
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
