import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineWorld

/// Draws the faults of one run of a hunt.
///
/// A run uses a few of the kinds of faults, because some kinds hide the effects of others ("Swarm Testing", Groce et al., 2012). It also
/// has one pace for all of them. The pace is uniform on a logarithmic scale, since the timeouts of the program are not known.
struct HuntFaults {
  /// What another fault can have in common with this one.
  private struct Drawn {
    let fault: PlannedFault
    let subject: String
    let length: Nanoseconds
  }

  private enum Source {
    case kind(HuntPlan.Kind)
    case action(PlannedFault.Branch)
  }

  /// The steps of one clock add up.
  private static let mostClockSteps = 2

  private let point: HuntPoint
  private var plan: HuntPlan { point.plan }
  private var window: Range<Instant> { point.window }
  private var span: Nanoseconds { window.upperBound - window.lowerBound }
  private var isReal: Bool { point.calm.cluster.program.kind.usesRealProcesses }
  var draws: Draws
  private var victims: [String]
  private var sources: [Source] = []
  /// The usual length of a fault.
  private var pace = Nanoseconds.zero
  private var count = 0
  private var drawn: [Drawn] = []
  private var lastID: UInt32 = 0

  init(_ point: HuntPoint, _ draws: Draws) {
    (self.point, self.draws, victims) = (point, draws, point.calm.cluster.nodes)
    if plan.sparesMajority {
      var all = victims
      victims = (0..<(all.count - 1) / 2).map { _ in all.remove(at: self.draws.below(all.count)) }
    }
    let weighted =
      point.kinds.map { (Source.kind($0), weight(of: $0)) }
      + plan.actions.map { (Source.action($0), 2 * Int(min($0.weight, 100))) }
    let all = weighted.flatMap { Array(repeating: $0, count: $1) }
    pace = self.draws.time(span / (isReal ? 30 : 150), span / 3)
    guard !all.isEmpty else { return }
    let kinds = self.draws.logarithmic(min(2, weighted.count)...weighted.count * 2)
    sources = (0..<kinds).map { _ in self.draws.one(of: all) }
    // Each fault of a real program costs several slow runs when a failure is shrunk.
    let (fitting, most) = (Int(span.count / pace.count), isReal ? 32 : 200)
    count = min(most, self.draws.logarithmic(max(3, fitting / 2)...max(3, fitting * 3)))
  }

  /// Whether the program can have faults of this kind.
  mutating func canDraw(_ kind: HuntPlan.Kind) -> Bool {
    (0..<20).contains { _ in fault(.kind(kind), at: window.lowerBound, like: nil) != nil }
  }

  /// How often a kind is used. A single node has only its clients on the network.
  private func weight(of kind: HuntPlan.Kind) -> Int {
    let isAlone = point.calm.cluster.nodes.count == 1
    switch kind {
    case .power: return isAlone ? 8 : 4
    case .crash: return 3
    case .partition, .latency, .pause: return isAlone ? 1 : 3
    case .holdThread: return isAlone ? 3 : 1
    case .wipe, .damage, .callError: return 3
    case .link, .slow, .disk, .clock: return 1
    }
  }

  // MARK: Times

  /// Returns the faults in the order of their beginnings. Half of them are related to an earlier one.
  mutating func draw() -> [PlannedFault] {
    let unit: Int64 = span > .seconds(1) ? 1_000_000 : span > .milliseconds(1) ? 1_000 : 1
    for _ in 0..<count {
      let other = drawn.isEmpty || draws.happens(onceIn: 2) ? nil : draws.one(of: drawn)
      let anyTime = window.lowerBound + Nanoseconds(Int64(draws.below(Int(span.count / unit))) * unit)
      if let other, case let near = time(near: other.fault.times), window.contains(near) {
        add(at: near, like: other)
      } else {
        add(at: anyTime, like: nil)
      }
    }
    let faults = drawn.map(\.fault) + (crashInFirstStart().map { [$0] } ?? [])
    return faults.sorted { ($0.times.lowerBound, $0.id) < ($1.times.lowerBound, $1.id) }
  }

  /// Faults combine if they act together, or if one begins while the cluster reacts to the beginning or the end of the other.
  private mutating func time(near other: Range<Instant>) -> Instant {
    switch draws.below(4) {
    case 0: return other.lowerBound
    case 1: return other.lowerBound + draws.time(pace / 16, pace)
    default: return other.upperBound + draws.time(pace / 200, pace)
    }
  }

  /// A program often writes its first files in another way than later ones. With `ready`, the first start is over at this time.
  private mutating func crashInFirstStart() -> PlannedFault? {
    let kinds = point.kinds.filter { $0 == .crash || $0 == .power }
    guard isReal, !kinds.isEmpty, draws.happens(onceIn: 6) else { return nil }
    let place = "when: {after: \(draws.one(of: ["write", "sync", "rename"])), nth: \(draws.logarithmic(1...8))}"
    let action = "\(draws.one(of: kinds).rawValue): \(draws.one(of: victims)), \(place)"
    return read("at: 0s, for: \(Units.text(span / 200)), \(action)")
  }

  /// Most faults matter only if they outlast a timeout. A crash does at once, and a short one leaves time for more.
  private mutating func length(of kind: HuntPlan.Kind) -> Nanoseconds {
    let isShort = draws.below(4) < ([.crash, .power, .holdThread].contains(kind) ? 2 : 1)
    return isShort ? draws.time(pace / 100, pace / 2) : draws.time(pace / 2, pace * 2)
  }

  // MARK: Faults

