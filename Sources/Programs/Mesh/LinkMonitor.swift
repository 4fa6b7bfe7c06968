import FaultlineNode
import FaultlinePrimitives

/// The load that a node measured in its last control loop cycle. All values are percentages.
struct NodeLoad: Hashable, Sendable {
  /// CPU utilization in percent: `busy` is the total, and `own` is the part caused by the node's own work. A node
  /// sets `busy` to 100 to signal that it is unhealthy and may soon hand over its keys.
  var busy: UInt8 = 0, own: UInt8 = 0
  /// The lower median of the degradation scores of the node's links (see `LinkMonitor.damage`).
  var linkDamage: UInt8 = 0

  var isUnhealthy: Bool { busy >= 100 }
}

extension NodeLoad {
  init(_ reading: ResourceReading, isUnhealthy: Bool) {
    self.init(
      busy: isUnhealthy ? 100 : UInt8(clamping: reading.busy / 10_000), own: UInt8(clamping: reading.own / 10_000))
  }
}

/// The heartbeat message that a node periodically sends to each neighbor.
public struct Hello: Hashable, Sendable {
  /// The heartbeat's sequence number, which resets when the sender restarts.
  public var number: UInt32
  /// The sequence number of the last heartbeat that the sender received from this neighbor. `ago` is the time since
  /// its arrival, in microseconds. Both are zero until a heartbeat arrives.
  public var heard: UInt32
  public var ago: UInt32
  /// How many of the recipient's last 64 heartbeats did not reach the sender of this message.
  public var missed: UInt8
  var load = NodeLoad()
  /// The version of the registry that the sender uses.
  public var registry: UInt64

  public init(number: UInt32, heard: UInt32, ago: UInt32, missed: UInt8, registry: UInt64) {
    self.number = number
    self.heard = heard
    self.ago = ago
    self.missed = missed
    self.registry = registry
  }
}

