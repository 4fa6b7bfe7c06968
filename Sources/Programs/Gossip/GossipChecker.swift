import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// The invariants that `GossipChecker` checks.
package enum GossipInvariant {
  /// Every rumor that a node knows or sends originated in a client request to some node.
  package static let nothingInvented: StaticText = "nothing-invented"
  /// After every restart, a node still knows the rumors that it sent or acknowledged.
  package static let nothingForgotten: StaticText = "nothing-forgotten"
  /// A running node never forgets a rumor.
  package static let knowledgeGrows: StaticText = "knowledge-grows"
}

/// Checks a gossip cluster, and measures propagation by recording when each node learned each rumor.
public struct GossipChecker: Checker {
  public typealias Watched = Gossip

  let nodes: Int
  /// All started rumors, sorted by number.
  package internal(set) var rumors: [Rumor] = []
  var views: ContiguousArray<GossipView>
  /// For each node: whether it is down and the content of its disk was lost.
  private var hasLostDisk: ContiguousArray<Bool>
  /// The sorted IDs of rumors that appeared although no request started them. Each is reported only once.
  var invented: [UInt64] = []
  public private(set) var violations: [Violation] = []

  /// Creates a checker for a gossip cluster.
  ///
  /// - Parameter nodes: the number of nodes, which are the processes `0..<nodes`.
  public init(nodes: Int) {
    self.nodes = nodes
    views = ContiguousArray(repeating: GossipView(), count: nodes)
    hasLostDisk = ContiguousArray(repeating: false, count: nodes)
  }

  /// The number of rumors that were acknowledged and that no node knows any more.
  package var lostRumors: Int { rumors.count { $0.spread.isLost(hasLostDisk) } }

  public mutating func observe(
    _ input: Input<Gossip>, effects: borrowing Effects<Gossip>, program: borrowing Gossip, process: Int,
    at now: Instant
  ) {
    guard process < nodes else { return }
    switch input {
    case .started:
      views[process].crash()
      hasLostDisk[process] = false
      learn(program.known, process, now, afterRestart: true)
    case .request(let request, let rumor):
      views[process].recordRequest(request, about: rumor.number)
      begin(rumor.number, now)
      learn(program.known, process, now)
    case .writeCompleted(let token):
      views[process].completed = token
      for published in views[process].complete(token) { markPublished(published, process, now) }
    default: break
    }
    if program.known.count != views[process].known { learn(program.known, process, now) }
    if !effects.items.isEmpty { inspectEffects(effects, process, now) }
  }

  public mutating func observeCrash(process: Int, at now: Instant) {
    guard process < nodes else { return }
    views[process].crash()
  }

  public mutating func observeDataLoss(process: Int) {
    guard process < nodes else { return }
    for position in rumors.indices { rumors[position].published[process] = false }
    hasLostDisk[process] = true
  }

  mutating func record(
    _ invariant: StaticText, _ process: Int, _ now: Instant, _ detail: @autoclosure () -> String
  ) {
    guard violations.count < Violation.maxRecorded else { return }
    violations.append(Violation(invariant: invariant, at: now, process: process, detail: detail()))
  }

  /// The rumor's index in `rumors`, or the index at which to insert it.
  func index(of number: UInt64) -> (position: Int, isKnown: Bool) {
    let index = rumors.indices.partitioningIndex { rumors[$0].number >= number }
    return (index, index < rumors.count && rumors[index].number == number)
  }

  private mutating func begin(_ number: UInt64, _ now: Instant) {
    let (position, isKnown) = index(of: number)
    if !isKnown { rumors.insert(Rumor(number: number, begunAt: now, nodes: nodes), at: position) }
  }
}

/// Tracks a rumor's propagation and the nodes that must retain it across restarts.
package struct Rumor: Sendable {
  package internal(set) var spread: Spread
  /// For each node: whether it has sent the rumor to others or acknowledged it.
  var published: [Bool]

  init(number: UInt64, begunAt: Instant, nodes: Int) {
    spread = Spread(number: number, begunAt: begunAt, nodes: nodes)
    published = Array(repeating: false, count: nodes)
  }

  package var number: UInt64 { spread.number }

  package internal(set) var knownAt: [Instant?] {
    get { spread.knownAt }
    _modify { yield &spread.knownAt }
  }
}

/// What the checker knows about one node since its last start.
struct GossipView: Sendable {
  /// The number of rumors that the node knew after its last step.
  var known = 0
  var completed: WriteToken?
  /// The number of rumors in the node's last message, and the disk write that had to be durable before that message
  /// was sent.
  private var offered: (count: Int, after: WriteToken?) = (0, nil)
  /// Requests that the node has not responded to yet.
  private var pendingRequests: [(request: RequestID, number: UInt64)] = []
  /// The rumors in outgoing messages that are held back until a disk write completes, with the token of that write.
  private var waiting: [(token: WriteToken, rumors: [UInt64])] = []

