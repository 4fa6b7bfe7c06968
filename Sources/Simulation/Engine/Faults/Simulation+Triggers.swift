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
      case .stopsFaults(let length): stopFaults(for: length)
      case .needsTime(let length): extend(by: length)
      }
    }
    continueActions()
  }
}
