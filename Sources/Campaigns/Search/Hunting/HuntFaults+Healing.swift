import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios

/// A fault pattern that makes the manager of a replicated group react. The manager is the scenario's control loop, or
/// a part of the system under test whose timeouts are unknown.
enum HealingPattern: CaseIterable {
  /// The members fail one after another, and each returns before the next one fails.
  case rolling
  /// Members, and then their replacements, fail one after another and stay down.
  case losses
  /// A member keeps running, but has a symptom that a sensor should detect.
  case degradation
  /// All nodes of a zone or rack fail together.
  case domainOutage

  func isPossible(at point: HuntPoint) -> Bool {
    // A fixed limit on outages is fair only if a majority has no fault in the whole run.
    guard let group = point.group, group.tolerance > 0, point.maxOutage == nil, !point.outageKinds.isEmpty else {
      return false
    }
    return switch self {
    case .rolling: group.members.count > 1
    case .losses: true
    case .degradation: group.loop != nil
    case .domainOutage: group.domains.count > 1 && !point.plan.targetsMinority
    }
  }
}

extension HuntFaults {
  mutating func draw(_ pattern: HealingPattern, isLong: Bool) {
    guard let group = point.group else { return }
    usesHealingPattern = true
    var start = window.lowerBound + draws.time(span / 500, span / 30)
    switch pattern {
    case .rolling: addRollingFaults(in: group, from: start, isLong: isLong)
    case .losses: addLosses(in: group, from: start)
    case .degradation, .domainOutage:
      repeat {
        let length = drawReactionTime(of: group) * Int64(draws.logarithmic(1...3))
        if pattern == .degradation {
          addDegradation(in: group, at: start, for: length)
        } else {
          addOutage(drawOutageKind(), of: draws.one(of: group.domains), at: start, for: length)
        }
        // Some faults overlap, so that the loop has to choose between incidents.
        start = start + draws.time(length / 2, length * 2)
      } while start < window.upperBound && faults.count < maxFaults && !point.plan.targetsMinority
    }
  }

  /// Returns a duration that ends during or after the manager's reaction to a fault.
  private mutating func drawReactionTime(of group: HuntGroup) -> Nanoseconds {
    // Each fault restarts the time limits, so only a long pause between faults exposes a manager that is stuck.
    if let limit = group.timeLimit, draws.happens(onceIn: 4) { return draws.time(limit * 5 / 4, limit * 3 / 2) }
    guard let repair = group.repairTime else { return draws.time(span / 8, span / 2) }
    return draws.time(repair * 2 / 3, repair * 2)
  }

  private mutating func drawOutageKind() -> HuntPlan.Kind {
    draws.happens(onceIn: 3) ? point.outageKinds[0] : draws.one(of: point.outageKinds)
  }

  private mutating func addOutage(
    _ kind: HuntPlan.Kind, of nodes: [String], at start: Nanoseconds, for length: Nanoseconds
  ) {
    let target = nodes.count == 1 ? nodes[0] : CanonicalYAML.list(nodes)
    let action = kind == .partition ? "partition: {isolate: \(target)}" : "\(kind.rawValue): \(target)"
    append(action, on: nodes[0], at: start, for: length)
  }

  /// Returns `name`, or a selector that also matches the spares that have become members.
  private mutating func drawMember(or name: String?) -> String? {
    let roles = point.baseline.cluster.program.about.roles.map(\.tag)
    let choices =
      (canTargetLeader ? ["leader", "follower"].filter(roles.contains) : []) + [name].compactMap(\.self)
    return choices.isEmpty ? nil : draws.one(of: choices)
  }

  // MARK: Patterns

  /// - Parameter isLong: whether two faults share all the time, so that even a slow manager reacts.
  private mutating func addRollingFaults(in group: HuntGroup, from first: Nanoseconds, isLong: Bool) {
    let kind = drawOutageKind()
    let longest = max(Nanoseconds(1), span * 2 / 5)
    let length = isLong || draws.happens(onceIn: 6) ? longest : min(longest, drawReactionTime(of: group))
    let width = min(draws.logarithmic(1...group.tolerance), group.members.count - 1)
    var order = draws.permutation(of: group.members)
    var start = first
    while start + length / 2 < window.upperBound, faults.count < maxFaults {
      let nodes = Array(order.prefix(width))
      order = order.dropFirst(width) + nodes
      addOutage(kind, of: nodes, at: start, for: length)
      start = start + length + draws.time(length / 16, length / 2)
    }
  }

