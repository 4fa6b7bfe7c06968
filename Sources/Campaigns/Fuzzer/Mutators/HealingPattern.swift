import FaultlineEngine
import FaultlinePrimitives

/// A fault pattern that makes the manager of a replicated group react. The manager is the scenario's control loop, or
/// a part of the system under test whose timeouts are unknown.
enum HealingPattern: String, CaseIterable {
  /// The members fail one after another, and each returns before the next one fails.
  case rolling = "rolling faults"
  /// Members, and then their replacements, fail one after another and stay down.
  case losses = "successive losses"
  /// A member fails, and then the learner, the leader or another node, while the loop replaces that member.
  case interruptedRepair = "interrupted repair"
  /// A member keeps running, but has a symptom that a sensor should detect.
  case degradation
  /// All nodes of a zone or rack fail together.
  case domainOutage = "zone outage"

  func isPossible(at point: HuntPoint) -> Bool {
    // A fixed limit on outages is fair only if a majority has no fault in the whole run.
    guard let group = point.group, group.tolerance > 0, point.maxOutage == nil, !point.outageKinds.isEmpty else {
      return false
    }
    return switch self {
    case .rolling: group.members.count > 1
    case .losses: true
    case .interruptedRepair: group.loop != nil && !point.space.hasExemptNodes && point.baseline.heals == .all
    case .degradation: group.loop != nil
    case .domainOutage: group.domains.count > 1 && !point.plan.targetsMinority
    }
  }
}

