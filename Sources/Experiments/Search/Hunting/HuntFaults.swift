import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineWorld

/// Draws the faults of one run of a hunt.
///
/// A run uses a few of the kinds of faults, because some kinds hide the effects of others ("Swarm Testing", Groce et al., 2012). It also
/// has one pace for all of them. The pace is near a timeout of the program if one is known, and otherwise uniform on a logarithmic scale.
struct HuntFaults {
  enum Source {
    case kind(HuntPlan.Kind)
    case action(PlannedFault.Branch)
  }

  /// The keys of `when`, and the time from which the events of that place count.
  struct Aim {
    let place: String
    let since: Nanoseconds
  }

  let point: HuntPoint
  private var plan: HuntPlan { point.plan }
  var window: Range<Nanoseconds> { point.window }
  var span: Nanoseconds { point.span }
  var draws: Draws
  /// The places of the system calls that earlier runs have made, with how often a run has made them.
  var places: [(text: String, count: Int)] = []
  private(set) var victims: [String]
  private(set) var sources: [Source] = []
  /// The usual length of a fault.
  private(set) var pace = Nanoseconds.zero
  /// The timeout of the program that the pace follows.
  private(set) var timeout: Nanoseconds?
  /// The steps of one clock add up, so that a run has either a few large ones or many small ones.
  private let mostClockSteps: Int
  var faults: [Trial.Fault] = []
  /// As in `Trial`.
  var clientsStop: Nanoseconds?
  /// nil if the faults are random ones.
  var pattern: FaultPattern?

  /// Each fault of a real program costs several slow runs when a failure is shrunk.
  var mostFaults: Int { point.isReal ? 32 : 200 }
  private var sparesNodes: Bool { plan.sparesMajority || !plan.spared.isEmpty }
  /// Whether a fault may act on the leader, whichever node that is.
  var mayStrikeLeader: Bool { plan.spared.isEmpty && point.calm.cluster.program.settings.findsLeader }
  /// Whether any number of faults may.
  var hasLeader: Bool { mayStrikeLeader && !plan.sparesMajority }
  var canStepClock: Bool { faults.count { $0.action.hasPrefix("clock") && $0.length == .zero } < mostClockSteps }
  var largestClockStep: Nanoseconds { plan.clockError / Int64(mostClockSteps) }
  /// One client goes on, and overtakes the others.
  var pauseOfClients: String {
    "pause: \(Spelling.list((2...(point.calm.workload?.clients ?? 2)).map { "c\($0)" }))"
  }

  /// - Parameter world: that of the trial. A run that is varied keeps its minority and the size of its clock steps.
  init(_ point: HuntPoint, world: UInt64?, timeouts: [Nanoseconds] = [], _ draws: Draws) {
    (self.point, self.draws, victims) = (point, draws, point.victims)
    var own = Draws(Choices(seed: world ?? 0), trial: 1)
    let usefulSteps = point.plan.clockError.count * 30 / point.span.count
    mostClockSteps = own.logarithmic(2...min(16, max(2, Int(usefulSteps))))
    if plan.sparesMajority {
      var all = victims
      victims = (0..<(all.count - 1) / 2).map { _ in all.remove(at: own.below(all.count)) }
    }
    // Real programs need calm times, in which a client can see what has gone wrong.
    let isDense = !point.isReal && !self.draws.happens(onceIn: 4)
    drawPace(isDense: isDense, near: timeouts + [point.longestOutage].compactMap(\.self))
    drawSources(isDense: isDense)
  }

  private mutating func drawPace(isDense: Bool, near timeouts: [Nanoseconds]) {
    pace = draws.time(span / (point.isReal ? 30 : 150), span / (isDense ? 20 : 3))
    guard !timeouts.isEmpty, !draws.happens(onceIn: 4) else { return }
    let known = min(span / 3, draws.one(of: timeouts))
    timeout = known
    pace = draws.time(known / 2, known * 2)
  }

  private mutating func drawSources(isDense: Bool) {
    let weights = point.kinds.map { Double(weight(of: $0)) }
    let count =
      weights.isEmpty ? 0 : draws.logarithmic(min(isDense ? 4 : 2, weights.count)...weights.count * 2)
    sources = (0..<count).map { _ in .kind(point.kinds[draws.index(weighted: weights)]) }
    guard !plan.actions.isEmpty, count == 0 || isDense || !draws.happens(onceIn: 4) else { return }
    for _ in 0...(isDense ? count / 2 : 0) + draws.below(count + 1) {
      sources.append(.action(plan.actions[draws.index(weighted: plan.actions.map { Double($0.weight) })]))
    }
  }

