import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// The invariants that `GossipChecker` checks.
package enum GossipInvariant {
  /// A node knows and sends only rumors that a request has begun at some node.
  package static let nothingInvented: StaticText = "nothing-invented"
  /// After every restart, a node still knows the rumors that it had sent to others or acknowledged as begun.
  package static let nothingForgotten: StaticText = "nothing-forgotten"
  /// A node forgets no rumor until it restarts.
  package static let knowledgeGrows: StaticText = "knowledge-grows"
}

/// Checks a gossip cluster. It also records since when each node has known each rumor, which is how spreading is
/// measured.
public struct GossipChecker: Checker {
  public typealias Watched = Gossip

  let nodes: Int
  /// Ascending by number.
  package internal(set) var rumours: [Rumour] = []
  var views: ContiguousArray<GossipView>
  /// For each node: whether it is down and the content of its disk was lost.
  private var forgetful: ContiguousArray<Bool>
  /// Numbers of rumors that no request began, ascending. Each is reported once.
  var invented: [UInt64] = []
  public private(set) var violations: [Violation] = []

  /// - Parameter nodes: the number of nodes, which are the processes `0..<nodes`.
  public init(nodes: Int) {
    self.nodes = nodes
    views = ContiguousArray(repeating: GossipView(), count: nodes)
    forgetful = ContiguousArray(repeating: false, count: nodes)
  }

  /// The number of rumors that were acknowledged and that no node knows any more.
  package var lostRumours: Int { rumours.count { $0.spread.isLost(forgetful) } }

  public mutating func observe(
    _ input: Input<Gossip>, effects: borrowing Effects<Gossip>, program: borrowing Gossip, process: Int,
    at now: Instant
  ) {
    guard process < nodes else { return }
    switch input {
    case .started:
      views[process].crash()
      forgetful[process] = false
      learn(program.known, process, now, inNewLife: true)
    case .request(let request, let rumour):
      views[process].ask(request, about: rumour.number)
      begin(rumour.number, now)
      learn(program.known, process, now)
    case .writeCompleted(let token):
      views[process].completed = token
      for told in views[process].complete(token) { tell(told, process, now) }
    default: break
    }
    if program.known.count != views[process].known { learn(program.known, process, now) }
    if !effects.items.isEmpty { survey(effects, process, now) }
  }

  public mutating func observeCrash(process: Int, at now: Instant) {
    guard process < nodes else { return }
    views[process].crash()
  }

  public mutating func observeForgetting(process: Int) {
    guard process < nodes else { return }
    for position in rumours.indices { rumours[position].told[process] = false }
    forgetful[process] = true
  }

  mutating func record(
    _ invariant: StaticText, _ process: Int, _ now: Instant, _ detail: @autoclosure () -> String
  ) {
    guard violations.count < Violation.most else { return }
    violations.append(Violation(invariant: invariant, at: now, process: process, detail: detail()))
  }

  /// The rumor's index in `rumours`, or the index at which to insert it.
  func place(of number: UInt64) -> (position: Int, isKnown: Bool) {
    let place = rumours.indices.partitioningIndex { rumours[$0].number >= number }
    return (place, place < rumours.count && rumours[place].number == number)
  }

  private mutating func begin(_ number: UInt64, _ now: Instant) {
    let (position, isKnown) = place(of: number)
    if !isKnown { rumours.insert(Rumour(number: number, begunAt: now, nodes: nodes), at: position) }
  }
}

/// A rumor, and which nodes must not forget it.
package struct Rumour: Sendable {
  package internal(set) var spread: Spread
  /// For each node: whether it has sent the rumor to others or acknowledged it.
  var told: [Bool]

  init(number: UInt64, begunAt: Instant, nodes: Int) {
    spread = Spread(number: number, begunAt: begunAt, nodes: nodes)
    told = Array(repeating: false, count: nodes)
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
  /// The number of rumors in its last message, and the write that the message waited for.
  private var offered: (count: Int, after: WriteToken?) = (0, nil)
  /// Requests that the node has not answered yet.
  private var asked: [(request: RequestID, number: UInt64)] = []
  /// Rumours in messages that wait for a write.
  private var waiting: [(token: WriteToken, rumours: [UInt64])] = []

  /// Whether a message with `count` rumors that waits for `token` differs from the last one. Repeated messages are not
  /// checked again.
  mutating func offers(_ count: Int, after token: WriteToken?) -> Bool {
    if offered == (count, token) { return false }
    offered = (count, token)
    return true
  }

  mutating func ask(_ request: RequestID, about number: UInt64) { asked.append((request, number)) }

  mutating func answer(_ request: RequestID) -> UInt64? {
    asked.firstIndex { $0.request == request }.map { asked.remove(at: $0).number }
  }

  mutating func wait(_ rumours: [UInt64], for token: WriteToken) { waiting.append((token, rumours)) }

  mutating func complete(_ token: WriteToken) -> [[UInt64]] {
    guard !waiting.isEmpty else { return [] }
    let done = waiting.filter { $0.token <= token }.map(\.rumours)
    waiting.removeAll { $0.token <= token }
    return done
  }

  mutating func crash() { self = GossipView() }
}

extension GossipChecker {
  @inlinable
  public var isViolated: Bool { !violations.isEmpty }
}
