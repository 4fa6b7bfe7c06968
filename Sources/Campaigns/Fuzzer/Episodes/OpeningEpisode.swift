import FaultlineEngine
import FaultlinePrimitives

/// A short episode that tests one mechanism of a system. A hunt begins with these, before it knows the system's timeouts
/// and events.
///
/// Most reported failures need only one isolated node and at most three events ("An Analysis of Network-Partitioning
/// Failures in Cloud Systems", Alquraan et al., 2018).
enum OpeningEpisode: CaseIterable, Codable {
  /// Clients are paused for longer than their leases.
  case pausedClients
  /// A node's files are corrupted, and then all nodes restart from disk.
  case damagedRestart
  /// All nodes go down simultaneously.
  case outage
  /// The leader is partitioned from its peers but not from clients, and its clock may jump back or run slow.
  case deposedLeader
  /// One node misses some writes, a second one goes down, and these two then form a quorum.
  case forgetfulQuorum
  /// A node receives peer messages late but keeps serving requests.
  case slowReplica
  /// The leader is paused or its disk stalls, and it then resumes with stale state.
  case stalledLeader
  /// All nodes go down soon after one of the scenario's custom hunt actions starts.
  case interruptedAction

  /// Returns the episode's selection weight. Episodes with many possible outcomes get a higher weight.
  /// `deposedLeader` gets the highest weight if clocks drift, because lease bugs appear only in a narrow time
  /// window.
  func weight(at point: HuntPoint) -> Double {
    switch self {
    case .deposedLeader where point.space.drift > 0: 12
    case .pausedClients, .damagedRestart: 4
    case .deposedLeader: 3
    case .outage, .forgetfulQuorum: 2
    case .slowReplica, .stalledLeader, .interruptedAction: 1
    }
  }

  var losesData: Bool { [.damagedRestart, .outage, .forgetfulQuorum, .interruptedAction].contains(self) }

  func isPossible(at point: HuntPoint) -> Bool {
    let has = { point.kinds.contains($0) }
    let canCrash = has(.power) || has(.crash)
    let nodes = point.baseline.cluster.nodes.count
    return switch self {
    case .pausedClients: has(.pause) && point.space.clientsHoldState && point.baseline.workload?.clients ?? 0 > 1
    case .damagedRestart: has(.damage) && canCrash
    case .outage: canCrash && !point.plan.targetsMinority
    case .deposedLeader: has(.partition) && nodes > 1
    case .forgetfulQuorum: has(.partition) && canCrash && point.victims.count > 2 && !point.plan.targetsMinority
    case .slowReplica: has(.latency) && nodes > 1
    case .stalledLeader: has(.pause) && nodes > 1
    case .interruptedAction: canCrash && !point.plan.actions.isEmpty
    }
  }
}

