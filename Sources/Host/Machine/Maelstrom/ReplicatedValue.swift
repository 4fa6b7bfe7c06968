import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios

/// The client-visible state of a set, counter or log collection that every node replicates. Replicas may differ
/// temporarily, but must converge once updates stop.
struct ReplicatedValue: Sendable {
  /// Bounds on the time at which a change reached a node. A read shows only that the change arrived at some time
  /// after the previous read, whereas the node's incoming messages reveal the exact time.
  private struct Arrival: Sendable {
    /// The time at which the client sent the last read whose response did not yet include the change.
    var missedAt = Instant.zero
    /// The first time after `missedAt` at which the node received a message containing the value, or nil if it
    /// received none.
    var receivedAt: Instant?
  }

  private struct Change: Sendable {
    let value: Int64
    let begunAt: Instant
    var end: (kind: OutcomeKind, at: Instant)?
    /// For each node, the time at which the change became visible to reads, or nil if it is not visible.
    var knownAt: [Instant?]
    /// For each node, the earliest and latest time at which the change may have arrived.
    var arrivals: [Arrival]
    /// The time at which the client's request first reached a node, or nil if it has not arrived.
    var firstReceivedAt: Instant?

    /// A record of how the change propagated to the nodes, measured from when the client received the response.
    var spread: Spread {
      var spread = Spread(number: UInt64(value), begunAt: end?.at ?? begunAt, nodes: knownAt.count)
      spread.isAcknowledged = end?.kind == .ok
      spread.knownAt = zip(knownAt, arrivals).map { read, arrival in read.map { arrival.receivedAt ?? $0 } }
      return spread
    }
  }

  /// The ID of a counter's single `Spread`, which tracks whether each node has the final value.
  static let counterSpreadID = UInt64.max

  private let isCounter: Bool
  private var changes: [Change] = []
  /// Indices into `changes`, keyed by request ID and by set element or log message.
  private var changeIndices: (byRequest: [UInt64: Int], byValue: [Int64: Int]) = ([:], [:])
  /// For each node, the time at which its latest completed read was sent. It is tracked because responses can
  /// arrive out of order.
  private var lastRequestedAt: [Instant]
  /// The counter value last read from each node, and the time at which that value was first read.
  private var sums: [(value: Int64, since: Instant, missedAt: Instant)?]

  init(nodes: Int, isCounter: Bool) {
    self.isCounter = isCounter
    lastRequestedAt = Array(repeating: .zero, count: nodes)
    sums = Array(repeating: nil, count: nodes)
  }

  mutating func begin(_ request: UInt64, _ value: Int64, at now: Instant) {
    changeIndices.byRequest[request] = changes.count
    if !isCounter { changeIndices.byValue[value] = changes.count }
    changes.append(
      Change(
        value: value, begunAt: now, knownAt: Array(repeating: nil, count: sums.count),
        arrivals: Array(repeating: Arrival(missedAt: now), count: sums.count)))
  }

  /// Records that a node received a message containing `value`.
  ///
  /// - Parameter sender: the sending node, or nil for a client or a service.
  mutating func recordReceipt(_ value: Int64, on node: Int, from sender: Int?, at now: Instant) {
    guard let index = changeIndices.byValue[value], changes[index].knownAt[node] == nil else { return }
    guard changes[index].arrivals[node].receivedAt == nil else { return }
    // If the sender does not have the value, the matching number is a coincidence.
    if let sender, changes[index].arrivals[sender].receivedAt == nil, changes[index].knownAt[sender] == nil {
      return
    }
    changes[index].arrivals[node].receivedAt = now
    if changes[index].firstReceivedAt == nil { changes[index].firstReceivedAt = now }
  }

  /// The nodes that never responded to a read of the whole value.
  var unread: [Int] { lastRequestedAt.indices.filter { lastRequestedAt[$0] == .zero } }

  mutating func end(_ request: UInt64, _ kind: OutcomeKind, at now: Instant) {
    if let index = changeIndices.byRequest[request] { changes[index].end = (kind, now) }
  }