  private mutating func add(at start: Instant, like other: Drawn?) {
    guard let new = fault(draws.one(of: sources), at: start, like: other) else { return }
    let isStep = { (each: Drawn) in each.fault.actions[0].kind == HuntPlan.Kind.clock.rawValue }
    if !isStep(new) || drawn.count(where: isStep) < Self.mostClockSteps { drawn.append(new) }
  }

  /// Returns nil if the program cannot have the fault that was drawn. The reader of scenarios decides that.
  private mutating func fault(_ source: Source, at start: Instant, like other: Drawn?) -> Drawn? {
    let hasLeader = !plan.sparesMajority && point.calm.cluster.program.settings.findsLeader
    var subject = hasLeader && draws.happens(onceIn: 2) ? "leader" : draws.one(of: victims)
    if let other, !draws.happens(onceIn: 3) { subject = other.subject }
    switch source {
    case .action(let branch):
      let length = branch.length.value(at: draws.word())
      guard length <= span else { return nil }
      let from = min(start, window.upperBound - length)
      let schedule = PlannedFault.Schedule.once(at: from, until: from + length, branch.action)
      lastID += 1
      let fault = PlannedFault(id: lastID, name: point.context.hosts.name(schedule, at: nil), schedule: schedule)
      return Drawn(fault: fault, subject: subject, length: pace)
    case .kind(let kind):
      var length = length(of: kind)
      // Faults that end at almost the same time decide the order in which a node gets what has waited for it.
      if let other, start < other.fault.times.upperBound, draws.happens(onceIn: 2) {
        let (left, difference) = (
          other.fault.times.upperBound - start, draws.time(other.length / 100, other.length / 4)
        )
        length = draws.happens(onceIn: 2) && difference < left ? left - difference : left + difference
      }
      length = min(length, window.upperBound - start)
      let lasting = kind == .clock || kind == .damage ? "" : "for: \(Units.text(length)), "
      let what = text(of: kind, on: subject, lasting: length)
      return read("at: \(Units.text(start - .zero)), \(lasting)\(what)").map {
        Drawn(fault: $0, subject: subject, length: length)
      }
    }
  }

  private mutating func read(_ text: String) -> PlannedFault? {
    lastID += 1
    return try? ScenarioReader.fault(text: "{id: \(lastID), \(text)}", point.context)
  }

  private mutating func text(of kind: HuntPlan.Kind, on one: String, lasting length: Nanoseconds) -> String {
    let node = victims.contains(one) ? one : draws.one(of: victims)
    let many = plan.sparesMajority ? Spelling.list(victims) : draws.one(of: ["all", "majority", "some"])
    let some = draws.happens(onceIn: 4) ? many : one
    // Nothing can happen between two system calls at a random time.
    let calls = draws.one(of: ["before: sync", "after: sync", "after: write", "after: rename", "after: send"])
    let needsUnsynced = kind == .power && !draws.happens(onceIn: 4)
    let place = "when: {\(calls), nth: \(draws.logarithmic(1...5)), unsynced: \(needsUnsynced)}"
    switch kind {
    case .partition:
      let shapes = plan.sparesMajority ? ["{isolate: \(many)}"] : ["halves", "bridge"]
      let sides = "{\(links(of: one))}"
      let shape = draws.one(of: ["{isolate: \(one)}", "{isolate: \(one)}", sides, sides] + shapes)
      return "partition: \(shape), hold: \(draws.happens(onceIn: 3))"
    case .latency:
      let delay = draws.happens(onceIn: 2) ? length : draws.time(length / 16, length)
      return "latency: {\(links(of: some)), add: \(Units.text(delay))}"
    case .link:
      let property = draws.one(of: ["drop", "loss", "duplication", "reordering"])
      return "link: {\(links(of: some)), \(property): \(draws.logarithmic(1...50))%}"
    case .pause:
      let clients = point.calm.workload?.clients ?? 0
      let isClient = clients > 0 && draws.happens(onceIn: victims.count == 1 ? 2 : 5)
      return "pause: \(isClient ? "c\(1 + draws.below(clients))" : one)"
    case .slow:
      return "slow: {nodes: \(one), each: \(Units.text(draws.time(.microseconds(100), .milliseconds(5))))}"
    case .crash, .power:
      let isPlaced = isReal && draws.below(3) < (victims.count == 1 ? 2 : 1)
      return isPlaced ? "\(kind.rawValue): \(node), \(place)" : "\(kind.rawValue): \(some)"
    case .disk:
      let slow = "sync: \(Units.text(draws.time(length / 200, length / 2)))"
      return "disk: {nodes: \(some), \(draws.one(of: [slow, "stall: true"]))}"
    case .clock:
      let step = plan.clockError / Int64(Self.mostClockSteps)
      return "clock: {nodes: \(one), step: \(draws.one(of: ["", "-"]))\(Units.text(draws.time(step / 2, step)))}"
    case .holdThread: return "hold_thread: \(node), \(place)"
    case .wipe, .damage: return "\(kind.rawValue): \(one)"
    case .callError:
      guard isReal else { return "disk: {nodes: \(some), failure: \(draws.logarithmic(2...50))%}" }
      let calls = draws.one(of: ["write", "write, error: short", "sync", "sync", "rename", "create"])
      return "io_error: {nodes: \(one), calls: \(calls)}"
    }
  }

  /// Some of the links of these nodes, in one direction.
  private mutating func links(of nodes: String) -> String {
    let other = draws.one(of: ["others", "others", "others", "clients", "random", "random"])
    return draws.happens(onceIn: 2) ? "from: \(nodes), to: \(other)" : "from: \(other), to: \(nodes)"
  }
}

extension PlannedFault {
  var times: Range<Instant> {
    guard case .once(let at, let until, _) = schedule else {
      preconditionFailure("the faults of a hunt happen once")
    }
    return at..<until
  }
}