  /// Whether the program can have faults of this kind.
  mutating func canDraw(_ kind: HuntPlan.Kind) -> Bool {
    (0..<20).contains { _ in
      faults = []
      add(.kind(kind), on: drawSubject(), at: window.lowerBound)
      return faults.first.flatMap { try? ScenarioReader.fault(text: $0.text, point.context) } != nil
    }
  }

  /// How often a kind is used. A single node has only its clients on the network.
  private func weight(of kind: HuntPlan.Kind) -> Int {
    let isAlone = point.calm.cluster.nodes.count == 1
    switch kind {
    case .power: return isAlone ? 8 : 4
    case .crash: return 3
    case .pause where point.clientsHoldState: return 10
    case .partition: return isAlone ? 1 : 5
    case .latency, .link, .pause: return isAlone ? 1 : 3
    case .holdThread: return isAlone ? 3 : 1
    case .wipe, .damage, .callError: return 3
    case .clock where point.drift > 0: return 4
    case .slow, .disk, .clock: return 1
    }
  }

  // MARK: Times

  mutating func draw() {
    let patterns = point.patterns
    if !patterns.isEmpty, draws.happens(onceIn: point.isReal || plan.sparesMajority ? 2 : 6) {
      let pattern = patterns[draws.index(weighted: patterns.map { $0.weight(at: point) })]
      return draw(pattern, isLong: point.isReal && draws.happens(onceIn: timeout == nil ? 2 : 5))
    }
    fill(window)
    crashInFirstStart()
  }

  /// Lets the clients stop in half of the runs, so that no later write hides what a node loses at this time. Returns whether they do.
  @discardableResult
  mutating func mayStopClients(at time: Nanoseconds) -> Bool {
    guard point.canStopClients(at: time), clientsStop == nil, draws.happens(onceIn: 2) else {
      return clientsStop != nil
    }
    clientsStop = time
    return true
  }

  /// Adds about as many faults as fit into the period.
  mutating func fill(_ period: Range<Nanoseconds>) {
    let fitting = Int((period.upperBound - period.lowerBound).count / pace.count)
    let count = draws.logarithmic(max(2, fitting / 2)...max(2, fitting * 3))
    for _ in 0..<count where faults.count < mostFaults { addFault(within: period) }
  }

  /// Half of the faults are related to an earlier one.
  private mutating func addFault(within period: Range<Nanoseconds>) {
    guard !sources.isEmpty else { return }
    let source = draws.one(of: sources)
    let others = faults.filter { $0.ends >= period.lowerBound }
    let other = others.isEmpty || draws.happens(onceIn: 2) ? nil : draws.one(of: others)
    if let other, case let near = time(near: other), period.contains(near) {
      return add(source, on: draws.happens(onceIn: 3) ? drawSubject() : other.subject, at: near, like: other)
    }
    add(source, on: drawSubject(), at: anyTime(within: period))
  }

  private mutating func anyTime(within period: Range<Nanoseconds>) -> Nanoseconds {
    let unit: Int64 = span > .seconds(1) ? 1_000_000 : span > .milliseconds(1) ? 1_000 : 1
    let steps = draws.below(Int((period.upperBound - period.lowerBound).count / unit))
    return period.lowerBound + Nanoseconds(Int64(steps) * unit)
  }

  /// Faults combine if they act together, or if one begins while the cluster reacts to the beginning or the end of the other.
  private mutating func time(near other: Trial.Fault) -> Nanoseconds {
    switch draws.below(4) {
    case 0: return other.begins
    case 1: return other.begins + draws.time(pace / 16, pace)
    default: return other.ends + draws.time(pace / 200, pace)
    }
  }

  /// A program often writes its first files in another way than later ones. With `ready`, the first start is over at this time.
  private mutating func crashInFirstStart() {
    let kinds = point.kinds.filter { $0 == .crash || $0 == .power }
    guard point.isReal, !kinds.isEmpty, draws.happens(onceIn: 6) else { return }
    let place = "after: \(draws.one(of: ["write", "sync", "rename"])), nth: \(draws.logarithmic(1...8))"
    let kind = draws.one(of: kinds)
    let node = draws.one(of: victims)
    append("\(kind.rawValue): \(node)", on: node, at: .zero, for: span / 200, aim: Aim(place: place, since: .zero))
  }

