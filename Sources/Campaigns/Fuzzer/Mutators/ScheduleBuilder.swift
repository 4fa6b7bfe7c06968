import FaultlineEngine
import FaultlinePrimitives
import FaultlineWorkloads

/// The fault schedule of one run while generators and mutators build it.
///
/// Each run uses only a few fault kinds, because some kinds mask others ("Swarm Testing", Groce et al., 2012). Its
/// faults share one time scale, which is close to a program timeout if one is known, and log-uniform otherwise.
final class ScheduleBuilder {
  enum Source {
    case kind(HuntKind)
    case action(PlannedFault.Branch)
  }

  /// A trigger, and the time at which it starts counting matching events.
  typealias ArmedTrigger = (trigger: FaultTrigger, since: Nanoseconds)

  private static let maxFaults = 200
  /// The longest fault window, in multiples of the scenario's.
  private static let maxStretch: Int64 = 5

  let point: HuntPoint
  let draws: Draws
  var trial: HuntTrial
  let knowledge: Knowledge
  private var source: FaultSource
  private(set) var sources: [Source] = []
  /// The time that the cluster needs to react to an outage, such as the time of an election.
  let reactionTime: Nanoseconds
  /// The maximum number of clock jumps. Their errors add up, so a run has either a few large jumps or many small ones.
  private let maxClockSteps: Int

  var faults: [ScheduledFault] { trial.faults }
  var window: Range<Nanoseconds> { point.window(of: trial.setup) }
  var span: Nanoseconds { point.span }
  var victims: [NodeID] { source.victims }
  var timeScale: Nanoseconds { source.timeScale }
  var hasRoom: Bool { faults.count < Self.maxFaults }
  /// Whether the cluster elects a leader that faults can target. Doing so repeatedly could exceed a minority.
  var hasLeader: Bool { point.leader != nil && !point.plan.targetsMinority && !point.space.isSingleNode }

  /// The generator context, with the clock error that the faults so far have left.
  var faultSource: FaultSource {
    var source = source
    let steps = faults.count { $0.action.kind == ClockFault.key && $0.action.isInstant }
    source.clockStep = steps < maxClockSteps ? point.plan.clockError / Int64(maxClockSteps) : .zero
    return source
  }

  /// Starts a schedule with a random time scale and a random subset of fault kinds. The target nodes and the size of
  /// clock jumps depend only on the environment, so that they stay the same when a run is mutated.
  init(_ point: HuntPoint, _ setup: TrialSetup, _ knowledge: Knowledge, dependencies: [Dependency], _ draws: Draws)
  {
    self.point = point
    self.draws = draws
    trial = HuntTrial(setup: setup)
    self.knowledge = knowledge
    let own = Draws(seed: setup.environment ?? 0, stream: 1)
    let usefulSteps = point.plan.clockError.count * 30 / point.span.count
    maxClockSteps = own.logarithmic(2...min(16, max(2, Int(usefulSteps))))
    source = point.faultSource(victims: Self.victims(at: point, own), dependencies: dependencies, draws)
    source.writtenFiles = knowledge.writtenFiles.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map { ($0, $1) }
    let elections = knowledge.electionTimes.map(\.wrappedValue).sorted()
    let timeouts = knowledge.timeouts.map(\.wrappedValue) + [point.maxOutage].compactMap(\.self)
    let known =
      elections.isEmpty ? (timeouts.isEmpty ? nil : draws.one(of: timeouts)) : elections[elections.count / 2]
    reactionTime = max(.microseconds(1), min(known ?? point.span / 16, point.span / 2)).roundedToTwoDigits
    drawTimeScale(isKnown: known != nil)
    drawSources()
  }

  private static func victims(at point: HuntPoint, _ draws: Draws) -> [NodeID] {
    var victims = point.victims
    if let group = point.group, group.hasIdleSpares, group.members.count > 2 {
      if point.plan.targetsMinority || draws.happens(.sparesAreExempt) { victims = group.members }
    }
    return point.plan.targetsMinority
      ? Array(draws.permutation(of: victims).prefix((victims.count - 1) / 2)) : victims
  }

  private func drawTimeScale(isKnown: Bool) {
    if isKnown && draws.happens(.knownTimeScale) || point.canStretchRuns {
      source.timeScale = draws.time(reactionTime, reactionTime * 3)
    } else {
      // Real programs need time to start.
      source.timeScale = point.isReal ? draws.time(span / 30, span / 3) : draws.time(span / 150, span / 10)
    }
  }

