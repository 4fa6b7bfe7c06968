import FaultlineNode
import FaultlinePrimitives

/// Handles faults that an event starts or ends.
///
/// At an event in a real program, the simulated operating system halts the program, which ends the current step. The
/// packets from that step are sent, and then the fault begins before anything else happens. A cluster event takes
/// effect through the event queue.
extension Simulation {
  /// Arms a fault so that it begins when its trigger fires.
  mutating func arm(_ fault: FaultTracker.Waiting, at trigger: FaultTrigger) {
    watch(trigger, for: fault)
    // Other faults notice their timeout only when the event occurs, but the rest of a sequence must not wait for that.
    guard let timeout = trigger.timeout, !trigger.event.isInProcess || hasNextStep(after: fault.fault) else {
      return
    }
    queue.push(.faultPhaseEnds(fault.number), at: now + timeout + Nanoseconds(1))
  }

  /// Makes a fault that has just begun end when `trigger` fires.
  mutating func armEnd(of fault: FaultTracker.Waiting, at trigger: FaultTrigger) {
    var watcher = fault
    watcher.number = faults.takeNumber()
    watch(trigger, for: watcher, ending: fault.number)
  }

  mutating func disarmEnd(of number: UInt32) {
    guard let position = faults.armed.firstIndex(where: { $0.endedFault == number }) else { return }
    let armed = faults.armed.remove(at: position)
    plan.system?.unwatch(armed.fault.number)
    // A fault may last for its whole duration, but not because of a misspelled value.
    guard case .value(let name) = armed.trigger.event, armed.values.values.allSatisfy(\.isEmpty) else { return }
    let sentence =
      "“\(faults.records[armed.fault.fault].name)” did not end early: no node reported the value '\(name)'"
    faults.missedEvents.append(MissedEvent(fault: armed.fault.fault, at: now, sentence: sentence))
  }

  private mutating func watch(_ planned: FaultTrigger, for fault: FaultTracker.Waiting, ending: UInt32? = nil) {
    var trigger = planned
    if let selector = trigger.selector.take() {
      let previous = selector == .state(.previousTarget) ? faults.targets[fault.fault - 1] : nil
      let eventNode = selector == .state(.eventNode) ? fault.eventNode.map { [$0] } : nil
      trigger.nodes = previous ?? eventNode ?? targets(fault.choiceKey).hosts(selector) ?? []
    } else if trigger.nodes.isEmpty {
      trigger.nodes = (0..<plan.nodes).map { NodeID(UInt32($0)) }
    }
    var armed = FaultTracker.Armed(fault: fault, trigger: trigger, since: now, endedFault: ending)
    let names = trigger.event.valueNames
    for node in trigger.nodes where !names.isEmpty { armed.values[node.index] = values(names, of: node.index) }
    faults.armed.append(armed)
    if trigger.event.isInProcess { plan.system?.watch(trigger, for: fault.number) }
    observeRecovery()
  }

  /// Counts one cluster event for a trigger, and fires the trigger if it is the awaited one.
  mutating func countEvent(forArmedAt position: Int, on index: Int?) {
    faults.armed[position].eventCount += 1
    guard faults.armed[position].eventCount == faults.armed[position].trigger.nth else { return }
    fire(armedAt: position, on: index.map { NodeID(UInt32($0)) })
  }

  /// Schedules the effect of a trigger for the end of its delay.
  mutating func fire(armedAt position: Int, on host: NodeID?) {
    let due = now + faults.armed[position].trigger.delay
    faults.armed[position].firing = (host, due)
    queue.push(.faultPhaseEnds(faults.armed[position].fault.number), at: due)
  }

