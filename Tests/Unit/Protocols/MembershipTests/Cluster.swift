import FaultlineMembership
import FaultlinePrimitives

/// SplitMix64: reproducible random numbers for tests.
struct SeededRandom: DrawSource {
  var state: UInt64

  init(_ seed: UInt64) { state = seed }

  mutating func next() -> UInt64 {
    state &+= 0x9E37_79B9_7F4A_7C15
    return avalanche(state)
  }

  mutating func draw(below bound: UInt64) -> UInt64 { next().multipliedFullWidth(by: bound).high }
}

/// A group of members in one thread: messages take a fixed time or are lost, and timers are exact.
struct Cluster {
  enum EventKind {
    case message(Membership.Message, from: NodeID, to: NodeID)
    case timer(NodeID, Membership.Timer, setting: UInt32)
  }

  struct Event {
    let at: Instant
    let number: UInt64
    let eventKind: EventKind

    static func < (left: Event, right: Event) -> Bool { (left.at, left.number) < (right.at, right.number) }
  }

  struct Observation: Equatable {
    let at: Instant
    let by: NodeID
    let action: Membership.Action
  }

  static let delay = Nanoseconds.milliseconds(10)

  let settings: Membership.Settings
  var members: [Membership]
  var now = Instant.zero
  var draws: SeededRandom
  /// The message loss rate, per thousand.
  var lossPerThousand: UInt64 = 0
  var crashed: [Bool]
  var paused: [Bool]
  /// Links that lose all messages, in both directions.
  var cut: [(NodeID, NodeID)] = []
  var observations: [Observation] = []
  var messages = 0
  private var heap: [Event] = []
  private var events: UInt64 = 0
  private var timerGenerations: [UInt32]
  private var waiting: [[EventKind]]
  private var actions = Outbox<Membership.Action>()

  init(_ count: Int, seed: UInt64, _ settings: Membership.Settings = .standard) {
    self.settings = settings
    draws = SeededRandom(seed)
    members = (0..<count).map { Membership(id: NodeID(UInt32($0)), members: count, settings: settings) }
    crashed = Array(repeating: false, count: count)
    paused = crashed
    waiting = Array(repeating: [], count: count)
    timerGenerations = Array(repeating: 0, count: count * 3)
    for node in members.indices { start(NodeID(UInt32(node))) }
  }

  // MARK: Faults

  mutating func crash(_ node: NodeID) { crashed[node.index] = true }

  /// Restarts a member with empty state.
  mutating func restart(_ node: NodeID) {
    crashed[node.index] = false
    members[node.index] = Membership(id: node, members: members.count, settings: settings)
    for timer in Membership.Timer.allCases { timerGenerations[position(node, timer)] += 1 }
    start(node)
  }

  mutating func pause(_ node: NodeID) { paused[node.index] = true }

  /// Resumes a member, which now handles all messages and timers that came during the pause.
  mutating func resume(_ node: NodeID) {
    paused[node.index] = false
    let late = waiting[node.index]
    waiting[node.index] = []
    for eventKind in late { handle(eventKind) }
  }

  // MARK: Running

  mutating func run(for length: Nanoseconds) { run(until: now + length) }

  /// Runs until `end` returns true or `limit` is reached, and returns whether `end` returned true.
  @discardableResult
  mutating func run(until limit: Instant, orUntil end: (Cluster) -> Bool = { _ in false }) -> Bool {
    while let first = heap.first, first.at <= limit {
      if end(self) { return true }
      now = first.at
      popFirst()
      handle(first.eventKind)
    }
    now = limit
    return end(self)
  }

  /// Handles one event. Returns false if none is left.
  mutating func step() -> Bool {
    guard let first = heap.first else { return false }
    now = first.at
    popFirst()
    handle(first.eventKind)
    return true
  }

  private mutating func start(_ node: NodeID) {
    members[node.index].start(at: now, &draws, &actions)
    executeActions(node)
  }

