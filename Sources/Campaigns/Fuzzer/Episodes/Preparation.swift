import FaultlineEngine
import FaultlinePrimitives
import FaultlineWorkloads

/// A fault that begins before the disruption of an episode, so that the disruption finds work in progress.
struct Preparation {
  enum Kind: CaseIterable {
    /// Messages to or from a node are delayed until about the end of the disruption.
    case lateMessages
    /// Messages take a large part of an election timeout, so that elections overlap.
    case slowNetwork
    case slowSyncs, stalledDisk
    /// The followers' disks stall, so that the leader stays in office while writes or actions pile up.
    case blockedCommits
    /// A follower's disk fails in a way that shows only after a restart.
    case diskError
    /// A follower misses writes, and perhaps a snapshot.
    case laggingNode
    /// A node's clock is as slow, and the others are as fast, as the scenario allows. That prolongs its lease.
    case slowClock
    case burst
    case actions

    fileprivate var weight: Double {
      switch self {
      case .slowClock: 16
      case .lateMessages, .slowNetwork, .laggingNode, .slowSyncs, .diskError, .blockedCommits: 2
      case .actions: 1.5
      case .stalledDisk, .burst: 0.5
      }
    }
  }

  /// The time from the last step of the preparation until the disruption.
  let lead: Nanoseconds
  /// The target and the outages that are most likely to expose the preparation; nil if any will do.
  var victim: Selector?
  var outage: [EpisodeParts.Outage]?
  /// The chance that a burst of reads accompanies the disruption.
  var reads = Chance.readsDuringOutage
  /// Returns the steps, given the first step of the disruption and the time until it begins.
  let steps: (_ disruption: Step, _ lead: Nanoseconds) -> [Step]
}

extension EpisodeParts {
  /// Draws a preparation for a disruption of `target`. Returns nil if the scenario allows none.
  func preparation(for target: Selector) -> Preparation? {
    let kinds = Preparation.Kind.allCases
    let weights = zip(kinds, preparationFactors).map { isPossible($0) ? $0.weight * $1 : 0 }
    guard weights.contains(where: { $0 > 0 }) else { return nil }
    let node = isSingleNode(target) ? target : schedule.drawVictim()
    switch kinds[draws.index(weighted: weights)] {
    case .lateMessages: return lateMessages(of: node)
    case .slowNetwork: return slowNetwork()
    case .slowSyncs: return slowSyncs(on: draws.one(of: [followers ?? node, followers ?? node, node]))
    case .stalledDisk: return lasting([.stalledDisk(node)])
    case .slowClock:
      var preparation = lasting(source.drift(on: node))
      preparation.outage = [.isolation]
      preparation.reads = .readsAtLikelyStaleLeader
      return preparation
    case .blockedCommits: return blockedCommits()
    case .diskError: return diskError(on: draws.one(of: [followers ?? node, node]))
    case .laggingNode: return laggingNode()
    case .burst:
      return burst(to: node).map { step in
        Preparation(lead: draws.time(step.length / 8, step.length)) { _, _ in [step] }
      }
    case .actions:
      let steps = actions()
      return Preparation(lead: draws.time(reactionTime / 500, reactionTime / 2)) { _, _ in steps }
    }
  }

  /// Returns reads that last through a disruption of the leader. They go to the leader, which may be deposed without
  /// knowing it, or to its possible successors, which may not have caught up when they begin to serve.
  func readBurst(during disruption: Step) -> Preparation? {
    guard point.kinds.contains(.burst), point.space.hosts.clients > 1, let leader = point.leader,
      (point.baseline.workload?.operations.base as? Register)?.functions.contains(.get) == true
    else { return nil }
    let servers = disruption.action.stopsProcesses ? followers ?? .all : leader
    let action = FaultAction.readBurst(
      servers, think: draws.time(reactionTime / 40, reactionTime / 10),
      timeout: draws.time(reactionTime / 3, reactionTime))
    return Preparation(lead: draws.time(reactionTime / 4, reactionTime / 2)) { disruption, lead in
      // The election that follows a brief crash takes longer than the crash.
      let outage = max(expectedLength(of: disruption), reactionTime * 3 / 2)
      return [Step(action, for: lead + outage + draws.time(reactionTime / 2, reactionTime))]
    }
  }

  private func expectedLength(of step: Step) -> Nanoseconds {
    step.endTrigger.map { reactionTime * 2 + $0.delay } ?? step.length
  }

  private func isPossible(_ kind: Preparation.Kind) -> Bool {
    let isCluster = !point.space.isSingleNode
    return switch kind {
    case .lateMessages: isCluster && point.kinds.contains(.latency)
    case .slowNetwork: isCluster && point.kinds.contains(.link) && !point.space.hasExemptNodes
    case .slowSyncs, .stalledDisk: point.kinds.contains(.disk)
    case .laggingNode: schedule.victims.count > 2 && point.kinds.contains(.partition)
    case .blockedCommits: followers != nil && point.kinds.contains(.disk)
    case .slowClock: point.space.drift > 0 && point.kinds.contains(.clock)
    case .burst: point.kinds.contains(.burst)
    case .diskError: point.kinds.contains(.callError)
    case .actions: actionFactor > 0
    }
  }

  /// Returns a preparation that ends a little before or after the disruption.
  private func lasting(_ actions: [FaultAction]) -> Preparation {
    Preparation(lead: draws.time(reactionTime / 10, reactionTime * 2)) { disruption, lead in
      actions.map { outlasting(disruption, Step($0, for: lead)) }
    }
  }

  /// Returns `step` with an end shortly after that of the disruption. The length of `step` is its lead.
  private func outlasting(_ disruption: Step, _ original: Step) -> Step {
    var step = original
    let extra = draws.time(reactionTime / 50, reactionTime)
    step.length = step.length + disruption.length + extra
    guard var end = disruption.endTrigger else { return step }
    end.delay = end.delay + extra
    step.endTrigger = end
    return step
  }