  /// Tries to defer one occurrence of a repeating fault by arming a trigger on a randomly chosen upcoming system
  /// call. Without a trigger, a fault at a random time would never strike between two back-to-back calls. If the
  /// trigger does not fire within the fault's minimum interval, the fault begins anyway. Returns false if no
  /// trigger was armed.
  mutating func armAtRandom(_ fault: FaultTracker.Waiting, of nemesis: PlannedFault.Nemesis) -> Bool {
    let events = fault.action.fault.preferredTriggers
    guard hasSystem, !events.isEmpty, let found = fault.action.fault.resolved(by: targets(fault.choiceKey)) else {
      return false
    }
    let nodes = found.hosts.filter { $0.index < plan.nodes }
    guard let event = events[draw(0, for: fault.choiceKey, below: events.count)], !nodes.isEmpty else {
      return false
    }
    var trigger = FaultTrigger(event, on: nodes, nth: [1, 1, 2, 3, 5][draw(1, for: fault.choiceKey, below: 5)])
    trigger.needsUnsynced = found.action.fault is PowerLoss
    var resolved = fault
    resolved.action = found.action
    arm(resolved, at: trigger)
    queue.push(.faultPhaseEnds(fault.number), at: min(now + nemesis.every.minimum, nemesis.to) - Nanoseconds(1))
    return true
  }

  /// Randomly schedules an extra occurrence of a repeating fault: either a crash during a real program's startup,
  /// or a power loss right after a disk failure. These windows are so short that a randomly timed fault would
  /// rarely hit them.
  ///
  /// - Parameter ended: the occurrence that just ended; nil at the start of the run.
  mutating func armFollowUp(of index: Int, after ended: ActiveFault?) {
    guard hasSystem, case .repeating(let nemesis) = plan.faults[index].schedule,
      (nemesis.from..<nemesis.to).contains(now)
    else { return }
    let previous = ended.map {
      nemesis.branches[faults.records[index].occurrences[$0.occurrence].branch].action.fault
    }
    let branches = nemesis.branches.indices.filter { branch in
      guard let next = nemesis.branches[branch].action.fault as? any HostFault, next is Crash || next is PowerLoss
      else {
        return false
      }
      guard let previous else { return true }
      let follows =
        previous is Crash || previous is PowerLoss
        || next is PowerLoss && (previous is DiskFault || previous is CallError)
      return follows && (previous as? any HostFault)?.hosts == next.hosts
    }
    // These occurrences use a separate number range, so that they do not change other occurrences' choices.
    let key = PlannedFault.ChoiceKey(
      fault: plan.faults[index].id, number: (ended?.choiceKey.number ?? 1 << 20) &+ 1 << 21)
    guard !branches.isEmpty, draw(2, for: key, below: ended == nil ? 2 : 3) == 0 else { return }
    let branch = branches[draw(3, for: key, below: branches.count)]
    let planned = nemesis.branches[branch]
    let action =
      ended.flatMap { ended in planned.action.mapSelectors { _ in .hosts(ended.hosts) } } ?? planned.action
    let fault = FaultTracker.Waiting(
      number: faults.takeNumber(), fault: index, branch: branch, choiceKey: key, action: action,
      until: now + length(planned.length, for: key), expires: nemesis.to)
    _ = armAtRandom(fault, of: nemesis)
  }

  private func draw(_ part: UInt64, for key: PlannedFault.ChoiceKey, below bound: Int) -> Int {
    Int(choices.choose(.faultTrigger, Entities(UInt64(key.fault), part), UInt64(key.number), below: UInt64(bound)))
  }

