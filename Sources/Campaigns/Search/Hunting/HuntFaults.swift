import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios

/// Generates the random faults for one hunt run.
///
/// Each run uses only a few fault kinds, because some kinds mask others ("Swarm Testing", Groce et al., 2012). Its
/// faults share one time scale, which is close to a program timeout if one is known, and log-uniform otherwise.
struct HuntFaults {
  enum Source {
    case kind(HuntPlan.Kind)
    case action(PlannedFault.Branch)
  }

  /// A fault trigger, consisting of the YAML value of the fault's `when` key and the time at which it starts
  /// counting matching events.
  struct TriggerSpec {
    let trigger: String
    let since: Nanoseconds
  }

  let point: HuntPoint
  private var plan: HuntPlan { point.plan }
  var window: Range<Nanoseconds> { point.window }
  var span: Nanoseconds { point.span }
  var draws: Draws
  /// The fault triggers for the system calls seen in earlier runs. `count` is the number of times that the call
  /// occurred in one run.
  var triggers: [(text: String, count: Int)] = []
  private(set) var victims: [String]
  private(set) var sources: [Source] = []
  /// The typical duration of a fault in this run.
  private(set) var timeScale = Nanoseconds.zero
  /// The program timeout from which `timeScale` is derived, if any.
  private(set) var timeout: Nanoseconds?
  /// The maximum number of clock jumps in a run. The errors from the jumps add up, so a run has either a few large
  /// jumps or many small ones.
  private let maxClockSteps: Int
  var faults: [HuntTrial.Fault] = []
  /// The time after which clients issue only final reads; nil if they do not stop early.
  var clientsStop: Nanoseconds?
  /// The fault pattern of this run; nil if the faults are random.
  var pattern: FaultPattern?
  var usesHealingPattern = false

  /// The maximum number of faults per run. It is lower for real programs, where shrinking costs several slow runs
  /// per fault.
  var maxFaults: Int { point.isReal ? 32 : 200 }
  private var hasExemptNodes: Bool { plan.targetsMinority || !plan.exemptNodes.isEmpty }
  /// Whether a fault may target the current leader.
  var canTargetLeader: Bool { plan.exemptNodes.isEmpty && point.baseline.cluster.program.settings.findsLeader }
  /// Whether faults may target the leader repeatedly. This is not allowed if faults must be confined to a minority
  /// of the nodes.
  var canTargetLeaderRepeatedly: Bool { canTargetLeader && !plan.targetsMinority }
  var canStepClock: Bool { faults.count { $0.action.hasPrefix("clock") && $0.length == .zero } < maxClockSteps }
  var largestClockStep: Nanoseconds { plan.clockError / Int64(maxClockSteps) }
  /// The YAML of a fault action that pauses all clients except the first, so that the first client can get ahead of
  /// the others.
  var clientPauseAction: String {
    "pause: \(CanonicalYAML.list((2...(point.baseline.workload?.clients ?? 2)).map { "c\($0)" }))"
  }

  /// Creates a fault generator with a random time scale and a random subset of fault kinds.
  ///
  /// - Parameter environmentSeed: the trial's environment seed. Reusing it keeps the target nodes and the clock
  ///   step size unchanged when a run is mutated.
  init(_ point: HuntPoint, environmentSeed: UInt64?, timeouts: [Nanoseconds] = [], _ draws: Draws) {
    self.point = point
    self.draws = draws
    victims = point.victims
    var own = Draws(Choices(seed: environmentSeed ?? 0), trial: 1)
    let usefulSteps = point.plan.clockError.count * 30 / point.span.count
    maxClockSteps = own.logarithmic(2...min(16, max(2, Int(usefulSteps))))
    if let group = point.group, group.hasIdleSpares, group.members.count > 2 {
      if plan.targetsMinority || !own.happens(onceIn: 4) { victims = group.members }
    }
    if plan.targetsMinority {
      var all = victims
      victims = (0..<(all.count - 1) / 2).map { _ in all.remove(at: own.below(all.count)) }
    }
    // Real programs need fault-free periods in which clients can observe the damage.
    let isDense = !point.isReal && !self.draws.happens(onceIn: 4)
    drawTimeScale(isDense: isDense, near: timeouts + [point.maxOutage].compactMap(\.self))
    drawSources(isDense: isDense)
  }