  /// Most faults matter only if they outlast a timeout. A crash does at once, and a short one leaves time for more.
  private mutating func length(of kind: HuntPlan.Kind, from start: Nanoseconds, like other: Trial.Fault?)
    -> Nanoseconds
  {
    // Faults that end at almost the same time decide the order in which a node gets what has waited for it.
    if let other, start < other.ends, draws.happens(onceIn: 2) {
      let left = other.ends - start
      let difference = draws.time(other.length / 100, other.length / 4)
      return draws.happens(onceIn: 2) && difference < left ? left - difference : left + difference
    }
    // A cluster goes on during these, so that they can be the background of other faults.
    let isMild = kind == .link || kind == .pause && point.clientsHoldState
    if isMild, draws.happens(onceIn: 2) { return draws.time(span / 4, span) }
    let isShort = draws.below(4) < ([.crash, .power, .holdThread].contains(kind) ? 2 : 1)
    return isShort ? draws.time(pace / 100, pace / 2) : draws.time(pace / 2, pace * 2)
  }

  // MARK: Faults

  mutating func drawSubject() -> String {
    hasLeader && draws.happens(onceIn: 2) ? "leader" : draws.one(of: victims)
  }

  mutating func append(
    _ action: String, on subject: String, at start: Nanoseconds, for length: Nanoseconds, aim: Aim? = nil
  ) {
    guard start < window.upperBound else { return }
    let id = (faults.map(\.id).max() ?? 0) + 1
    faults.append(
      Trial.Fault(
        id: id, action: action, subject: subject, at: aim?.since ?? start,
        length: min(length, window.upperBound - start),
        place: aim?.place, begins: start))
  }

  mutating func add(
    _ source: Source, on subject: String, at start: Nanoseconds, like other: Trial.Fault? = nil
  ) {
    switch source {
    case .kind(.clock) where point.drift > 0 && !draws.happens(onceIn: 3):
      addDrift(on: subject, at: start, for: draws.time(pace * 2, pace * 8))
    case .action(let branch):
      let length = min(span, branch.length.value(at: draws.word()))
      let action = point.text(of: branch)
      // An action that is cut short could leave the cluster half changed, and no operator begins one twice at once.
      let from =
        start + length <= window.upperBound
        ? start : anyTime(within: window.lowerBound..<window.upperBound - length)
      guard !faults.contains(where: { $0.action == action && $0.begins < from + length && from < $0.ends }) else {
        return
      }
      append(action, on: subject, at: from, for: length)
    case .kind(let kind):
      guard kind != .clock || canStepClock else { return }
      let length = length(of: kind, from: start, like: other)
      let place = drawPlace(for: kind)
      let subject = place == nil || victims.contains(subject) ? subject : draws.one(of: victims)
      let aim = place.map { Aim(place: "nodes: \(subject), \($0)", since: start) }
      let action = text(of: kind, on: subject, lasting: length)
      append(action, on: subject, at: start, for: kind == .clock || kind == .damage ? .zero : length, aim: aim)
      if kind == .power, aim == nil, draws.happens(onceIn: 2) {
        hideAnotherNode(than: subject, at: start, beyond: length)
      }
      if kind.isDestructive, point.isReal {
        reveal(kind, on: subject, after: kind == .damage ? start : start + length)
      }
    }
  }

  /// A lease fails first if its holder has the slowest clock that the scenario allows, and the others the fastest.
  mutating func addDrift(on subject: String, at start: Nanoseconds, for length: Nanoseconds) {
    let share = "\(Double(point.drift) / 10_000)%"
    if !sparesNodes { append("clock: {nodes: all, fast: \(share)}", on: subject, at: start, for: length) }
    append("clock: {nodes: \(subject), slow: \(share)}", on: subject, at: start, for: length)
  }

  /// What a node has forgotten shows only in a quorum without the nodes that still know it.
  mutating func hideAnotherNode(than subject: String, at start: Nanoseconds, beyond downtime: Nanoseconds) {
    guard victims.count > 2, point.kinds.contains(.partition), !draws.happens(onceIn: 3) else { return }
    let other = draws.one(of: victims.filter { $0 != subject })
    append("partition: {isolate: \(other)}", on: other, at: start, for: downtime + draws.time(pace, pace * 3))
  }