  /// Disarms a trigger, and begins or ends its fault. Does nothing if the trigger is not armed or not due.
  ///
  /// - Parameter reached: the host whose process has just reached the trigger; nil if a delay or a wait has ended.
  mutating func release(_ number: UInt32, reachedBy reached: NodeID?) {
    guard let position = faults.armed.firstIndex(where: { $0.fault.number == number }) else { return }
    let armed = faults.armed[position]
    guard armed.firing?.due ?? now <= now else { return }
    plan.system?.unwatch(number)
    let isLate = armed.firing == nil && armed.trigger.timeout.map { now - armed.since > $0 } ?? false
    if reached != nil, armed.trigger.delay > .zero, !isLate { return fire(armedAt: position, on: reached) }
    faults.armed.remove(at: position)
    if let ended = armed.endedFault {
      queue.push(.faultEnds(ended), at: now)
      return
    }
    guard !isLate else {
      if reached == nil { faults.missedEvents.append(missedEvent(of: armed)) }
      return skipEpisode(after: armed.fault.fault)
    }
    var fault = armed.fault
    // A pending timeout of the trigger must not end a phase of the fault.
    fault.number = faults.takeNumber()
    fault.until = now + (fault.until - armed.since)
    if let host = reached ?? armed.firing?.host {
      fault.eventNode = host
      fault.action = fault.action.replacing(.eventNode, with: [host])
      if armed.trigger.event.isInProcess {
        fault.trigger = FaultRecord.Trigger(definition: armed.trigger, since: armed.since)
        fault.action = fault.action.mapSelectors { $0 == .random ? .hosts([host]) : $0 } ?? fault.action
      }
    }
    start(fault)
  }

  mutating func disarmAll() {
    for armed in exchange(&faults.armed, with: []) { plan.system?.unwatch(armed.fault.number) }
  }

  /// Handles the operating system's notifications from a real program's last step.
  @usableFromInline mutating func handleSystemNotifications(of index: Int) {
    for notification in plan.system?.takeNotifications(of: index) ?? [] {
      switch notification {
      case .reached(let number): release(number, reachedBy: processes[index].endpoint.host)
      case .callFailed: credit(.callsFailed, on: index)
      case .effect(let effect, let action): faults.credit(effect, to: action)
      case .damaged(let fault): faults.credit(.damageFound, fault: Int32(fault))
      case .finished(let number, let failure):
        finishCommand(of: number, on: processes[index].endpoint.host, failure: failure)
      case .killed:
        for fault in faults.active
        where fault.action.fault is any Action && fault.hosts.contains(NodeID(UInt32(index))) {
          faults.credit(.serversKilled, fault: Int32(fault.index))
        }
      case .wakes(let other): wake(other)
      case .clusterIsReady: finishStartUp()
      }
    }
    continueActions()
  }
}

// MARK: - Cluster events

/// Remembers which nodes have been elected.
struct LeaderHistory: Sendable {
  /// The epoch of each running node that claims to be the leader.
  private var claims: [Int: UInt64] = [:]
  /// The last two distinct nodes that were elected, the latest first.
  private(set) var latest: [NodeID] = []

  /// Records the status of a node, and returns the event that the change amounts to.
  ///
  /// - Parameter epoch: the epoch in which the node leads; nil if it does not lead.
  mutating func observe(node index: Int, leadsIn epoch: UInt64?) -> ClusterEvent? {
    guard claims[index] != epoch else { return nil }
    claims[index] = epoch
    guard epoch != nil else { return .steppedDown }
    let node = NodeID(UInt32(index))
    latest = [node] + latest.filter { $0 != node }.prefix(1)
    return .elected
  }

  mutating func observeCrash(of index: Int) { claims[index] = nil }
}

/// Detects cluster events, and resolves the selectors that depend on the state of the nodes.
extension Simulation {
  private static var leaderTag: String { "leader" }

  private func leads(_ index: Int) -> Bool {
    plan.interface.tags.contains { processes[index].status.has($0.bit) && $0.name.description == Self.leaderTag }
  }

  /// Fires the triggers that wait for what the last step of a process has changed.
  @usableFromInline mutating func observeCluster(after index: Int, statusChanged: Bool) {
    if index < plan.nodes, isUp(index) {
      let epoch = statusChanged && leads(index) ? processes[index].status.epoch : nil
      if statusChanged, let event = faults.leaders.observe(node: index, leadsIn: epoch) {
        announce(event, on: index)
      }
      observeValues(of: index)
    }
    observeRecovery()
  }

