import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

/// A small combination of faults that tests one mechanism of a system.
///
/// Patterns are needed because random faults rarely form these combinations. They are kept small because a cluster
/// under too many faults has no chance to return a wrong response. Most reported failures need only one isolated
/// node and at most three events ("An Analysis of Network-Partitioning Failures in Cloud Systems", Alquraan et al.,
/// 2018).
enum FaultPattern: CaseIterable, Codable {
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
    case .deposedLeader where point.space.drift > 0: 12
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
    case .pausedClients: has(.pause) && point.space.clientsHoldState && point.baseline.workload?.clients ?? 0 > 1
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

/// Generates the faults of a `FaultPattern`.
struct PatternFaults {
  let schedule: ScheduleBuilder
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }
  private var window: Range<Nanoseconds> { schedule.window }
  private var all: Selector { .hosts(schedule.victims) }

  /// Schedules the pattern as many times as the run's duration allows.
  ///
  /// - Parameter isLong: whether the faults should last for at least half of the available time, so that even long
  ///   timeouts expire.
  func repeatPattern(_ pattern: FaultPattern, isLong: Bool) {
    // Lost data shows only with many keys, and a deliberately delayed response needs a client that is still waiting.
    if !pattern.losesData { schedule.changeWorkload(except: pattern == .lateResponses ? .shortTimeout : nil) }
    let span = schedule.span
    let usual =
      schedule.timeout.map { min(span * 3 / 4, draws.time($0 * 2, $0 * 4)) }
      ?? draws.time(schedule.timeScale, schedule.timeScale * 2)
    let length = isLong ? draws.time(span / 2, span * 3 / 4) : usual
    var start = window.lowerBound + draws.time(length / 16, length / 4)
    // A preselected minority rarely contains the leader. The leader alone is also a minority, but only if targeted
    // once.
    if point.plan.targetsMinority, point.leader != nil, [.deposedLeader, .stalledLeader].contains(pattern) {
      _ = add(pattern, to: point.leader, at: start, for: length)
      return
    }
    while start < window.upperBound - length / 4, schedule.hasRoom {
      let rest = draws.time(length / 8, length)
      let taken = add(pattern, to: schedule.canTargetLeaderRepeatedly ? point.leader : nil, at: start, for: length)
      start = start + max(Nanoseconds(1), taken + rest)
    }
    let last = schedule.faults.last(where: \.action.stopsProcesses)
    if pattern.losesData, let last { schedule.maybeStopClients(at: last.begins) }
  }

  /// Adds one instance of a pattern and returns its duration.
  ///
  /// - Parameter leader: the leader selector; nil to use a random node instead.
  private func add(_ pattern: FaultPattern, to leader: Selector?, at start: Nanoseconds, for length: Nanoseconds)
    -> Nanoseconds
  {
    let node = schedule.drawVictim()
    let leader = leader ?? node
    let downtime = draws.time(length / 500, length / 20)
    switch pattern {
    case .pausedClients: schedule.append(.pause(schedule.faultSource.laterClients), at: start, for: length)
    case .damagedRestart:
      schedule.append(HuntKind.damage, on: node, at: start + length, for: .zero)
      schedule.append(.crash(all), at: start + length, for: downtime)
    case .outage: return addOutage(at: start, for: downtime, after: length / 12)
    case .deposedLeader: depose(leader, at: start, for: length)
    case .forgetfulQuorum:
      let others = draws.permutation(of: schedule.victims.filter { node != .hosts([$0]) })
      let behind = others.prefix(others.count / 2).sorted()
      let informed = others.dropFirst(others.count / 2).sorted()
      let turn = start + length / 2
      schedule.append(.partition(.isolate(.hosts(behind))), at: start, for: length / 2)
      schedule.append(.power(node), at: turn, for: downtime)
      schedule.append(.partition(.isolate(.hosts(informed))), at: turn, for: length)
      return length + length / 2
    case .slowReplica:
      schedule.append(
        .latency(from: .others, to: node, add: draws.time(length / 100, length / 5)), at: start, for: length)
    case .stalledLeader:
      let stallsDisk = point.kinds.contains(.disk) && draws.happens(.stallsDisk)
      schedule.append(stallsDisk ? .stalledDisk(leader) : .pause(leader), at: start, for: length)
    case .interruptedAction:
      schedule.add(draws.one(of: point.plan.actions), at: start)
      let delay = draws.time(length / 200, length / 4)
      schedule.append(.power(all), at: (schedule.faults.last?.begins ?? start) + delay, for: downtime)
      return delay
    case .lateResponses: return addLateResponses(to: leader, at: start, pausing: length)
    }
    return length
  }

  private func addOutage(at start: Nanoseconds, for downtime: Nanoseconds, after lead: Nanoseconds) -> Nanoseconds {
    guard point.isReal, Set(point.kinds).isSuperset(of: [.disk, .power]), draws.happens(.slowSyncBeforeOutage)
    else {
      schedule.append(point.kinds.contains(.power) ? .power(all) : .crash(all), at: start, for: downtime)
      return downtime
    }
    // Slow syncs make it likely that the power fails between a premature acknowledgment and its sync.
    schedule.append(.slowSyncs(all, taking: min(lead, .milliseconds(100))), at: start, for: lead)
    schedule.append(.power(all, keeping: .nothing), at: start + lead, for: downtime)
    return lead + downtime
  }

  private func depose(_ leader: Selector, at start: Nanoseconds, for length: Nanoseconds) {
    let cuts: [PartitionShape] = [
      .isolate(leader), .oneWay(from: leader, to: .others), .oneWay(from: .others, to: leader),
    ]
    // One-way partitions are the most likely to cause an outage.
    schedule.append(
      .partition(cuts[draws.index(weighted: [point.maxOutage == nil ? 3 : 1, 1, 1])]), at: start, for: length)
    guard point.kinds.contains(.clock) else { return }
    let source = schedule.faultSource
    for drift in point.space.drift > 0 ? source.drift(on: leader) : [] {
      schedule.append(drift, at: start, for: length)
    }
    guard source.clockStep > .zero, draws.happens(.leaderClockJumps) else { return }
    schedule.append(.clock(leader, .step(.zero - source.clockStep)), at: start, for: .zero)
  }

  private func addLateResponses(to leader: Selector, at start: Nanoseconds, pausing wanted: Nanoseconds)
    -> Nanoseconds
  {
    let lead = draws.time(wanted / 6, wanted / 2)
    let stop = start + lead
    guard stop + wanted * 3 / 4 < window.upperBound else { return .zero }
    let length = min(wanted, window.upperBound - stop)
    // Slow round trips are likely to be in flight when the pause begins.
    let slowness = draws.time(length / 16, length / 4)
    schedule.append(.latency(from: leader, to: .others, add: slowness), at: start, for: lead)
    // The resumed leader runs for a while before it receives any message. The second delay adds to the first.
    let silence = length + draws.time(length / 100, length / 4)
    schedule.append(.latency(from: .others, to: leader, add: silence), at: stop, for: length)
    let spread = draws.time(length / 16, length / 3)
    schedule.append(.latency(from: .some, to: leader, add: spread), at: stop, for: length)
    schedule.append(.pause(leader), at: stop, for: length)
    return lead + length + length / 2
  }
}