  /// Records a node's response to a read of the whole value or to a log poll.
  mutating func read(_ reading: MaelstromClient.ReplicaRead, on node: Int, at now: Instant) {
    for (_, pairs) in reading.value.members {
      for message in pairs.elements.compactMap(\.elements.last?.integer) { recordRead(message, on: node, at: now) }
    }
    guard reading.requestedAt >= lastRequestedAt[node] else { return }
    let previousRequestTime = exchange(&lastRequestedAt[node], with: reading.requestedAt)
    if let list = reading.value.list { read(list, on: node, at: now) }
    if let sum = reading.value.integer, sums[node]?.value != sum { sums[node] = (sum, now, previousRequestTime) }
  }

  private mutating func read(_ list: [Value], on node: Int, at now: Instant) {
    var isRead = Array(repeating: false, count: changes.count)
    for case .integer(let element) in list {
      if let index = changeIndices.byValue[element] { isRead[index] = true }
    }
    for index in changes.indices {
      if !isRead[index] {
        changes[index].knownAt[node] = nil
        changes[index].arrivals[node].missedAt = max(changes[index].begunAt, lastRequestedAt[node])
        if let received = changes[index].arrivals[node].receivedAt, received < lastRequestedAt[node] {
          changes[index].arrivals[node].receivedAt = nil
        }
      } else if changes[index].knownAt[node] == nil {
        changes[index].knownAt[node] = now
      }
    }
  }

  /// Records that a node returned the message `value` in response to a log poll.
  private mutating func recordRead(_ value: Int64, on node: Int, at now: Instant) {
    if let index = changeIndices.byValue[value], changes[index].knownAt[node] == nil {
      changes[index].knownAt[node] = now
    }
  }

  /// The range of valid final counter values, given that unacknowledged changes may not have taken effect.
  private var possibleSums: ClosedRange<Int64> {
    let certain = changes.filter { $0.end?.kind == .ok }.reduce(0) { $0 + $1.value }
    let uncertain = changes.filter { $0.end?.kind ?? .info == .info }.map(\.value)
    return uncertain.reduce(certain) { $0 + min($1, 0) }...uncertain.reduce(certain) { $0 + max($1, 0) }
  }

  /// Measures how long each change takes to spread from the first node to all live nodes. If the messages do not
  /// show when a change reached a node, uses the time of the first read that returned the change, and reports the
  /// resulting uncertainty.
  func spreadTime(to live: [Int], until end: Instant) -> Figures {
    let byReads = Figures.spreadTime(spreads, live, until: end)
    var times: [(minimum: Nanoseconds, maximum: Nanoseconds)] = []
    if isCounter, let spread = spreads.first, let maximum = spread.time(to: live) {
      let missed = live.compactMap { sums[$0]?.missedAt }.max() ?? .zero
      times.append((min(maximum, max(.zero, missed - spread.begunAt)), maximum))
    }
    for change in changes where !isCounter && !live.isEmpty && live.allSatisfy({ change.knownAt[$0] != nil }) {
      let start = change.firstReceivedAt ?? change.begunAt
      let earliest = live.map { change.arrivals[$0].receivedAt ?? change.arrivals[$0].missedAt }.reduce(start, max)
      let latest = live.compactMap { change.arrivals[$0].receivedAt ?? change.knownAt[$0] }.reduce(earliest, max)
      times.append((earliest - start, latest - start))
    }
    let resolution = times.map { $0.maximum - $0.minimum }.max() ?? .zero
    return Figures(
      .spreadTime, times.map { Double($0.maximum.count) }, unfinished: byReads.unfinished,
      lowest: times.map { Double($0.minimum.count) },
      resolution: resolution > .zero ? Double(resolution.count) : nil)
  }

  var spreads: [Spread] {
    guard isCounter, !changes.isEmpty else { return changes.map(\.spread) }
    let final = possibleSums
    let last = changes.map { $0.end?.at ?? $0.begunAt }.max()!
    var spread = Spread(number: Self.counterSpreadID, begunAt: last, nodes: sums.count)
    spread.isAcknowledged = true
    spread.knownAt = sums.map { $0.flatMap { final.contains($0.value) ? max($0.since, last) : nil } }
    return [spread]
  }
}