  mutating func announce(_ event: ClusterEvent, on index: Int) {
    for position in faults.armed.indices where faults.armed[position].awaits(.cluster(event), on: index) {
      countEvent(forArmedAt: position, on: index)
    }
  }

  private mutating func observeValues(of index: Int) {
    for position in faults.armed.indices {
      guard let old = faults.armed[position].values[index], faults.armed[position].firing == nil else { continue }
      let trigger = faults.armed[position].trigger
      // A restart clears the values, which is not a change.
      let new = old.merging(values(trigger.event.valueNames, of: index)) { $1 }
      faults.armed[position].values[index] = new
      if trigger.matchesChange(from: old, to: new) { countEvent(forArmedAt: position, on: index) }
    }
  }

  mutating func observeRecovery() {
    for position in faults.armed.indices where faults.armed[position].awaits(.cluster(.recovered)) {
      guard faults.active.isEmpty, faults.waiting.isEmpty else {
        faults.armed[position].successesAtHeal = nil
        continue
      }
      let atHeal = faults.armed[position].successesAtHeal ?? operations.outcomes.ok
      faults.armed[position].successesAtHeal = atHeal
      // A single success may be the late response to an operation from before the heal.
      let clients = processes.count - plan.nodes - plan.services
      let needed = max(clients, plan.workload == nil ? 0 : 1)
      guard operations.outcomes.ok >= atHeal + UInt64(needed), (0..<plan.nodes).allSatisfy(hasRecovered) else {
        continue
      }
      countEvent(forArmedAt: position, on: nil)
    }
  }

  private func hasRecovered(_ index: Int) -> Bool {
    if absent.contains(where: { $0.index == index }) { return true }
    guard isUp(index), let system = plan.system else { return isUp(index) }
    // The next election would repair a stuck follower, and so hide it from the checks at the end of the run.
    return system.service(of: index) == .ready && !system.isLagging(index)
  }

  /// Returns those of the named values that a node reports now.
  func values(_ names: [String], of index: Int) -> [String: Detail] {
    var values: [String: Detail] = [:]
    guard isUp(index) else { return values }
    if let system = plan.system {
      for name in names { values[name] = system.value(name, of: index).map(Detail.text) }
      return values
    }
    for (name, value) in processes[index].program.details {
      if let name = names.first(where: { $0.utf8.elementsEqual(name.bytes) }) { values[name] = value }
    }
    return values
  }

  /// Returns the node that each state selector stands for now.
  func nodesByState() -> [Selector.State: NodeID] {
    guard faults.observesCluster else { return [:] }
    let positions = (0..<plan.nodes).compactMap { index -> (node: NodeID, rank: (UInt64, Int))? in
      let values = values(ValueName.logPositions, of: index)
      let position = ValueName.logPositions.lazy.compactMap { values[$0]?.firstNumber }.first
      // Among nodes with equal logs, the leader counts as ahead.
      return position.map { (NodeID(UInt32(index)), ($0, leads(index) ? 1 : 0)) }
    }
    let latest = faults.leaders.latest
    let stillLeads = latest.first.map { isUp($0.index) && leads($0.index) } ?? false
    var nodes: [Selector.State: NodeID] = [:]
    nodes[.furthestBehind] = positions.min { $0.rank < $1.rank }?.node
    nodes[.furthestAhead] = positions.max { $0.rank < $1.rank }?.node
    nodes[.previousLeader] = latest.dropFirst(stillLeads ? 1 : 0).first
    return nodes
  }
}

// MARK: - Sequences

/// A fault that did not begin, because the event for which it waited did not occur in time.
package struct MissedEvent: Hashable, Sendable {
  /// The index of the fault in the plan.
  package let fault: Int
  /// The time at which the fault stopped waiting.
  package let at: Instant
  package let sentence: String
}

/// Runs the faults that are steps of a sequence. See `PlannedFault.follows`.
extension Simulation {
  func hasNextStep(after index: Int) -> Bool { index + 1 < plan.faults.count && plan.faults[index + 1].follows }