/// Generates the steps of an `OpeningEpisode`. They wait for no event, so the clients can stop at the last crash.
struct OpeningSteps {
  let schedule: ScheduleBuilder
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }
  private var window: Range<Nanoseconds> { schedule.window }
  private var all: Selector { .hosts(schedule.victims) }

  /// Schedules the episode as many times as the run's duration allows.
  ///
  /// - Parameter isLong: whether the faults should last for at least half of the available time, so that even long
  ///   timeouts expire.
  func repeatEpisode(_ episode: OpeningEpisode, isLong: Bool) {
    // Lost data shows only with many keys.
    if !episode.losesData { schedule.changeWorkload() }
    let span = schedule.span
    let usual =
      schedule.timeout.map { min(span * 3 / 4, draws.time($0 * 2, $0 * 4)) }
      ?? draws.time(schedule.timeScale, schedule.timeScale * 2)
    let length = isLong ? draws.time(span / 2, span * 3 / 4) : usual
    var start = window.lowerBound + draws.time(length / 16, length / 4)
    // A preselected minority rarely contains the leader. The leader alone is also a minority, but only if targeted
    // once.
    if point.plan.targetsMinority, point.leader != nil, [.deposedLeader, .stalledLeader].contains(episode) {
      schedule.append(steps(of: episode, leader: point.leader, for: length), at: start)
      return
    }
    let leader = schedule.canTargetLeaderRepeatedly ? point.leader : nil
    while start < window.upperBound - length / 4, schedule.hasRoom {
      let end = schedule.append(steps(of: episode, leader: leader, for: length), at: start)
      start = max(start + Nanoseconds(1), end + draws.time(length / 8, length))
    }
    let last = schedule.faults.last(where: \.action.stopsProcesses)
    if episode.losesData, let last { schedule.maybeStopClients(at: last.begins) }
  }

  /// - Parameter leader: the leader selector; nil to use a random node instead.
  private func steps(of episode: OpeningEpisode, leader: Selector?, for length: Nanoseconds) -> [Step] {
    let node = schedule.drawVictim()
    let downtime = draws.time(length / 500, length / 20)
    switch episode {
    case .pausedClients: return [Step(.pause(schedule.faultSource.laterClients), for: length)]
    case .damagedRestart:
      let damage = HuntKind.damage.type.generate(on: node, lasting: .zero, schedule.faultSource)
      return damage.map { Step($0, for: .zero, after: length) } + [
        Step(crash(all, preferring: .crash), for: downtime)
      ]
    case .outage: return outage(for: downtime, after: length / 12)
    case .deposedLeader: return depose(leader ?? node, for: length)
    case .forgetfulQuorum:
      let others = draws.permutation(of: schedule.victims.filter { node != .hosts([$0]) })
      let behind = others.prefix(others.count / 2).sorted()
      let informed = others.dropFirst(others.count / 2).sorted()
      return [
        Step(.partition(.isolate(.hosts(behind))), for: length / 2),
        Step(crash(node, preferring: .power), for: downtime, after: length / 2),
        Step(.partition(.isolate(.hosts(informed))), for: length),
      ]
    case .slowReplica:
      return [Step(.latency(from: .others, to: node, add: draws.time(length / 100, length / 5)), for: length)]
    case .stalledLeader:
      let stallsDisk = point.kinds.contains(.disk) && draws.happens(.stallsDisk)
      return [Step(stallsDisk ? .stalledDisk(leader ?? node) : .pause(leader ?? node), for: length)]
    case .interruptedAction:
      let branch = draws.one(of: point.plan.actions)
      return [
        Step(branch.action, for: min(schedule.span / 2, branch.length.value(at: draws.word()))),
        Step(crash(all, preferring: .power), for: downtime, after: draws.time(length / 200, length / 4)),
      ]
    }
  }

  /// Returns a crash or a power loss. The preferred kind is more likely to expose a bug in its episode.
  private func crash(_ nodes: Selector, preferring preferred: HuntKind) -> FaultAction {
    let other = preferred == .crash ? HuntKind.power : .crash
    let usesOther =
      !point.kinds.contains(preferred) || point.kinds.contains(other) && draws.happens(.otherCrashKind)
    return .outage(usesOther ? other : preferred, of: nodes)
  }

  private func outage(for downtime: Nanoseconds, after lead: Nanoseconds) -> [Step] {
    guard point.isReal, Set(point.kinds).isSuperset(of: [.disk, .power]), draws.happens(.slowSyncBeforeOutage)
    else { return [Step(crash(all, preferring: .power), for: downtime)] }
    // Slow syncs make it likely that the power fails between a premature acknowledgment and its sync.
    return [
      Step(.slowSyncs(all, taking: min(lead, .milliseconds(100))), for: lead),
      Step(.power(all, keeping: .nothing), for: downtime, after: lead),
    ]
  }

  private func depose(_ leader: Selector, for length: Nanoseconds) -> [Step] {
    let cuts: [PartitionShape] = [
      .isolate(leader), .oneWay(from: leader, to: .others), .oneWay(from: .others, to: leader),
    ]
    // One-way partitions are the most likely to cause an outage.
    var actions = [FaultAction.partition(cuts[draws.index(weighted: [point.maxOutage == nil ? 3 : 1, 1, 1])])]
    let source = schedule.faultSource
    if point.kinds.contains(.clock), point.space.drift > 0 { actions += source.drift(on: leader) }
    if point.kinds.contains(.clock), source.clockStep > .zero, draws.happens(.leaderClockJumps) {
      actions.append(.clock(leader, .step(.zero - source.clockStep)))
    }
    return actions.map { Step($0, for: length) }
  }
}