  private mutating func handle(_ eventKind: EventKind) {
    let node: NodeID
    switch eventKind {
    case .message(_, _, let receiver): node = receiver
    case .timer(let owner, let timer, let setting):
      guard timerGenerations[position(owner, timer)] == setting else { return }
      node = owner
    }
    guard !crashed[node.index] else { return }
    if paused[node.index] {
      waiting[node.index].append(eventKind)
      return
    }
    switch eventKind {
    case .message(let message, let sender, _):
      members[node.index].receive(message, from: sender, at: now, &actions)
    case .timer(_, let timer, _): members[node.index].fired(timer, at: now, &draws, &actions)
    }
    executeActions(node)
  }

  private mutating func executeActions(_ node: NodeID) {
    while let action = actions.popFirst() {
      switch action {
      case .send(let message, let receiver):
        messages += 1
        if isLost(node, receiver) { continue }
        push(now + Self.delay, .message(message, from: node, to: receiver))
      case .setTimer(let timer, let after):
        timerGenerations[position(node, timer)] += 1
        push(now + after, .timer(node, timer, setting: timerGenerations[position(node, timer)]))
      case .cancelTimer(let timer): timerGenerations[position(node, timer)] += 1
      default: observations.append(Observation(at: now, by: node, action: action))
      }
    }
  }

  private mutating func isLost(_ sender: NodeID, _ receiver: NodeID) -> Bool {
    if cut.contains(where: { $0 == (sender, receiver) || $0 == (receiver, sender) }) { return true }
    return lossPerThousand > 0 && draws.draw(below: 1_000) < lossPerThousand
  }

  private func position(_ node: NodeID, _ timer: Membership.Timer) -> Int { node.index * 3 + Int(timer.rawValue) }

  // MARK: Results

  var alive: [Membership] { members.filter { !crashed[$0.id.index] } }

  /// Whether every running member considers `node` to have this status.
  func allConsider(_ node: NodeID, _ status: Membership.Status) -> Bool {
    alive.allSatisfy { $0.id == node || $0.status(of: node) == status }
  }

  var allConsiderAllAlive: Bool { alive.allSatisfy { $0.suspectCount == 0 && $0.deadCount == 0 } }

  var suspicions: Int { observations.count { if case .suspected = $0.action { true } else { false } } }
  var confirmations: Int { observations.count { if case .confirmed = $0.action { true } else { false } } }
  var refutations: Int { observations.count { if case .refuted = $0.action { true } else { false } } }

  var digest: Digest {
    var digest = Digest()
    digest.fold(bytes: Array("\(members) \(messages) \(observations)".utf8))
    return digest
  }

  // MARK: The event queue, a binary heap

  private mutating func push(_ at: Instant, _ eventKind: EventKind) {
    events += 1
    heap.append(Event(at: at, number: events, eventKind: eventKind))
    var position = heap.count - 1
    while position > 0, heap[position] < heap[(position - 1) / 2] {
      heap.swapAt(position, (position - 1) / 2)
      position = (position - 1) / 2
    }
  }

  private mutating func popFirst() {
    heap.swapAt(0, heap.count - 1)
    heap.removeLast()
    var position = 0
    while true {
      var least = position
      for child in [2 * position + 1, 2 * position + 2] where child < heap.count && heap[child] < heap[least] {
        least = child
      }
      if least == position { return }
      heap.swapAt(position, least)
      position = least
    }
  }
}

func n(_ number: UInt32) -> NodeID { NodeID(number) }

extension Membership.Settings {
  /// Returns the default settings with `change` applied.
  static func with(_ change: (inout Membership.Settings) -> Void) -> Membership.Settings {
    var settings = standard
    change(&settings)
    return settings
  }
}

func settings(_ selection: Membership.TargetSelection, proxies: Int = 3) -> Membership.Settings {
  .with { ($0.proxies, $0.targetSelection) = (proxies, selection) }
}