  private func lateMessages(of node: Selector) -> Preparation {
    let isIncoming = draws.happens(.delaysIncoming)
    let slowsRequests = isIncoming && draws.happens(.slowsRequestsFirst)
    // Requests that the node sends after the delay has begun would replace those that are in flight.
    let lead = slowsRequests ? .zero : draws.time(reactionTime / 10, reactionTime / 2)
    var preparation = Preparation(lead: lead) { disruption, lead in
      let length = expectedLength(of: disruption)
      let delay = draws.time(lead + length, lead + length + reactionTime / 2)
      guard isIncoming else { return [Step(.latency(from: node, to: .others, add: delay), for: delay)] }
      let spread = draws.time(reactionTime / 10, reactionTime)
      // The second delay adds to the first, so that the peers' messages arrive at different times.
      var steps = [
        Step(.latency(from: .others, to: node, add: delay), for: delay),
        Step(.latency(from: .some, to: node, add: spread), for: delay),
      ]
      guard slowsRequests else { return steps }
      let slowness = draws.time(reactionTime / 8, reactionTime / 2)
      steps[0].pause = draws.time(slowness, slowness * 3)
      return [Step(.latency(from: node, to: .others, add: slowness), for: steps[0].pause)] + steps
    }
    preparation.victim = node
    // A full partition or a crash would discard the delayed messages.
    preparation.outage = slowsRequests ? [.pause] : [.pause, .outgoingCut]
    if !slowsRequests { preparation.reads = .readsAtLikelyStaleLeader }
    return preparation
  }

  private func slowNetwork() -> Preparation {
    var change = LinkChange()
    let longest = draws.time(reactionTime / 10, reactionTime * 2 / 3)
    change.latency = .uniform(longest / 100, longest)
    if point.space.hasDatagrams {
      func share() -> Ratio? { draws.one(of: [nil, Ratio(UInt64(draws.logarithmic(3...40)), 100)]) }
      change.loss = share()
      change.duplication = share()
      // Some messages arrive in a later term.
      change.reordering = share()
      if change.reordering != nil {
        change.reorderDelay = .uniform(longest, draws.time(reactionTime, reactionTime * 3))
      }
    }
    let step = Step(.link(from: .all, to: .all, change), for: draws.time(reactionTime * 3, reactionTime * 9))
    var preparation = Preparation(lead: draws.time(reactionTime / 10, reactionTime)) { _, _ in [step] }
    // A leader that restarts at once can vote, so that two candidates can each get a vote.
    if draws.happens(.restartsInSlowNetwork) { preparation.outage = [.crash, .power] }
    return preparation
  }

  private func slowSyncs(on nodes: Selector) -> Preparation {
    let time = draws.time(reactionTime / 20, reactionTime / 2)
    let action = FaultAction.slowSyncs(nodes, taking: time)
    guard draws.happens(.slowSyncBeforeOutage) else { return lasting([action]) }
    var preparation = Preparation(lead: draws.time(time, time * 4)) { _, lead in [Step(action, for: lead + time)] }
    preparation.victim = nodes == followers || isSingleNode(nodes) ? nodes : nil
    preparation.outage = [.power]
    return preparation
  }

  private func blockedCommits() -> Preparation? {
    guard let followers, let leader = point.leader else { return nil }
    let work = actionFactor > 0 ? actions(alwaysRepeated: true) : [burst(to: leader)].compactMap(\.self)
    let workTime = work.reduce(Nanoseconds.zero) { $0 + $1.pause }
    let settling = draws.time(reactionTime / 4, reactionTime)
    var preparation = Preparation(lead: draws.time(reactionTime / 4, reactionTime)) { _, lead in
      let overlap = draws.time(reactionTime / 4, reactionTime * 3 / 2)
      var steps = [Step(.stalledDisk(followers), for: settling + workTime + lead + overlap)] + work
      if !work.isEmpty { steps[1].pause = settling }
      return steps
    }
    preparation.victim = leader
    preparation.outage = [.isolation, .heldMessages, .pause]
    return preparation
  }

  private func diskError(on nodes: Selector) -> Preparation {
    let length = draws.time(reactionTime / 10, reactionTime)
    let errors =
      draws.happens(.intermittentDiskError)
      ? [.disk(nodes, \.failure, Ratio(UInt64(draws.logarithmic(10...50)), 100))]
      : HuntKind.callError.type.generate(on: nodes, lasting: length, source)
    let steps = errors.map { Step($0, for: length) }
    var preparation = Preparation(lead: draws.time(length / 2, length * 2)) { _, _ in steps }
    preparation.victim = nodes
    preparation.outage = [.power]
    return preparation
  }

  private func laggingNode() -> Preparation {
    let node = follower ?? schedule.drawVictim()
    let action = FaultAction.partition(.isolate(node), hold: draws.happens(.partitionHolds))
    let returnsFirst = draws.time(reactionTime / 200, reactionTime / 2)
    var preparation = Preparation(lead: draws.time(reactionTime, reactionTime * 5)) { _, lead in
      // The node returns just before the disruption, while it catches up, or exactly then.
      let length = draws.one(of: [lead, max(lead / 2, lead - returnsFirst)])
      return [Step(action, for: length)] + [draws.one(of: [point.leader, nil]).flatMap(burst)].compactMap(\.self)
    }
    // Only a bare majority has the latest writes, so each of its members must keep them.
    if let followers, draws.happens(.isolatesWitnessOfPowerLoss) {
      preparation.victim = followers
      preparation.outage = [.power, .crash]
    }
    return preparation
  }
}
