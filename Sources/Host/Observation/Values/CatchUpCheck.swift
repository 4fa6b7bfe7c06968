import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives

/// Checks that all nodes catch up at the end of a run, and that none repeats work without progress.
struct CatchUpCheck {
  /// Returns the repetitions of a piece of work, and the time that they must span, before they count as a loop. A backlog
  /// of delayed messages can cause many repetitions at once, and split votes can cause several terms in a row.
  private static func loopThreshold(of work: String) -> (count: Int, time: Nanoseconds) {
    work == ValueName.term ? (20, .seconds(3)) : (10, .milliseconds(500))
  }

  private struct Node {
    let name: String
    var position: (number: ReportedNumber, text: String)?
    var work: [String: String] = [:]
    /// The changes of each work value since the node's last progress or the last fault.
    var repetitions: [String: (count: Int, since: Instant)] = [:]
  }

  enum Result {
    case caughtUp(String, Evidence)
    case failed(String, clues: [Clue])
    case unknown(String)
  }

  let value: String
  private let work: [String]
  private var nodes: [Int: Node] = [:]
  /// The roles whose nodes must catch up: those in which a node reports the value, or is configured to.
  private var roles: Set<String> = []
  /// The position that all nodes must reach, and the time at which the wait for them began.
  private var target: (number: ReportedNumber, text: String, name: String, since: Instant)?
  /// The furthest position of any node when the last fault ended.
  private var positionAtHeal: ReportedNumber?
  private var invalidText: String?
  private(set) var result: Result?

  init(_ value: String, work: [String]) {
    self.value = value
    self.work = work
  }

  /// Called when a node's server starts. `isDeclared` tells whether the node is configured to report the value.
  mutating func observeStart(of node: Int, named name: String, isDeclared: Bool) {
    nodes[node] = Node(name: name)
    if isDeclared { roles.insert(Hosts.role(of: name)) }
  }

  /// Forgets the repetitions so far, because a fault explains them.
  mutating func observeFault() {
    for node in nodes.keys { nodes[node]?.repetitions = [:] }
    positionAtHeal = furthestPosition
  }

  private var furthestPosition: ReportedNumber? { nodes.values.lazy.compactMap(\.position?.number).max() }

  /// Whether a node is behind another one, and has nothing that was added after the last fault.
  func isLagging(_ node: Int) -> Bool {
    guard let position = nodes[node]?.position?.number, let furthestPosition, let positionAtHeal else {
      return false
    }
    return position < furthestPosition && position <= positionAtHeal
  }

  package mutating func observe(_ observation: ValueObservation) {
    let values = observation.report.values
    let role = Hosts.role(of: observation.name)
    if values[value] != nil { roles.insert(role) }
    guard roles.contains(role) else { return }
    var node = nodes[observation.node] ?? Node(name: observation.name)
    defer { nodes[observation.node] = node }
    if let text = values[value], text != node.position?.text {
      guard let number = ReportedNumber(text) else { return invalidText = invalidText ?? text }
      node.position = (number, text)
      node.repetitions = [:]
    }
    for name in work {
      guard let text = values[name], node.work.updateValue(text, forKey: name) != text else { continue }
      node.repetitions[name, default: (0, observation.at)].count += 1
      let threshold = Self.loopThreshold(of: name)
      guard result == nil, let (count, since) = node.repetitions[name], count >= threshold.count,
        observation.at - since >= threshold.time
      else { continue }
      let position = node.position.map { "stayed at \($0.text)" } ?? "was not reported"
      result = .failed(
        "\(node.name) repeats work without progress: from \(HumanFormat.moment(since.nanoseconds)) to "
          + "\(HumanFormat.moment(observation.at.nanoseconds)), without a fault, its \(name) changed \(count) times "
          + "and its \(value) \(position)", clues: [.kind("endless"), .name(name)])
    }
  }

  /// Decides the result once all of `present` have caught up, or `limit` has passed since the first call.
  mutating func poll(_ present: [Int], at now: Instant, limit: (_ firstCall: Instant) -> Nanoseconds) {
    guard result == nil else { return }
    if let invalidText {
      return result = .unknown("found '\(invalidText)' as the value '\(value)'; expected a number")
    }
    let members = present.compactMap { nodes[$0] }.filter { roles.contains(Hosts.role(of: $0.name)) }
    let positions = members.compactMap { node in node.position.map { ($0.number, $0.text, node.name, now) } }
    target = target ?? positions.max { $0.0 < $1.0 }
    guard let target, members.count >= min(2, present.count) else {
      return result = .unknown("fewer than two nodes reported '\(value)' since their last start")
    }
    let lagging = members.filter { $0.position.map { $0.number < target.number } ?? true }
    guard let first = lagging.first else {
      let positions = present.filter { nodes[$0]?.position != nil }.map { Evidence.Observation(of: $0, at: now) }
      return result = .caughtUp("all nodes reached \(value) \(target.text)", Evidence(.values, positions))
    }
    let limit = limit(target.since)
    guard now - target.since >= limit else { return }
    guard let node = lagging.first(where: { $0.position != nil }), let position = node.position else {
      return result = .unknown("\(first.name) did not report '\(value)' since its last start")
    }
    result = .failed(
      "\(node.name) did not catch up: its \(value) was \(position.text), although \(target.name) had reached "
        + "\(target.text) more than \(HumanFormat.duration(limit.count)) earlier", clues: [.kind("lagging")])
  }
}