  /// Records an outgoing message that carries `count` rumors and waits for the write `token`. Returns false if the
  /// previous message had the same count and token, in which case it need not be checked again.
  mutating func offers(_ count: Int, after token: WriteToken?) -> Bool {
    if offered == (count, token) { return false }
    offered = (count, token)
    return true
  }

  mutating func recordRequest(_ request: RequestID, about number: UInt64) {
    pendingRequests.append((request, number))
  }

  mutating func completeRequest(_ request: RequestID) -> UInt64? {
    pendingRequests.firstIndex { $0.request == request }.map { pendingRequests.remove(at: $0).number }
  }

  mutating func wait(_ rumors: [UInt64], for token: WriteToken) { waiting.append((token, rumors)) }

  mutating func complete(_ token: WriteToken) -> [[UInt64]] {
    guard !waiting.isEmpty else { return [] }
    let done = waiting.filter { $0.token <= token }.map(\.rumors)
    waiting.removeAll { $0.token <= token }
    return done
  }

  mutating func crash() { self = GossipView() }
}

extension GossipChecker {
  @inlinable
  public var isViolated: Bool { !violations.isEmpty }
}

// MARK: - Knowledge

extension GossipChecker {
  // MARK: Known rumors

  /// Compares the rumors that a node knows with all rumors started so far. Both lists are sorted, so one pass is
  /// enough.
  mutating func learn(_ known: [UInt64], _ process: Int, _ now: Instant, afterRestart: Bool = false) {
    views[process].known = known.count
    var next = 0
    for position in rumors.indices {
      let number = rumors[position].number
      while next < known.count, known[next] < number {
        reportInvented(known[next], process, now)
        next += 1
      }
      if next < known.count, known[next] == number {
        if rumors[position].knownAt[process] == nil { rumors[position].knownAt[process] = now }
        next += 1
      } else {
        lose(position, process, now, afterRestart: afterRestart)
      }
    }
    for number in known[next...] { reportInvented(number, process, now) }
  }

  private mutating func lose(_ position: Int, _ process: Int, _ now: Instant, afterRestart: Bool) {
    let rumor = rumors[position]
    if afterRestart, rumor.published[process] {
      record(
        GossipInvariant.nothingForgotten, process, now,
        "n\(process + 1) forgot rumor \(rumor.number) in a restart after it had sent or acknowledged it.")
    } else if !afterRestart, rumor.knownAt[process] != nil {
      record(
        GossipInvariant.knowledgeGrows, process, now,
        "n\(process + 1) forgot rumor \(rumor.number) without a restart.")
    }
    rumors[position].knownAt[process] = nil
    rumors[position].published[process] = false
  }

  private mutating func reportInvented(_ number: UInt64, _ process: Int, _ now: Instant) {
    let index = invented.firstIndex { $0 >= number } ?? invented.count
    guard index == invented.count || invented[index] != number else { return }
    invented.insert(number, at: index)
    record(
      GossipInvariant.nothingInvented, process, now,
      "n\(process + 1) knows rumor \(number), which no request started.")
  }

  // MARK: Sent rumors

  mutating func inspectEffects(_ effects: borrowing Effects<Gossip>, _ process: Int, _ now: Instant) {
    effects.items.forEachBorrowed { effect in
      switch effect {
      case .send(let message, _, let token, _):
        // What a node knows only grows until it restarts, so a message with the same number of rumors has the same
        // content.
        guard views[process].offers(message.rumors.count, after: token) else { return }
        offer(message.rumors, after: token, process, now)
      case .reply(let request, .begun):
        if let number = views[process].completeRequest(request) {
          markPublished([number], process, now)
          let (position, isKnown) = index(of: number)
          if isKnown { rumors[position].spread.isAcknowledged = true }
        }
      default: break
      }
    }
  }

  private mutating func offer(
    _ published: [UInt64], after token: WriteToken?, _ process: Int, _ now: Instant
  ) {
    guard let token, views[process].completed.map({ token > $0 }) ?? true else {
      return markPublished(published, process, now)
    }
    views[process].wait(published, for: token)
  }

  mutating func markPublished(_ published: [UInt64], _ process: Int, _ now: Instant) {
    for number in published {
      let (position, isKnown) = index(of: number)
      if isKnown { rumors[position].published[process] = true } else { reportInvented(number, process, now) }
    }
  }
}
