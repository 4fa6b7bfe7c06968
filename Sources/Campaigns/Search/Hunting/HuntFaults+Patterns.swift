import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios

/// A small combination of faults that tests one mechanism of a system.
///
/// Patterns are needed because random faults rarely form these combinations. They are kept small because a cluster
/// under too many faults has no chance to return a wrong response. Most reported failures need only one isolated
/// node and at most three events ("An Analysis of Network-Partitioning Failures in Cloud Systems", Alquraan et al.,
/// 2018).
enum FaultPattern: CaseIterable {
  /// Clients are paused for longer than their leases.
  case pausedClients
  /// A node's files are corrupted, and then all nodes restart from disk.
  case damagedRestart
  /// All nodes lose power simultaneously.
  case outage
  /// The leader is partitioned from its peers but not from clients, and its clock may jump back or run slow.
  case deposedLeader
  /// One node misses some writes, a second one loses power, and these two then form a quorum.
  case forgetfulQuorum
  /// A node receives peer messages late but keeps serving requests.
  case slowReplica
  /// The leader is paused or its disk stalls, and it then resumes with stale state.
  case stalledLeader
  /// The power fails soon after one of the scenario's custom hunt actions starts.
  case interruptedAction
  /// The leader slows down, is paused until it is replaced, and then receives the responses to its last messages at
  /// staggered times.
  case lateResponses

  /// Returns the pattern's selection weight. Patterns with many possible outcomes get a higher weight.
  /// `deposedLeader` gets the highest weight if clocks drift, because lease bugs appear only in a narrow time
  /// window.
  func weight(at point: HuntPoint) -> Double {
    switch self {
    case .deposedLeader where point.drift > 0: 12
    case .pausedClients, .damagedRestart, .lateResponses: 4
    case .deposedLeader: 3
    case .outage, .forgetfulQuorum: 2
    case .slowReplica, .stalledLeader, .interruptedAction: 1
    }
  }

  var losesData: Bool { [.damagedRestart, .outage, .forgetfulQuorum, .interruptedAction].contains(self) }

  func isPossible(at point: HuntPoint) -> Bool {
    let has = { point.kinds.contains($0) }
    let nodes = point.baseline.cluster.nodes.count
    return switch self {
    case .pausedClients: has(.pause) && point.clientsHoldState && point.baseline.workload?.clients ?? 0 > 1
    case .damagedRestart: has(.damage) && has(.crash)
    case .outage: (has(.power) || has(.crash)) && !point.plan.targetsMinority
    case .deposedLeader: has(.partition) && nodes > 1
    case .forgetfulQuorum: has(.partition) && has(.power) && point.victims.count > 2 && !point.plan.targetsMinority
    case .slowReplica: has(.latency) && nodes > 1
    case .stalledLeader: has(.pause) && nodes > 1
    case .interruptedAction: has(.power) && !point.plan.actions.isEmpty
    case .lateResponses: has(.latency) && has(.pause) && nodes > 2
    }
  }
}

extension HuntFaults {
  /// Schedules the fault pattern as many times as the run's duration allows.
  ///
  /// - Parameter isLong: whether the faults should last for at least half of the available time, so that even long
  ///   timeouts expire.
  mutating func draw(_ pattern: FaultPattern, isLong: Bool) {
    let defaultLength =
      timeout.map { min(span * 3 / 4, draws.time($0 * 2, $0 * 4)) } ?? draws.time(timeScale, timeScale * 2)
    let length = isLong ? draws.time(span / 2, span * 3 / 4) : defaultLength
    self.pattern = pattern
    var start = window.lowerBound + draws.time(length / 16, length / 4)
    // A preselected minority rarely contains the leader. The leader alone is also a minority, but only if targeted
    // once.
    if point.plan.targetsMinority, canTargetLeader, [.deposedLeader, .stalledLeader].contains(pattern) {
      _ = add(pattern, to: "leader", at: start, for: length)
      return
    }
    while start < window.upperBound - length / 4, faults.count < maxFaults {
      let rest = draws.time(length / 8, length)
      let taken = add(pattern, to: canTargetLeaderRepeatedly ? "leader" : nil, at: start, for: length)
      start = start + max(Nanoseconds(1), taken + rest)
    }
    let last = faults.last { $0.action.hasPrefix("power") || $0.action.hasPrefix("crash") }
    if pattern.losesData, let last { maybeStopClients(at: last.begins) }
  }