  /// A program reads damaged files, and misses what a failed sync has dropped, only when it starts again.
  mutating func reveal(_ kind: HuntPlan.Kind, on subject: String, after time: Nanoseconds) {
    let restart: HuntPlan.Kind = kind == .damage ? .crash : .power
    guard kind != .wipe, point.kinds.contains(restart), time < window.upperBound, !draws.happens(onceIn: 4) else {
      return
    }
    let left = window.upperBound - time
    let action = text(of: restart, on: subject, lasting: .zero)
    append(action, on: subject, at: time + draws.time(left / 30, left), for: draws.time(pace / 100, pace / 2))
  }

  /// Nothing can happen between two system calls at a random time. Returns nil for a fault that begins at its time.
  private mutating func drawPlace(for kind: HuntPlan.Kind) -> String? {
    guard point.isReal else { return nil }
    let isCrash = kind == .crash || kind == .power
    guard kind == .holdThread || isCrash && draws.below(3) < (victims.count == 1 ? 2 : 1) else {
      return nil
    }
    if !places.isEmpty, draws.happens(onceIn: 2) {
      return "\(draws.one(of: places).text), nth: \(draws.one(of: [1, 1, 1, 2]))"
    }
    let calls = draws.one(of: ["before: sync", "after: sync", "after: write", "after: rename", "after: send"])
    let needsUnsynced = kind == .power && !draws.happens(onceIn: 4)
    return "\(calls), nth: \(draws.logarithmic(1...5)), unsynced: \(needsUnsynced)"
  }

  mutating func text(of kind: HuntPlan.Kind, on one: String, lasting length: Nanoseconds) -> String {
    let many = sparesNodes ? Spelling.list(victims) : draws.one(of: ["all", "majority", "some"])
    let some = victims.count > 1 && draws.happens(onceIn: 4) ? many : one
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
      let sides = !plan.sparesMajority && draws.happens(onceIn: 2) ? "from: all, to: all" : links(of: some)
      let losses = point.hasDatagrams ? ["loss", "duplication", "reordering"] : [draws.one(of: ["drop", "loss"])]
      var changes = losses.map { "\($0): \(draws.logarithmic(1...30))%" }
      let delays = "\(Units.text(pace / 1_000))..\(Units.text(draws.time(pace / 30, pace)))"
      if point.hasDatagrams { changes.append("reorder_delay: \(delays)") }
      if draws.happens(onceIn: 4) { changes.append("latency: \(delays)") }
      return "link: {\(sides), \(changes.joined(separator: ", "))}"
    case .pause:
      let clients = point.calm.workload?.clients ?? 0
      guard clients > 1, point.longestOutage == nil, draws.below(8) < (point.clientsHoldState ? 6 : 1) else {
        return "pause: \(one)"
      }
      return pauseOfClients
    case .slow:
      return "slow: {nodes: \(one), each: \(Units.text(draws.time(.microseconds(100), .milliseconds(5))))}"
    case .crash, .power: return "\(kind.rawValue): \(some)"
    case .disk:
      let slow = "sync: \(Units.text(draws.time(length / 200, length / 2)))"
      return "disk: {nodes: \(some), \(draws.one(of: [slow, "stall: true"]))}"
    case .clock:
      let step = largestClockStep
      return "clock: {nodes: \(one), step: \(draws.one(of: ["", "-"]))\(Units.text(draws.time(step / 2, step)))}"
    case .holdThread, .wipe: return "\(kind.rawValue): \(one)"
    case .damage:
      // The data of a server's clients is in the files that it writes most often.
      let written = places.filter { $0.text.hasPrefix("after: write, ") }
      guard !written.isEmpty, !draws.happens(onceIn: 4) else { return "damage: {nodes: \(one)}" }
      let place = written[draws.index(weighted: written.map { Double($0.count) })].text
      return "damage: {nodes: \(one)\(place.trimmingPrefix("after: write"))}"
    case .callError:
      guard point.isReal else { return "disk: {nodes: \(some), failure: \(draws.logarithmic(2...50))%}" }
      let calls = draws.one(of: ["write", "write, error: short", "sync", "sync", "rename", "create"])
      return "io_error: {nodes: \(one), calls: \(calls)}"
    }
  }

  /// Some of the links of these nodes, in one direction.
  private mutating func links(of nodes: String) -> String {
    let clients = point.longestOutage == nil ? "clients" : "others"
    let other = draws.one(of: ["others", "others", "others", clients, "random", "random"])
    return draws.happens(onceIn: 2) ? "from: \(nodes), to: \(other)" : "from: \(other), to: \(nodes)"
  }
}
