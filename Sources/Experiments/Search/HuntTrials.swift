import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineWorld

/// The runs of a hunt. Each is the scenario with a seed and timed faults of its own, and depends only on its number.
///
/// A run uses a few of the kinds of faults, because some kinds hide the effects of others ("Swarm Testing", Groce et al., 2012).
/// Counts, lengths and delays are uniform on a logarithmic scale, since the timeouts of the program are not known.
package struct HuntTrials: Sendable {
  private static let mostFaults = 24
  /// The steps of one clock add up.
  private static let mostClockSteps = 2

  /// Without faults, and without the expectations that any fault may break.
  package let calm: Scenario
  /// Those that the program can have.
  package private(set) var kinds: [HuntPlan.Kind] = []
  package let plan: HuntPlan
  /// All faults begin and end in it.
  package let window: Range<Instant>
  private let choices: Choices
  private let context: FaultContext

  package init(_ scenario: Scenario, seed: UInt64) {
    plan = scenario.hunt ?? HuntPlan()
    calm = scenario.changed {
      ($0.faults, $0.choices, $0.hunt, $0.sweep) = ([], [], nil, nil)
      $0.expectations = $0.expectationsUnderAnyFault
    }
    choices = Choices(seed: seed)
    context = ScenarioReader.faultContext(of: calm)
    window = Self.window(of: calm)
    kinds = plan.kinds.filter { kind in
      var draws = Draws(choices, trial: 0)
      let nodes = victims(&draws)
      return (0..<20).contains { _ in fault(kind, id: 1, at: window.lowerBound, among: nodes, &draws) != nil }
    }
  }

  /// Clients have some time before the first fault, and the cluster has the time that it is given to recover after the last one.
  private static func window(of scenario: Scenario) -> Range<Instant> {
    let work = scenario.operationWindow ?? .zero..<(.zero + scenario.duration)
    let length = work.upperBound - work.lowerBound
    let bounds = scenario.expectations.compactMap { expectation -> Nanoseconds? in
      switch expectation {
      case .recovers(let bound, _), .converges(let bound): bound
      default: nil
      }
    }
    let rest = min(length / 2, length / 10 + (bounds.max() ?? .zero))
    let start = work.lowerBound + length / 20
    return start..<max(start + Nanoseconds(1), min(scenario.healAt, work.upperBound - rest))
  }

  package func scenario(of number: Int) -> Scenario {
    var draws = Draws(choices, trial: UInt64(number))
    let nodes = victims(&draws)
    // The scenario's actions follow the kinds.
    let weights = kinds.map(weight(of:)) + plan.actions.map { 2 * Int(min($0.weight, 100)) }
    let all = weights.enumerated().flatMap { Array(repeating: $0, count: $1) }
    let used = all.isEmpty ? [] : (0..<draws.logarithmic(1...weights.count)).map { _ in draws.one(of: all) }
    var faults: [PlannedFault] = []
    var moments: [Instant] = []
    for id in 1...UInt32(draws.logarithmic(3...Self.mostFaults)) where !used.isEmpty {
      let (source, at) = (draws.one(of: used), start(near: moments, &draws))
      let steps = faults.count { $0.actions[0].kind == HuntPlan.Kind.clock.rawValue }
      if kinds.firstIndex(of: .clock) == source, steps >= Self.mostClockSteps { continue }
      let new =
        source < kinds.count
        ? fault(kinds[source], id: id, at: at, among: nodes, &draws)
        : action(plan.actions[source - kinds.count], id: id, at: at, &draws)
      guard let new else { continue }
      faults.append(new)
      moments += [new.times.lowerBound, new.times.upperBound]
    }
    let seed = UInt64(draws.below(1_000_000_000))
    return calm.changed {
      $0.faults = faults.sorted { ($0.times.lowerBound, $0.id) < ($1.times.lowerBound, $1.id) }
      $0.seed = seed
      $0.expectations = Self.extending($0.expectations, after: faults)
    }
  }

  /// How often a kind is used. A single node has only its clients on the network.
  private func weight(of kind: HuntPlan.Kind) -> Int {
    let isAlone = calm.cluster.nodes.count == 1
    switch kind {
    case .power: return isAlone ? 8 : 4
    case .crash: return 3
    case .partition, .latency, .pause: return isAlone ? 1 : 3
    case .holdThread: return isAlone ? 3 : 1
    case .wipe, .damage, .callError: return 3
    case .link, .slow, .disk, .clock: return 1
    }
  }

  /// Delayed messages and syncs, queues and the backoff of TCP outlast a fault, by up to the time for which it has acted. That
  /// time is not the program's to answer for.
  private static func extending(_ expectations: [Scenario.Expectation], after faults: [PlannedFault]) -> [Scenario
    .Expectation]
  {
    var (longest, stretch) = (Nanoseconds.zero, Instant.zero..<Instant.zero)
    for times in faults.map(\.times).sorted(by: { $0.lowerBound < $1.lowerBound }) {
      stretch =
        times.lowerBound > stretch.upperBound
        ? times : stretch.lowerBound..<max(stretch.upperBound, times.upperBound)
      longest = max(longest, stretch.upperBound - stretch.lowerBound)
    }
    return expectations.map { expectation in
      switch expectation {
      case .recovers(let bound, let operations): .recovers(within: bound + longest, of: operations)
      case .converges(let bound): .converges(within: bound + longest)
      default: expectation
      }
    }
  }

  // MARK: Times

  private var span: Nanoseconds { window.upperBound - window.lowerBound }

  /// Half of the faults begin while the cluster reacts to the beginning or the end of another one.
  private func start(near moments: [Instant], _ draws: inout Draws) -> Instant {
    if !moments.isEmpty, draws.below(2) == 0 {
      let near = draws.one(of: moments) + draws.time(.milliseconds(1), span / 4)
      if near < window.upperBound { return near }
    }
    let unit: Int64 = span > .seconds(1) ? 1_000_000 : span > .milliseconds(1) ? 1_000 : 1
    return window.lowerBound + Nanoseconds(Int64(draws.below(Int(span.count / unit))) * unit)
  }

  /// Most faults matter only if they outlast a timeout. A crash does at once, and a short one leaves time for more.
  private func length(of kind: HuntPlan.Kind, from start: Instant, _ draws: inout Draws) -> Nanoseconds {
    let isShort = draws.below(4) < ([.crash, .power, .holdThread].contains(kind) ? 3 : 1)
    let length = isShort ? draws.time(span / 1_000, span / 30) : draws.time(span / 30, span * 2 / 3)
    return min(length, window.upperBound - start)
  }

  // MARK: Faults

  private func victims(_ draws: inout Draws) -> [String] {
    var nodes = calm.cluster.nodes
    guard plan.sparesMajority else { return nodes }
    return (0..<(nodes.count - 1) / 2).map { _ in nodes.remove(at: draws.below(nodes.count)) }
  }

  private func action(_ branch: PlannedFault.Branch, id: UInt32, at start: Instant, _ draws: inout Draws)
    -> PlannedFault?
  {
    let length = branch.length.value(at: draws.word())
    guard length <= span else { return nil }
    let from = min(start, window.upperBound - length)
    let schedule = PlannedFault.Schedule.once(at: from, until: from + length, branch.action)
    return PlannedFault(id: id, name: context.hosts.name(schedule, at: nil), schedule: schedule)
  }

  /// Returns nil if the program cannot have the fault that was drawn. The reader of scenarios decides that.
  private func fault(
    _ kind: HuntPlan.Kind, id: UInt32, at start: Instant, among nodes: [String], _ draws: inout Draws
  )
    -> PlannedFault?
  {
    let isInstant = kind == .clock || kind == .damage
    let length = length(of: kind, from: start, &draws)
    let lasting = isInstant ? "" : "for: \(Units.text(length)), "
    let what = text(of: kind, lasting: length, among: nodes, &draws)
    let text = "{id: \(id), at: \(Units.text(start - .zero)), \(lasting)\(what)}"
    return try? ScenarioReader.fault(text: text, context)
  }

  private func text(
    of kind: HuntPlan.Kind, lasting length: Nanoseconds, among nodes: [String], _ draws: inout Draws
  ) -> String {
    let node = draws.one(of: nodes)
    let hasLeader = !plan.sparesMajority && calm.cluster.program.settings.findsLeader
    let one = hasLeader && draws.below(2) == 0 ? "leader" : node
    let many = plan.sparesMajority ? Spelling.list(nodes) : draws.one(of: ["all", "majority", "some"])
    let some = draws.below(4) == 0 ? many : one
    // Nothing can happen between two system calls at a random time.
    let calls = draws.one(of: ["before: sync", "after: sync", "after: write", "after: rename", "after: send"])
    let needsUnsynced = kind == .power && draws.below(4) > 0
    let place = "when: {\(calls), nth: \(draws.logarithmic(1...5)), unsynced: \(needsUnsynced)}"
    switch kind {
    case .partition:
      let shapes = plan.sparesMajority ? ["{isolate: \(many)}"] : ["halves", "bridge"]
      let sides = "{\(links(of: one, &draws))}"
      let shape = draws.one(of: ["{isolate: \(one)}", "{isolate: \(one)}", sides, sides] + shapes)
      return "partition: \(shape), hold: \(draws.below(3) == 0)"
    case .latency:
      return
        "latency: {\(links(of: some, &draws)), add: \(Units.text(draws.time(length / (draws.below(2) == 0 ? 2 : 50), length)))}"
    case .link:
      let property = draws.one(of: ["drop", "loss", "duplication", "reordering"])
      return "link: {\(links(of: some, &draws)), \(property): \(draws.logarithmic(1...50))%}"
    case .pause:
      let clients = calm.workload?.clients ?? 0
      return "pause: \(clients > 0 && draws.below(4) == 0 ? "c\(1 + draws.below(clients))" : one)"
    case .slow:
      return "slow: {nodes: \(one), each: \(Units.text(draws.time(.microseconds(100), .milliseconds(5))))}"
    case .crash, .power:
      let isPlaced = calm.cluster.program.kind.usesRealProcesses && draws.below(3) < (nodes.count == 1 ? 2 : 1)
      return isPlaced ? "\(kind.rawValue): \(node), \(place)" : "\(kind.rawValue): \(some)"
    case .disk:
      let slow = "sync: \(Units.text(draws.time(length / 200, length / 2)))"
      return "disk: {nodes: \(some), \(draws.one(of: [slow, slow, "stall: true"]))}"
    case .clock:
      let step = plan.clockError / Int64(Self.mostClockSteps)
      return "clock: {nodes: \(one), step: \(draws.one(of: ["", "-"]))\(Units.text(draws.time(step / 2, step)))}"
    case .holdThread: return "hold_thread: \(node), \(place)"
    case .wipe, .damage: return "\(kind.rawValue): \(one)"
    case .callError:
      let calls = draws.one(of: ["write", "write, error: short", "sync", "sync", "rename", "create"])
      return "io_error: {nodes: \(one), calls: \(calls)}"
    }
  }

  /// Some of the links of these nodes, in one direction.
  private func links(of nodes: String, _ draws: inout Draws) -> String {
    let other = draws.one(of: ["others", "others", "clients", "random", "random"])
    return draws.below(2) == 0 ? "from: \(nodes), to: \(other)" : "from: \(other), to: \(nodes)"
  }
}

