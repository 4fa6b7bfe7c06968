import FaultlinePrimitives
import FaultlineRouting
import Testing

func node(_ number: Int) -> NodeID { NodeID(UInt32(number)) }

/// Random numbers for a test.
struct SeededRandom {
  private let choices: Choices
  private var count: UInt64 = 0

  init(_ seed: UInt64) { choices = Choices(seed: seed) }

  mutating func below(_ bound: Int) -> Int {
    count += 1
    return Int(choices.choose(Purpose(999, "test"), Entities(0), count, below: UInt64(bound)))
  }
}

extension RoutingSettings {
  /// Returns the default settings with `change` applied.
  static func with(_ change: (inout RoutingSettings) -> Void) -> RoutingSettings {
    var settings = standard
    change(&settings)
    return settings
  }
}

extension Topology {
  var edgeCount: Int { (0..<nodes).reduce(0) { $0 + degree(of: node($1)) } / 2 }

  /// Whether there is a path between every two nodes.
  var isConnected: Bool {
    var reached: Set<NodeID> = [node(0)]
    var frontier = [node(0)]
    while reached.count < nodes, let next = frontier.popLast() {
      for neighbor in neighbors(of: next) where reached.insert(neighbor).inserted { frontier.append(neighbor) }
    }
    return reached.count == nodes
  }
}

extension LinkState {
  mutating func linkDown(_ neighbor: NodeID, _ actions: inout Outbox<Action>) {
    linksChanged([.down(neighbor)], &actions)
  }

  mutating func linkUp(_ neighbor: NodeID, _ actions: inout Outbox<Action>) {
    linksChanged([.up(neighbor)], &actions)
  }

  mutating func linkCost(_ neighbor: NodeID, _ cost: UInt32, _ actions: inout Outbox<Action>) {
    linksChanged([.cost(neighbor, cost)], &actions)
  }
}

/// Routing nodes on a network with 1 ms of latency per hop, which encodes and decodes every message.
struct Mesh {
  static let hop = Nanoseconds.milliseconds(1)

  let topology: Topology
  let settings: RoutingSettings
  var nodes: [LinkState]
  private(set) var now = Instant.zero
  private var timers: [Instant]
  private var wire: [(at: Instant, from: NodeID, to: NodeID, kind: UInt8, bytes: [UInt8])] = []
  private var arrived = 0
  /// Cut links, in both directions.
  private var cuts: Set<[Int]> = []
  /// The percentage of messages that are lost.
  var loss = 0
  /// Decides whether a message that was not lost is delivered.
  var passes: @Sendable (_ from: Int, _ to: Int) -> Bool = { _, _ in true }
  private var draws = SeededRandom(1)
  private(set) var sent = 0
  /// How often each node reported that its routes changed.
  private(set) var changes: [Int]

  init(_ topology: Topology, settings: RoutingSettings = .standard) {
    self.topology = topology
    self.settings = settings
    nodes = (0..<topology.nodes).map { LinkState(id: node($0), topology: topology, settings: settings) }
    timers = .init(repeating: .zero, count: nodes.count)
    changes = .init(repeating: 0, count: nodes.count)
    for index in nodes.indices { step(index) { $0.start(&$1) } }
  }

  init(_ nodes: Int, _ shape: Shape, settings: RoutingSettings = .standard) throws {
    self.init(try Topology(nodes: nodes, shape: shape), settings: settings)
  }

  @discardableResult
  mutating func step(_ index: Int, _ event: (inout LinkState, inout Outbox<Action>) -> Void) -> [Action] {
    var made = Outbox<Action>()
    event(&nodes[index], &made)
    let actions = Array(made)
    for action in actions {
      switch action {
      case .send(let message, let to): carry(message, from: index, to: to.index)
      case .setTimer(let after): timers[index] = now + after
      case .routesChanged: changes[index] += 1
      }
    }
    return actions
  }

  private mutating func carry(_ message: Message, from: Int, to: Int) {
    precondition(topology.contains(link: node(from), node(to)), "messages must go to neighbors")
    sent += 1
    guard !cuts.contains([from, to]), passes(from, to), loss == 0 || draws.below(100) >= loss else { return }
    var writer = WireWriter()
    message.encode(into: &writer)
    wire.append((now + Self.hop, node(from), node(to), message.kind, writer.bytes))
  }