  /// Continues the sequence after one of its steps has begun.
  mutating func continueSequence(after step: FaultTracker.Waiting) {
    let first = plan.faults[...step.fault].lastIndex { !$0.follows } ?? 0
    for (position, armed) in faults.armed.enumerated() where armed.awaits(.cluster(.nextStep)) {
      if (first..<step.fault).contains(armed.fault.fault) { countEvent(forArmedAt: position, on: nil) }
    }
    if hasNextStep(after: step.fault) { scheduleStep(step.fault + 1) }
  }

  private mutating func scheduleStep(_ index: Int) {
    let delay = plan.faults[index].start - plan.faults[index - 1].start
    precondition(delay >= .zero, "a step must not be planned before the step that it follows")
    queue.push(.faultBegins(Int32(index), occurrence: 0), at: now + delay)
  }

  /// Returns the hosts that a step has singled out. For a link fault, this is the side that is not `others`.
  func mainTarget(of step: FaultTracker.Waiting, _ found: ResolvedFault) -> [NodeID] {
    let selectors = step.action.selectors
    guard let position = selectors.firstIndex(where: { ![.others, .all, .clients].contains($0) }) else {
      return found.hosts
    }
    let sides = found.action.sides
    if sides.count == selectors.count, !sides[position].isEmpty { return sides[position] }
    return targets(step.choiceKey).hosts(selectors[position]) ?? found.hosts
  }

  /// Skips the rest of the episode after a step that did not begin. The next episode starts with the next step that
  /// waits for `recovered`.
  mutating func skipEpisode(after index: Int) {
    guard plan.faults[index].follows || hasNextStep(after: index) else { return }
    // The events that would end the earlier steps may depend on the skipped ones.
    let first = plan.faults[...index].lastIndex(where: \.startsEpisode) ?? index
    for (position, armed) in faults.armed.enumerated() where armed.endedFault != nil && armed.firing == nil {
      if (first..<index).contains(armed.fault.fault) { fire(armedAt: position, on: nil) }
    }
    var last = index
    while hasNextStep(after: last), !plan.faults[last + 1].startsEpisode { last += 1 }
    if hasNextStep(after: last) { scheduleStep(last + 1) }
  }

  /// Limits a fault whose start time depends on the run, so that the cluster has time to recover. Returns nil if it is
  /// too late for the fault.
  mutating func limited(_ fault: FaultTracker.Waiting) -> FaultTracker.Waiting? {
    guard plan.faults[fault.fault].hasOpenStart else { return fault }
    guard now < plan.healAt else {
      let sentence = "“\(faults.records[fault.fault].name)” did not begin before heal_at"
      faults.missedEvents.append(MissedEvent(fault: fault.fault, at: now, sentence: sentence))
      return nil
    }
    var limited = fault
    // A truncated action could leave a partial change.
    if !(fault.action.fault is any Action) { limited.until = min(fault.until, plan.healAt) }
    return limited
  }

  func missedEvent(of armed: FaultTracker.Armed) -> MissedEvent {
    let event = armed.trigger.describe { plan.names[$0.index] }
    let wait = HumanFormat.duration((now - armed.since).count)
    var sentence = "no fault was triggered \(event): the event did not occur within \(wait)"
    if let name = armed.trigger.event.valueNames.first, armed.values.values.allSatisfy(\.isEmpty) {
      sentence += ", and no node reported the value '\(name)'"
    }
    return MissedEvent(fault: armed.fault.fault, at: now, sentence: sentence)
  }

  /// The faults that have missed their events, including those that are still waiting for a cluster event.
  var missedEvents: [MissedEvent] {
    let waiting = faults.armed.filter { $0.endedFault == nil && $0.firing == nil && !$0.trigger.event.isInProcess }
    return faults.missedEvents + waiting.map(missedEvent)
  }
}