/// The random choices of one run of a hunt, in order.
private struct Draws {
  private static let purpose = Purpose(900, "hunt")
  private let choices: Choices
  private let trial: UInt64
  private var count: UInt64 = 0

  init(_ choices: Choices, trial: UInt64) {
    self.choices = choices
    self.trial = trial
  }

  mutating func word() -> UInt64 {
    count += 1
    return choices.word(Self.purpose, Entities(trial), count)
  }

  mutating func below(_ bound: Int) -> Int { Int(word().multipliedFullWidth(by: UInt64(bound)).high) }
  mutating func one<Element>(of elements: [Element]) -> Element { elements[below(elements.count)] }

  /// Each doubling of the range is as likely as the others.
  mutating func logarithmic(_ range: ClosedRange<Int>) -> Int {
    let doublings = Int.bitWidth - (range.upperBound / range.lowerBound).leadingZeroBitCount
    while true {
      let low = range.lowerBound << below(doublings)
      let drawn = low + below(low)
      if drawn <= range.upperBound { return drawn }
    }
  }

  /// It has two significant digits, so that a finding is easy to read.
  mutating func time(_ least: Nanoseconds, _ most: Nanoseconds) -> Nanoseconds {
    let low = max(1, Int(least.count))
    let drawn = logarithmic(low...max(low, Int(most.count)))
    var unit = 1
    while drawn / unit >= 100 { unit *= 10 }
    return Nanoseconds(Int64(drawn / unit * unit))
  }
}

extension PlannedFault {
  fileprivate var times: Range<Instant> {
    guard case .once(let at, let until, _) = schedule else {
      preconditionFailure("the faults of a hunt happen once")
    }
    return at..<until
  }
}