  /// Adds one instance of a pattern and returns its duration.
  ///
  /// - Parameter leader: the leader selector; nil to use a random node instead.
  private mutating func add(
    _ pattern: FaultPattern, to leader: String?, at start: Nanoseconds, for length: Nanoseconds
  ) -> Nanoseconds {
    let node = draws.one(of: victims)
    let all = CanonicalYAML.list(victims)
    let leader = leader ?? node
    let downtime = draws.time(length / 500, length / 20)
    switch pattern {
    case .pausedClients: append(clientPauseAction, on: node, at: start, for: length)
    case .damagedRestart:
      append(text(of: .damage, on: node, lasting: .zero), on: node, at: start + length, for: .zero)
      append("crash: \(all)", on: node, at: start + length, for: downtime)
    case .outage:
      var action = "\(point.kinds.contains(.power) ? "power" : "crash"): \(all)"
      var delay = Nanoseconds.zero
      // Slow syncs make it likely that the power fails between a premature acknowledgment and its sync.
      if point.isReal, Set(point.kinds).isSuperset(of: [.disk, .power]), draws.happens(onceIn: 2) {
        action += ", keeps: nothing"
        delay = length / 12
        append(
          "disk: {nodes: \(all), sync: \(Units.text(min(delay, .milliseconds(100))))}", on: node, at: start,
          for: delay)
      }
      append(action, on: node, at: start + delay, for: downtime)
      return delay + downtime
    case .deposedLeader:
      let cuts = ["isolate: \(leader)", "from: \(leader), to: others", "from: others, to: \(leader)"]
      // One-way partitions are the most likely to cause an outage.
      let cut = cuts[draws.index(weighted: [point.maxOutage == nil ? 3 : 1, 1, 1])]
      append("partition: {\(cut)}", on: leader, at: start, for: length)
      guard point.kinds.contains(.clock) else { break }
      if point.drift > 0 { addDrift(on: leader, at: start, for: length) }
      guard canStepClock, draws.happens(onceIn: 2) else { break }
      append("clock: {nodes: \(leader), step: -\(Units.text(largestClockStep))}", on: leader, at: start, for: .zero)
    case .forgetfulQuorum:
      var informed = victims.filter { $0 != node }
      let behind = (0..<informed.count / 2).map { _ in informed.remove(at: draws.below(informed.count)) }
      let turn = start + length / 2
      append("partition: {isolate: \(CanonicalYAML.list(behind))}", on: behind[0], at: start, for: length / 2)
      append("power: \(node)", on: node, at: turn, for: downtime)
      append("partition: {isolate: \(CanonicalYAML.list(informed))}", on: informed[0], at: turn, for: length)
      return length + length / 2
    case .slowReplica:
      let delay = Units.text(draws.time(length / 100, length / 5))
      append("latency: {from: others, to: \(node), add: \(delay)}", on: node, at: start, for: length)
    case .stalledLeader:
      let stallsDisk = point.kinds.contains(.disk) && draws.happens(onceIn: 2)
      let action = stallsDisk ? "disk: {nodes: \(leader), stall: true}" : "pause: \(leader)"
      append(action, on: leader, at: start, for: length)
    case .interruptedAction:
      add(.action(draws.one(of: point.plan.actions)), on: node, at: start)
      let delay = draws.time(length / 200, length / 4)
      append("power: \(all)", on: node, at: (faults.last?.begins ?? start) + delay, for: downtime)
      return delay
    case .lateResponses: return addLateResponses(to: leader, at: start, pausing: length)
    }
    return length
  }

  /// Adds the `lateResponses` pattern and returns its duration.
  private mutating func addLateResponses(to leader: String, at start: Nanoseconds, pausing wanted: Nanoseconds)
    -> Nanoseconds
  {
    let lead = draws.time(wanted / 6, wanted / 2)
    let stop = start + lead
    guard stop + wanted * 3 / 4 < window.upperBound else { return .zero }
    let length = min(wanted, window.upperBound - stop)
    func delay(from senders: String, to receivers: String, by time: Nanoseconds) -> String {
      "latency: {from: \(senders), to: \(receivers), add: \(Units.text(time))}"
    }
    // Slow round trips are likely to be in flight when the pause begins.
    let slowness = draws.time(length / 16, length / 4)
    append(delay(from: leader, to: "others", by: slowness), on: leader, at: start, for: lead)
    // The resumed leader runs for a while before it receives any message. The second delay adds to the first.
    let silence = length + draws.time(length / 100, length / 4)
    append(delay(from: "others", to: leader, by: silence), on: leader, at: stop, for: length)
    let spread = draws.time(length / 16, length / 3)
    append(delay(from: "some", to: leader, by: spread), on: leader, at: stop, for: length)
    append("pause: \(leader)", on: leader, at: stop, for: length)
    return lead + length + length / 2
  }
}