/// Monitors the state and quality of a node's links using heartbeats (`Hello` messages). A link is considered down
/// after `missedHellos` consecutive heartbeat rounds without a message, and up again after equally many rounds with
/// a message.
///
/// A failure in one direction is enough: the node that receives nothing reports the link as down, and then all nodes
/// consider it down.
package struct LinkMonitor: Sendable {
  static let missedHellos: UInt8 = 3

  private struct LinkHealth: Hashable, Sendable {
    var isUp = true
    var heard = false
    /// The number of consecutive heartbeat rounds in which the observed link state differed from `isUp`.
    var streak: UInt8 = 0
    /// The highest heartbeat sequence number received, and that heartbeat's arrival time.
    var last: UInt32 = 0
    var lastAt = Instant.zero
    /// A bitmap of which of the last 64 heartbeats were received, with the latest in the lowest bit. Initially all
    /// bits are set.
    var received = UInt64.max
    /// How many of this node's last 64 heartbeats the neighbor did not receive.
    var missed: UInt8 = 0
    var load = NodeLoad()
    /// The number of round trips since `takeLatency` was last called, and their total time.
    var trips: UInt32 = 0
    var time = Nanoseconds.zero
    /// The mean round-trip time that `takeLatency` last returned.
    var roundTrip = Nanoseconds.zero
  }

  private var health: ContiguousArray<LinkHealth>
  /// The sequence number of the current heartbeat round. `sentAt` holds the start times of the last eight rounds.
  package private(set) var round: UInt32 = 0
  private var sentAt = ContiguousArray<Instant>(repeating: .zero, count: 8)

  /// Creates a monitor that considers all links up.
  package init(links: Int) {
    health = ContiguousArray(repeating: LinkHealth(), count: links)
  }

  var hasLinks: Bool { !health.isEmpty }

  func prefetch(_ link: Int, forHello: Bool) {
    health.prefetch(link)
    if forHello { sentAt.prefetch(Int(round % 8)) }
  }

  /// Records that a message arrived over the link.
  package mutating func hear(_ link: Int) { health[link].heard = true }

  package mutating func hear(_ hello: Hello, over link: Int, at now: Instant) {
    health[link].heard = true
    let last = health[link].last
    let isNewIncarnation = hello.number < last && last - hello.number > 8
    if last == 0 || isNewIncarnation {
      health[link].received = .max
    } else if health[link].isUp {
      record(hello.number, after: last, over: link)
    }
    if hello.number > last || isNewIncarnation {
      health[link].last = hello.number
      health[link].lastAt = now
    }
    health[link].missed = min(64, hello.missed)
    health[link].load = hello.load
    guard hello.heard > 0, hello.heard <= round, round - hello.heard < 8 else { return }
    let trip = now - sentAt[Int(hello.heard % 8)] - .microseconds(Int64(hello.ago))
    health[link].trips += 1
    health[link].time = health[link].time + max(.zero, trip)
  }

  /// Records a received heartbeat in the link's loss statistics. Call this only while the link is up. Counting
  /// heartbeats while it is down would make a recovered link look lossy, and would understate the loss of a
  /// flapping link.
  private mutating func record(_ number: UInt32, after last: UInt32, over link: Int) {
    if number > last {
      let distance = UInt64(number - last)
      health[link].received = distance < 64 ? health[link].received << distance | 1 : 1
    } else {
      // This hello arrived out of order.
      health[link].received |= 1 << UInt64(min(63, last - number))
    }
  }

  /// Returns the next heartbeat to send over a link.
  package func hello(over link: Int, registry: UInt64, at now: Instant) -> Hello {
    let ago = health[link].last > 0 ? (now - health[link].lastAt).count / 1_000 : 0
    return Hello(
      number: round, heard: health[link].last, ago: UInt32(clamping: ago),
      missed: UInt8(64 - health[link].received.nonzeroBitCount), registry: registry)
  }

  /// Ends the current heartbeat round, updates the link states, and starts the next round.
  ///
  /// - Parameter change: called for each link that changes its state.
  package mutating func endRound(at now: Instant, _ change: (_ link: Int, _ isUp: Bool) -> Void) {
    round += 1
    sentAt[Int(round % 8)] = now
    for link in health.indices {
      health[link].streak = health[link].heard == health[link].isUp ? 0 : health[link].streak + 1
      health[link].heard = false
      guard health[link].streak >= Self.missedHellos else { continue }
      health[link].streak = 0
      health[link].isUp.toggle()
      change(link, health[link].isUp)
    }
  }

  package func isUp(_ link: Int) -> Bool { health[link].isUp }

  /// Returns the load that the neighbor last reported.
  func load(over link: Int) -> NodeLoad { health[link].load }

  /// Returns the link's loss rate over the last 64 heartbeats, in ppm. Uses the direction with the higher loss.
  package func loss(over link: Int) -> UInt64 {
    UInt64(max(64 - health[link].received.nonzeroBitCount, Int(health[link].missed))) * 1_000_000 / 64
  }

  /// Returns the mean round-trip time since the last call, or nil if no round trip completed.
  package mutating func takeLatency(over link: Int) -> Nanoseconds? {
    defer {
      health[link].trips = 0
      health[link].time = .zero
    }
    guard health[link].trips > 0 else { return nil }
    health[link].roundTrip = health[link].time / Int64(health[link].trips)
    return health[link].roundTrip
  }

  /// Returns a degradation score for each link that is up, in ascending order. The score is the link's loss rate in
  /// percent. If the round-trip time exceeds 25 % of `timeout`, that percentage is added to the score.
  func damage(timeout: Nanoseconds) -> [Int] {
    health.indices.filter(isUp).map { link in
      let delay = min(health[link].roundTrip.seconds / timeout.seconds, 1)
      return Int(loss(over: link) / 10_000) + (delay > 0.25 ? Int(delay * 100) : 0)
    }.sorted()
  }
}