  private mutating func drawTimeScale(isDense: Bool, near timeouts: [Nanoseconds]) {
    timeScale = draws.time(span / (point.isReal ? 30 : 150), span / (isDense ? 20 : 3))
    guard !timeouts.isEmpty, !draws.happens(onceIn: 4) else { return }
    let known = min(span / 3, draws.one(of: timeouts))
    timeout = known
    timeScale = draws.time(known / 2, known * 2)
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

  /// Whether the program supports faults of this kind.
  mutating func canDraw(_ kind: HuntPlan.Kind) -> Bool {
    (0..<20).contains { _ in
      faults = []
      add(.kind(kind), on: drawSubject(), at: window.lowerBound)
      return faults.first.flatMap { try? ScenarioReader.fault(text: $0.text, point.context) } != nil
    }
  }

  /// Returns the selection weight of a fault kind. Network faults have a lower weight in a single-node cluster,
  /// where they can affect only client traffic.
  private func weight(of kind: HuntPlan.Kind) -> Int {
    let isAlone = point.baseline.cluster.nodes.count == 1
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
    let healing = HealingPattern.allCases.filter { $0.isPossible(at: point) }
    if !healing.isEmpty, !draws.happens(onceIn: point.group?.loop == nil ? 2 : 3) {
      return draw(draws.one(of: healing), isLong: false)
    }
    let patterns = point.patterns
    if !patterns.isEmpty, draws.happens(onceIn: point.isReal || plan.targetsMinority ? 2 : 6) {
      let pattern = patterns[draws.index(weighted: patterns.map { $0.weight(at: point) })]
      return draw(pattern, isLong: point.isReal && draws.happens(onceIn: timeout == nil ? 2 : 5))
    }
    fill(window)
    crashInFirstStart()
  }

  /// With probability 1/2, stops the clients at `time`, so that later writes cannot mask data loss. Returns whether
  /// the clients will be stopped.
  @discardableResult
  mutating func maybeStopClients(at time: Nanoseconds) -> Bool {
    guard point.canStopClients(at: time), clientsStop == nil, draws.happens(onceIn: 2) else {
      return clientsStop != nil
    }
    clientsStop = time
    return true
  }

  /// Adds random faults within `period`. Their number is random too, and roughly proportional to the length of the
  /// period divided by `timeScale`.
  mutating func fill(_ period: Range<Nanoseconds>) {
    let fitting = Int((period.upperBound - period.lowerBound).count / timeScale.count)
    let count = draws.logarithmic(max(2, fitting / 2)...max(2, fitting * 3))
    for _ in 0..<count where faults.count < maxFaults { addFault(within: period) }
  }

  /// Adds one random fault. Half of the faults are timed relative to an earlier one.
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

  /// Returns a start time that is likely to interact with `other`: simultaneous, or shortly after its start or end.
  private mutating func time(near other: HuntTrial.Fault) -> Nanoseconds {
    switch draws.below(4) {
    case 0: return other.begins
    case 1: return other.begins + draws.time(timeScale / 16, timeScale)
    default: return other.ends + draws.time(timeScale / 200, timeScale)
    }
  }

  /// Occasionally adds a crash during a node's first startup, because programs often use separate code to create
  /// their initial files. If the scenario has a `ready` check, the crash occurs after startup instead.
  private mutating func crashInFirstStart() {
    let kinds = point.kinds.filter { $0 == .crash || $0 == .power }
    guard point.isReal, !kinds.isEmpty, draws.happens(onceIn: 6) else { return }
    let trigger = "after: \(draws.one(of: ["write", "sync", "rename"])), nth: \(draws.logarithmic(1...8))"
    let kind = draws.one(of: kinds)
    let node = draws.one(of: victims)
    append(
      "\(kind.rawValue): \(node)", on: node, at: .zero, for: span / 200,
      triggerSpec: TriggerSpec(trigger: trigger, since: .zero))
  }

  /// Returns a random fault duration. Most faults must outlast a timeout to have any effect. Crashes take effect
  /// immediately, so they can be short, which leaves time for more faults.
  private mutating func length(of kind: HuntPlan.Kind, from start: Nanoseconds, like other: HuntTrial.Fault?)
    -> Nanoseconds
  {
    // Faults that end almost together determine the order in which a node receives pending inputs.
    if let other, start < other.ends, draws.happens(onceIn: 2) {
      let left = other.ends - start
      let difference = draws.time(other.length / 100, other.length / 4)
      return draws.happens(onceIn: 2) && difference < left ? left - difference : left + difference
    }
    // A cluster keeps working during mild faults, so they can run in the background of other faults.
    let isMild = kind == .link || kind == .pause && point.clientsHoldState
    if isMild, draws.happens(onceIn: 2) { return draws.time(span / 4, span) }
    let isShort = draws.below(4) < ([.crash, .power, .holdThread].contains(kind) ? 2 : 1)
    return isShort ? draws.time(timeScale / 100, timeScale / 2) : draws.time(timeScale / 2, timeScale * 2)
  }

  // MARK: Faults

  mutating func drawSubject() -> String {
    canTargetLeaderRepeatedly && draws.happens(onceIn: 2) ? "leader" : draws.one(of: victims)
  }

  mutating func append(
    _ action: String, on subject: String, at start: Nanoseconds, for length: Nanoseconds,
    triggerSpec: TriggerSpec? = nil
  ) {
    guard start < window.upperBound else { return }
    let id = (faults.map(\.id).max() ?? 0) + 1
    faults.append(
      HuntTrial.Fault(
        id: id, action: action, subject: subject, at: triggerSpec?.since ?? start,
        length: min(length, window.upperBound - start),
        trigger: triggerSpec?.trigger, begins: start))
  }

  mutating func add(
    _ source: Source, on subject: String, at start: Nanoseconds, like other: HuntTrial.Fault? = nil
  ) {
    switch source {
    case .kind(.clock) where point.drift > 0 && !draws.happens(onceIn: 3):
      addDrift(on: subject, at: start, for: draws.time(timeScale * 2, timeScale * 8))
    case .action(let branch):
      let length = min(span, branch.length.value(at: draws.word()))
      let action = point.text(of: branch)
      // A truncated action could leave a partial change, and an operator would not run the same action
      // concurrently.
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
      let trigger = drawTrigger(for: kind)
      let subject = trigger == nil || victims.contains(subject) ? subject : draws.one(of: victims)
      let triggerSpec = trigger.map { TriggerSpec(trigger: "nodes: \(subject), \($0)", since: start) }
      let action = text(of: kind, on: subject, lasting: length)
      append(
        action, on: subject, at: start, for: kind == .clock || kind == .damage ? .zero : length,
        triggerSpec: triggerSpec)
      if kind == .power, triggerSpec == nil, draws.happens(onceIn: 2) {
        isolateAnotherNode(than: subject, at: start, beyond: length)
      }
      if kind.isDestructive, point.isReal {
        reveal(kind, on: subject, after: kind == .damage ? start : start + length)
      }
    }
  }

  /// Adds the worst-case clock drift for leases: the slowest allowed clock on `subject`, and the fastest on all
  /// other nodes.
  mutating func addDrift(on subject: String, at start: Nanoseconds, for length: Nanoseconds) {
    let share = "\(Double(point.drift) / 10_000)%"
    if !hasExemptNodes { append("clock: {nodes: all, fast: \(share)}", on: subject, at: start, for: length) }
    append("clock: {nodes: \(subject), slow: \(share)}", on: subject, at: start, for: length)
  }

  /// With probability 2/3, adds a partition that isolates a node other than `subject`. This helps to expose data
  /// loss on `subject`, which is visible only if a quorum forms without the nodes that still have the data.
  mutating func isolateAnotherNode(than subject: String, at start: Nanoseconds, beyond downtime: Nanoseconds) {
    guard victims.count > 2, point.kinds.contains(.partition), !draws.happens(onceIn: 3) else { return }
    let other = draws.one(of: victims.filter { $0 != subject })
    append(
      "partition: {isolate: \(other)}", on: other, at: start, for: downtime + draws.time(timeScale, timeScale * 3))
  }

  /// With probability 3/4, schedules a restart after a disk fault to expose its effect. A program notices corrupt
  /// files, or data lost in a failed sync, only at startup.
  mutating func reveal(_ kind: HuntPlan.Kind, on subject: String, after time: Nanoseconds) {
    let restart: HuntPlan.Kind = kind == .damage ? .crash : .power
    guard kind != .wipe, point.kinds.contains(restart), time < window.upperBound, !draws.happens(onceIn: 4) else {
      return
    }
    let left = window.upperBound - time
    let action = text(of: restart, on: subject, lasting: .zero)
    append(
      action, on: subject, at: time + draws.time(left / 30, left), for: draws.time(timeScale / 100, timeScale / 2))
  }

  /// Returns a random system call trigger for a fault, or nil if the fault should start at a fixed time. Triggers
  /// are needed because a fault with a fixed time cannot occur between two consecutive system calls.
  private mutating func drawTrigger(for kind: HuntPlan.Kind) -> String? {
    guard point.isReal else { return nil }
    let isCrash = kind == .crash || kind == .power
    guard kind == .holdThread || isCrash && draws.below(3) < (victims.count == 1 ? 2 : 1) else {
      return nil
    }
    if !triggers.isEmpty, draws.happens(onceIn: 2) {
      return "\(draws.one(of: triggers).text), nth: \(draws.one(of: [1, 1, 1, 2]))"
    }
    let calls = draws.one(of: ["before: sync", "after: sync", "after: write", "after: rename", "after: send"])
    let needsUnsynced = kind == .power && !draws.happens(onceIn: 4)
    return "\(calls), nth: \(draws.logarithmic(1...5)), unsynced: \(needsUnsynced)"
  }

  mutating func text(of kind: HuntPlan.Kind, on one: String, lasting length: Nanoseconds) -> String {
    let many = hasExemptNodes ? CanonicalYAML.list(victims) : draws.one(of: ["all", "majority", "some"])
    let some = victims.count > 1 && draws.happens(onceIn: 4) ? many : one
    switch kind {
    case .partition:
      let shapes = plan.targetsMinority ? ["{isolate: \(many)}"] : ["halves", "bridge"]
      let sides = "{\(links(of: one))}"
      let shape = draws.one(of: ["{isolate: \(one)}", "{isolate: \(one)}", sides, sides] + shapes)
      return "partition: \(shape), hold: \(draws.happens(onceIn: 3))"
    case .latency:
      let delay = draws.happens(onceIn: 2) ? length : draws.time(length / 16, length)
      return "latency: {\(links(of: some)), add: \(Units.text(delay))}"
    case .link:
      let sides = !plan.targetsMinority && draws.happens(onceIn: 2) ? "from: all, to: all" : links(of: some)
      let losses = point.hasDatagrams ? ["loss", "duplication", "reordering"] : [draws.one(of: ["drop", "loss"])]
      var changes = losses.map { "\($0): \(draws.logarithmic(1...30))%" }
      let delays = "\(Units.text(timeScale / 1_000))..\(Units.text(draws.time(timeScale / 30, timeScale)))"
      if point.hasDatagrams { changes.append("reorder_delay: \(delays)") }
      if draws.happens(onceIn: 4) { changes.append("latency: \(delays)") }
      return "link: {\(sides), \(changes.joined(separator: ", "))}"
    case .pause:
      let clients = point.baseline.workload?.clients ?? 0
      guard clients > 1, point.maxOutage == nil, draws.below(8) < (point.clientsHoldState ? 6 : 1) else {
        return "pause: \(one)"
      }
      return clientPauseAction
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
      // Client data is usually in the files that a server writes most often.
      let written = triggers.filter { $0.text.hasPrefix("after: write, ") }
      guard !written.isEmpty, !draws.happens(onceIn: 4) else { return "damage: {nodes: \(one)}" }
      let trigger = written[draws.index(weighted: written.map { Double($0.count) })].text
      return "damage: {nodes: \(one)\(trigger.trimmingPrefix("after: write"))}"
    case .callError:
      guard point.isReal else { return "disk: {nodes: \(some), failure: \(draws.logarithmic(2...50))%}" }
      let calls = draws.one(of: ["write", "write, error: short", "sync", "sync", "rename", "create"])
      return "io_error: {nodes: \(one), calls: \(calls)}"
    }
  }

  /// Returns YAML that selects a random set of one-way links to or from `nodes`.
  private mutating func links(of nodes: String) -> String {
    let clients = point.maxOutage == nil ? "clients" : "others"
    let other = draws.one(of: ["others", "others", "others", clients, "random", "random"])
    return draws.happens(onceIn: 2) ? "from: \(nodes), to: \(other)" : "from: \(other), to: \(nodes)"
  }
}