  private func drawSources() {
    let weights = point.kinds.map { Double(point.traits(of: $0).weight) }
    let count = weights.isEmpty ? 0 : draws.logarithmic(min(4, weights.count)...weights.count)
    let outages = point.kinds.indices.filter { point.outageKinds.contains(point.kinds[$0]) }
    // Outages change roles and start recoveries, which the other kinds then disturb.
    let kinds =
      (0..<count).map { _ in draws.index(weighted: weights) }
      + (0..<(outages.isEmpty ? 0 : count)).map { _ in outages[draws.index(weighted: outages.map { weights[$0] })] }
    sources = kinds.map { .kind(point.kinds[$0]) }
    let requested: [(source: Source, weight: Double)] =
      point.plan.actions.map { (.action($0), Double($0.weight)) }
      + point.kinds.filter(point.plan.added.contains).map { (.kind($0), 1) }
    guard !requested.isEmpty, count == 0 || draws.happens(.usesRequestedFaults) else { return }
    sources += (0...draws.below(count + 1)).map { _ in
      requested[draws.index(weighted: requested.map(\.weight))].source
    }
  }

  /// Makes the fault window as long as `length`, if the run may be longer than its scenario. Starting, settling and
  /// verifying a real cluster costs as much as many faults.
  func stretchWindow(to length: Nanoseconds) {
    let end = window.lowerBound + (point.canStretchRuns ? min(max(span, length), span * Self.maxStretch) : span)
    trial.setup.windowEnd = end.rounded(downTo: end > .seconds(1) ? .milliseconds(1) : Nanoseconds(1))
  }

  // MARK: Faults

  func drawVictim() -> Selector { .hosts([draws.one(of: victims)]) }

  func drawSubject() -> Selector {
    guard hasLeader, let leader = point.leader, draws.happens(.targetsLeader) else { return drawVictim() }
    return leader
  }

  /// Adds a fault, unless it would start after the window. It ends with the window at the latest.
  func append(
    _ action: FaultAction, at start: Nanoseconds, for length: Nanoseconds, when armed: ArmedTrigger? = nil
  ) {
    guard start < window.upperBound else { return }
    trial.add(action, at: start, for: max(Nanoseconds(1), min(length, window.upperBound - start)), when: armed)
  }

  /// Adds a fault of a kind, with parameters that the kind chooses.
  func append(
    _ kind: HuntKind, on subject: Selector, at start: Nanoseconds, for length: Nanoseconds,
    when armed: ArmedTrigger? = nil
  ) {
    for action in kind.type.generate(on: subject, lasting: length, faultSource) {
      append(action, at: start, for: length, when: armed)
    }
  }

  /// Adds a fault with a random duration and trigger, and the faults that help to expose its effect.
  func add(_ source: Source, on subject: Selector, at start: Nanoseconds) {
    switch source {
    case .action(let branch): add(branch, at: start)
    case .kind(let kind):
      let traits = point.traits(of: kind)
      let length = drawLength(traits.timing)
      var subject = subject
      var armed: ArmedTrigger?
      if waitsForTrigger(traits.trigger) {
        let node = victims.first { subject == .hosts([$0]) } ?? draws.one(of: victims)
        subject = .hosts([node])
        armed = (drawTrigger(on: node, losesPower: kind == .power), start)
      }
      append(kind, on: subject, at: start, for: length, when: armed)
      if kind == .power, armed == nil {
        isolateWitness(of: subject, at: start, beyond: length)
      }
      if point.isReal { reveal(kind, on: subject, after: faults.last?.ends ?? start) }
    }
  }

  func add(_ branch: PlannedFault.Branch, at start: Nanoseconds) {
    let length = min(span, branch.length.value(at: draws.word()))
    // A truncated action could leave a partial change, and an operator would not run the same action concurrently.
    let fits = start + length <= window.upperBound
    let from = fits ? start : drawTime(within: window.lowerBound..<window.upperBound - length)
    guard !faults.contains(where: { $0.action == branch.action && $0.begins < from + length && from < $0.ends })
    else { return }
    append(branch.action, at: from, for: length)
  }