  /// Delivers the next message if it arrives by `end`.
  private mutating func deliver(by end: Instant) -> Bool {
    guard arrived < wire.count, wire[arrived].at <= end else { return false }
    let (at, from, to, kind, bytes) = wire[arrived]
    arrived += 1
    now = at
    var reader = WireReader(bytes)
    let message = try! Message.decode(kind: kind, from: &reader)
    step(to.index) { $0.receive(message, from: from, &$1) }
    return true
  }

  /// Delivers messages until none is in flight; no timer fires.
  mutating func settle() { while deliver(by: Instant(nanoseconds: .max)) {} }

  mutating func run(for length: Nanoseconds) {
    let end = now + length
    while true {
      let next = timers.indices.min { (timers[$0], $0) < (timers[$1], $1) }!
      if deliver(by: min(end, timers[next])) { continue }
      guard timers[next] <= end else { break }
      now = timers[next]
      step(next) { $0.timerFired(&$1) }
    }
    now = end
  }

  // MARK: Faults

  mutating func cut(_ links: [[Int]]) {
    for link in links { cuts.formUnion([[link[0], link[1]], [link[1], link[0]]]) }
    notice(links) { .down($0) }
  }

  mutating func heal(_ links: [[Int]]) {
    for link in links { cuts.subtract([[link[0], link[1]], [link[1], link[0]]]) }
    notice(links) { .up($0) }
  }

  /// Reports to each node all its changed links in one event.
  private mutating func notice(_ links: [[Int]], _ change: (NodeID) -> LinkChange) {
    for index in nodes.indices {
      let changes = links.flatMap { link in link[0] == index ? [link[1]] : link[1] == index ? [link[0]] : [] }
        .map { change(node($0)) }
      if !changes.isEmpty { step(index) { $0.linksChanged(changes, &$1) } }
    }
  }

  /// Restarts a node with empty state; it notices cut links again immediately.
  mutating func restart(_ index: Int) {
    nodes[index] = LinkState(id: node(index), topology: topology, settings: settings)
    let down = topology.neighbors(of: node(index)).filter { cuts.contains([index, $0.index]) }
    step(index) { $0.linksChanged(down.map { .down($0) }, &$1) }
    step(index) { $0.start(&$1) }
  }

  // MARK: Expected state

  var links: [[Int]] {
    (0..<topology.nodes).flatMap { first in
      topology.neighbors(of: node(first)).filter { $0.index > first }.map { [first, $0.index] }
    }
  }

  func isCut(_ first: Int, _ second: Int) -> Bool { cuts.contains([first, second]) }

  /// For each node, the lowest node that it can reach.
  var components: [Int] {
    var piece = Array(nodes.indices)
    var isChanging = true
    while isChanging {
      isChanging = false
      for link in links where !isCut(link[0], link[1]) && piece[link[0]] != piece[link[1]] {
        let lower = min(piece[link[0]], piece[link[1]])
        (piece[link[0]], piece[link[1]]) = (lower, lower)
        isChanging = true
      }
    }
    return piece
  }

  /// Whether all nodes that can reach each other have the same advertisements and know which of their links are
  /// cut.
  var agrees: Bool {
    let components = components
    return nodes.indices.allSatisfy { index in
      let isSame = nodes[index].adverts == nodes[components[index]].adverts
      return isSame
        && links.allSatisfy { link in
          components[link[0]] != components[index] && components[link[1]] != components[index]
            || nodes[index].isUp(link: node(link[0]), node(link[1])) == !isCut(link[0], link[1])
        }
    }
  }

  /// The node where a packet ends if each node forwards it by its own routes; nil if it loops forever.
  mutating func packet(from source: Int, to destination: Int) -> Int? {
    var position = source
    for _ in nodes.indices {
      guard position != destination, let hop = nodes[position].nextHop(to: node(destination)),
        !isCut(position, hop.index)
      else { return position }
      position = hop.index
    }
    return position == destination ? position : nil
  }

  /// Pairs of nodes with wrong routes: a packet must arrive if there is a path, and stay at its source otherwise.
  mutating func misroutedPairs() -> [[Int]] {
    let components = components
    var strays: [[Int]] = []
    for source in nodes.indices {
      for destination in nodes.indices {
        let end = packet(from: source, to: destination)
        if end != (components[source] == components[destination] ? destination : source) {
          strays.append([source, destination])
        }
      }
    }
    return strays
  }

  var digest: Digest {
    var digest = Digest()
    digest.fold(bytes: Array("\(nodes) \(sent)".utf8))
    return digest
  }
}

extension Mesh: CustomTestStringConvertible {
  var testDescription: String { "\(nodes.count) nodes after \(now.nanoseconds / 1_000_000) ms" }
}