/// Generates the faults of a `HealingPattern`.
struct HealingFaults {
  private let schedule: ScheduleBuilder
  private let group: HuntGroup
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }
  private var span: Nanoseconds { schedule.span }
  private var end: Nanoseconds { schedule.window.upperBound }

  init(_ schedule: ScheduleBuilder) {
    guard let group = schedule.point.group else { preconditionFailure("only a replicated group heals") }
    self.schedule = schedule
    self.group = group
  }

  func add(_ pattern: HealingPattern, isLong: Bool) {
    if draws.happens(.workloadChanges) { schedule.changeWorkload() }
    var start = schedule.window.lowerBound + draws.time(span / 500, span / 30)
    switch pattern {
    case .rolling: addRollingFaults(from: start, isLong: isLong)
    case .losses: addLosses(from: start)
    case .interruptedRepair: addInterruptedRepair(from: start)
    case .degradation, .domainOutage:
      repeat {
        let length = drawReactionTime() * Int64(draws.logarithmic(1...3))
        if pattern == .degradation {
          addDegradation(at: start, for: length)
        } else {
          schedule.append(drawOutage(of: .hosts(draws.one(of: group.domains))), at: start, for: length)
        }
        // Some faults overlap, so that the loop has to choose between incidents.
        start = start + draws.time(length / 2, length * 2)
      } while start < end && schedule.hasRoom && !point.plan.targetsMinority
    }
  }

  /// Returns a duration that ends during or after the manager's reaction to a fault.
  private func drawReactionTime() -> Nanoseconds {
    // Each fault restarts the time limits, so only a long pause between faults exposes a manager that is stuck.
    if let limit = group.timeLimit, draws.happens(.outlastsTimeLimit) {
      return draws.time(limit * 5 / 4, limit * 3 / 2)
    }
    guard let repair = group.repairTime else { return draws.time(span / 8, span / 2) }
    return draws.time(repair * 2 / 3, repair * 2)
  }

  private func drawOutageKind() -> HuntKind {
    draws.happens(.firstOutageKind) ? point.outageKinds[0] : draws.one(of: point.outageKinds)
  }

  private func drawOutage(of nodes: Selector) -> FaultAction { .outage(drawOutageKind(), of: nodes) }

  /// Returns `node`, or a selector that also matches the spares that have become members.
  private func drawMember(or node: Selector?) -> Selector? {
    let choices = point.roles + [node].compactMap(\.self)
    return choices.isEmpty ? nil : draws.one(of: choices)
  }

  // MARK: Patterns

  /// - Parameter isLong: whether two faults share all the time, so that even a slow manager reacts.
  private func addRollingFaults(from first: Nanoseconds, isLong: Bool) {
    let kind = drawOutageKind()
    let longest = max(Nanoseconds(1), span * 2 / 5)
    let length = isLong || draws.happens(.longRollingFaults) ? longest : min(longest, drawReactionTime())
    let width = min(draws.logarithmic(1...group.tolerance), group.members.count - 1)
    var order = draws.permutation(of: group.members)
    var start = first
    while start + length / 2 < end, schedule.hasRoom {
      let nodes = order.prefix(width)
      order = Array(order.dropFirst(width) + nodes)
      schedule.append(.outage(kind, of: .hosts(nodes.sorted())), at: start, for: length)
      start = start + length + draws.time(length / 16, length / 2)
    }
  }

  /// The lost nodes return when the fault window ends, like those of a written fault without `for`. Recovery and final
  /// reads are therefore owed even if a majority was lost.
  private func addLosses(from first: Nanoseconds) {
    let replacements = group.replacesMembers && !point.plan.targetsMinority ? group.spares : []
    // A selector would match a paused or partitioned node again.
    let kind = point.outageKinds[0]
    let usesRoles = [.crash, .power].contains(kind) && draws.happens(.lossesByRole)
    let order = draws.permutation(of: group.members) + replacements
    let lastStart = end - (draws.happens(.earlyLastLoss) ? group.timeLimit ?? .zero : .zero)
    var start = first
    for node in order.prefix(group.tolerance + replacements.count) where schedule.hasRoom {
      let role = usesRoles ? drawMember(or: nil) : nil
      schedule.append(role.map { .outage(kind, of: $0) } ?? drawOutage(of: .hosts([node])), at: start, for: span)
      start = start + drawReactionTime() * 5 / 4
      if start > lastStart { return }
    }
  }

  private func addDegradation(at start: Nanoseconds, for length: Nanoseconds) {
    guard let interval = group.loop?.interval else { return }
    let named = Selector.hosts([draws.one(of: group.members)])
    let node = drawMember(or: named) ?? named
    let program = point.space.hosts.program
    var all: [(kind: HuntKind, action: FaultAction)] = [
      (.partition, .partition(.oneWay(from: node, to: .hosts([draws.one(of: group.members)])))),
      (.partition, .partition(.oneWay(from: .others, to: node))),
      (.latency, .latency(from: node, to: .others, add: draws.time(interval / 50, interval / 2))),
      (.disk, .slowSyncs(node, taking: draws.time(.milliseconds(100), .seconds(1)))),
      (.disk, .stalledDisk(node)), (.callError, .disk(node, \.isFull, true)), (.wipe, .wipe(node)),
      (.crash, .crash(named)),
    ]
    all += Slow.generate(on: node, lasting: length, schedule.faultSource).map { (.slow, $0) }
    if program.usesResources {
      all.append((.slow, .load(node, share: 950_000, endsWithProcess: draws.one(of: [true, false]))))
    }
    if let appends = program.messageKinds.firstIndex(of: "AppendEntries") {
      var change = LinkChange()
      change.kinds = 1 << UInt32(appends)
      change.drop = .one
      all.append((.link, .link(from: .others, to: node, change)))
    }
    guard let (kind, action) = draws.permutation(of: all).first(where: { point.kinds.contains($0.kind) }) else {
      return
    }
    guard kind == .crash else { return schedule.append(action, at: start, for: kind == .wipe ? interval : length) }
    // The loop must see the node between two crashes to count them.
    let period = draws.time(interval * 2, interval * 4)
    for round in 0..<draws.logarithmic(5...10) {
      schedule.append(action, at: start + period * Int64(round), for: period / 4)
    }
  }

  /// A step of a repair is too brief for random faults to hit, so the second fault waits for a membership change.
  private func addInterruptedRepair(from start: Nanoseconds) {
    let loss = Step(drawOutage(of: .hosts([draws.one(of: group.members)])), for: span)
    let learner = point.space.hosts.program.roles.first { $0.word == "learner" }.map { Selector.tagged($0.tag) }
    let targets = [learner, learner, point.leader, .hosts([draws.one(of: group.members + group.spares)])]
    let target = draws.one(of: targets.compactMap(\.self))
    var interruption = Step(drawOutage(of: target), for: draws.one(of: [span, span, drawReactionTime()]))
    if !point.isReal || schedule.knowledge.valueNames.contains(ValueName.members) {
      // Each node reports each change.
      interruption.trigger = FaultTrigger(
        .cluster(.membership), nth: draws.logarithmic(1...group.members.count * 2))
    } else {
      interruption.pause = drawReactionTime() / 2
    }
    schedule.stretchWindow(to: span)
    schedule.append([loss, interruption], at: start)
  }
}