  /// Sometimes partitions a node other than `subject`. Data loss on `subject` is visible only if a quorum forms without
  /// the nodes that still have the data.
  private func isolateWitness(of subject: Selector, at start: Nanoseconds, beyond downtime: Nanoseconds) {
    guard victims.count > 2, point.kinds.contains(.partition), draws.happens(.isolatesWitnessOfPowerLoss) else {
      return
    }
    let other = draws.one(of: victims.filter { subject != .hosts([$0]) })
    append(.partition(.isolate(.hosts([other]))), at: start, for: downtime + draws.time(timeScale, timeScale * 3))
  }

  /// Usually schedules the restart after which a program notices a fault of this kind, if it needs one.
  func reveal(_ kind: HuntKind, on subject: Selector, after time: Nanoseconds) {
    guard let restart = point.traits(of: kind).revealedBy, point.kinds.contains(restart), time < window.upperBound,
      draws.happens(.revealsDamage)
    else { return }
    let left = window.upperBound - time
    append(
      restart, on: subject, at: time + draws.time(left / 30, left), for: draws.time(timeScale / 100, timeScale / 2))
  }

  /// Sometimes stops the clients at `time`, so that later writes cannot mask data loss. Returns whether they stop.
  @discardableResult
  func maybeStopClients(at time: Nanoseconds) -> Bool {
    if point.canStopClients(at: time, trial.setup), trial.setup.clientsStop == nil, draws.happens(.stopsClients) {
      trial.setup.clientsStop = time
    }
    return trial.setup.clientsStop != nil
  }

  /// Stops the clients at the last crash, sometimes or if they never read. They may overwrite whatever it has lost.
  func stopClientsAtLastCrash(sometimes: Bool) {
    guard point.isReal, let crash = faults.filter(\.action.stopsProcesses).map(\.begins).max() else { return }
    if sometimes { maybeStopClients(at: crash) }
    let onlyWrites = (point.baseline.workload?.operations.base as? Register)?.functions == [.put]
    guard onlyWrites, trial.setup.clientsStop == nil, point.canStopClients(at: crash, trial.setup) else { return }
    trial.setup.clientsStop = crash
  }

  // MARK: Times and triggers

  func drawTime(within period: Range<Nanoseconds>) -> Nanoseconds {
    let unit: Int64 = span > .seconds(1) ? 1_000_000 : span > .milliseconds(1) ? 1_000 : 1
    let steps = draws.below(Int((period.upperBound - period.lowerBound).count / unit))
    return period.lowerBound + Nanoseconds(Int64(steps) * unit)
  }

  private func drawLength(_ timing: HuntTraits.Timing) -> Nanoseconds {
    switch timing {
    case .cumulative: draws.time(timeScale * 2, timeScale * 8)
    case .immediate where draws.happens(.shortCrash): draws.time(timeScale / 100, timeScale / 4)
    case .immediate: draws.uniformTime(timeScale / 4, timeScale * 3 / 2)
    case .mild where draws.happens(.backgroundFault): draws.time(timeScale * 2, timeScale * 8)
    case .mild, .timeout: draws.uniformTime(timeScale / 8, timeScale * 5 / 2)
    }
  }

  private func waitsForTrigger(_ trigger: HuntTraits.Trigger) -> Bool {
    guard point.isReal, trigger != .never else { return false }
    return trigger == .always || draws.happens(victims.count == 1 ? .triggeredCrashOfOnlyNode : .triggeredCrash)
  }

  /// Returns a random system call trigger. A fault with a fixed time cannot occur between two consecutive calls.
  private func drawTrigger(on node: NodeID, losesPower: Bool) -> FaultTrigger {
    if !knowledge.calls.isEmpty, draws.happens(.knownTrigger) {
      return draws.one(of: knowledge.calls).on(node, nth: draws.one(of: [1, 1, 1, 2]))
    }
    let events: [FaultTrigger.Event] = [
      .before([.sync]), .after([.sync]), .after([.write]), .after([.rename]), .after([.send]),
    ]
    var trigger = FaultTrigger(draws.one(of: events), on: [node], nth: draws.logarithmic(1...5))
    trigger.needsUnsynced = losesPower && draws.happens(.unsyncedTrigger)
    return trigger
  }
}

extension FaultAction {
  /// Returns a fault that makes nodes look dead. `kind` is one of `HuntPoint.outageKinds`.
  static func outage(_ kind: HuntKind, of nodes: Selector) -> FaultAction {
    switch kind {
    case .crash: .crash(nodes)
    case .power: .power(nodes)
    case .partition: .partition(.isolate(nodes))
    case .pause: .pause(nodes)
    default: preconditionFailure("\(kind.name) is not an outage")
    }
  }
}