  /// The lost nodes return when the fault window ends, like those of a written fault without `for`. Recovery and final
  /// reads are therefore owed even if a majority was lost.
  private mutating func addLosses(in group: HuntGroup, from first: Nanoseconds) {
    let replacements = group.replacesMembers && !point.plan.targetsMinority ? group.spares : []
    // A selector would match a paused or partitioned node again.
    let kind = point.outageKinds[0]
    let usesSelectors = [.crash, .power].contains(kind) && !draws.happens(onceIn: 3)
    let order = draws.permutation(of: group.members) + replacements
    // In half of the runs, the last loss outlasts the time limits.
    let lastStart = window.upperBound - (draws.happens(onceIn: 2) ? group.timeLimit ?? .zero : .zero)
    var start = first
    for name in order.prefix(min(maxFaults, group.tolerance + replacements.count)) {
      let selector = usesSelectors ? drawMember(or: nil) : nil
      addOutage(selector == nil ? drawOutageKind() : kind, of: [selector ?? name], at: start, for: span)
      start = start + drawReactionTime(of: group) * 5 / 4
      if start > lastStart { return }
    }
  }

  private mutating func addDegradation(in group: HuntGroup, at start: Nanoseconds, for length: Nanoseconds) {
    guard let interval = group.loop?.interval else { return }
    let name = draws.one(of: group.members)
    let node = drawMember(or: name) ?? name
    let delay = Units.text(draws.time(interval / 50, interval / 2))
    let sync = Units.text(draws.time(.milliseconds(100), .seconds(1)))
    let all: [(kind: HuntPlan.Kind, action: String)] = [
      (.partition, "partition: {from: \(node), to: \(draws.one(of: group.members))}"),
      (.partition, "partition: {from: others, to: \(node)}"),
      (.latency, "latency: {from: \(node), to: others, add: \(delay)}"),
      (.link, "link: {from: others, to: \(node), kinds: [AppendEntries], drop: 100%}"),
      (.slow, text(of: .slow, on: node, lasting: length)),
      (.slow, "load: {nodes: \(node), cpu: 95%, of: \(draws.one(of: ["process", "host"]))}"),
      (.disk, "disk: {nodes: \(node), sync: \(sync)}"),
      (.disk, "disk: {nodes: \(node), stall: true}"),
      (.callError, "disk: {nodes: \(node), full: true}"),
      (.wipe, "wipe: \(node)"),
      (.crash, "crash: \(name)"),
    ]
    let supported = draws.permutation(of: all).first { kind, action in
      point.kinds.contains(kind) && (try? ScenarioReader.fault(text: "{at: 0s, \(action)}", point.context)) != nil
    }
    guard let (kind, action) = supported else { return }
    switch kind {
    case .wipe: append(action, on: node, at: start, for: interval)
    case .crash:
      // The loop must see the node between two crashes to count them.
      let period = draws.time(interval * 2, interval * 4)
      for round in 0..<draws.logarithmic(5...10) {
        append(action, on: name, at: start + period * Int64(round), for: period / 4)
      }
    default: append(action, on: node, at: start, for: length)
    }
  }

  // MARK: Faults during a remediation

  /// Disturbs a remediation of the parent run, whose earlier faults are in `faults`.
  mutating func interrupt(_ nodes: RemediationStep.Participants, at time: Nanoseconds, in group: HuntGroup) {
    let interval = group.loop?.interval ?? span / 100
    let others = nodes.voters.filter { $0 != nodes.leader && $0 != nodes.subject && !nodes.newcomers.contains($0) }
    let roles = [[nodes.manager], [nodes.leader].compactMap(\.self), nodes.newcomers, others, [nodes.subject]]
      .map { $0.filter { !point.plan.exemptNodes.contains($0) } }.filter { !$0.isEmpty }
    var start = time
    for role in draws.permutation(of: roles).prefix(draws.logarithmic(1...3)) {
      start = start + draws.time(interval / 5_000, interval * 2)
      let node = draws.one(of: role)
      if node == nodes.subject, endLatestFault(startedBy: time, at: start) { continue }
      if !point.outageKinds.isEmpty, !draws.happens(onceIn: 4) {
        let lengths = [draws.time(interval / 10, interval * 4), drawReactionTime(of: group), span]
        addOutage(drawOutageKind(), of: [node], at: start, for: draws.one(of: lengths))
      } else if !sources.isEmpty {
        add(draws.one(of: sources), on: node, at: start)
      }
    }
    // A repair that went wrong may show only when the group needs its redundancy.
    guard !point.outageKinds.isEmpty, draws.happens(onceIn: 2), let next = drawMember(or: nil) else { return }
    addOutage(drawOutageKind(), of: [next], at: start + drawReactionTime(of: group) * 2, for: span)
  }

  /// Ends the fault that most likely caused a remediation, so that the old member returns. Returns false if no fault is
  /// active.
  private mutating func endLatestFault(startedBy time: Nanoseconds, at end: Nanoseconds) -> Bool {
    let latest = faults.lastIndex { $0.begins <= time && $0.ends > end && point.action(of: $0) == nil }
    guard let latest else { return false }
    faults[latest].length = end - faults[latest].begins
    return true
  }
}
