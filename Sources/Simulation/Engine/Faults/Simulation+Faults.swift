import FaultlineNode
import FaultlinePrimitives

/// Starts and ends faults, and applies their effects to hosts and links.
extension Simulation {
  mutating func scheduleFaults() {
    for (index, fault) in plan.faults.enumerated() where !fault.follows {
      switch fault.schedule {
      // Arm the trigger before the programs start, so that their first events count.
      case .once(now, _, _) where fault.trigger != nil: beginFault(index, occurrence: 0)
      case .once(let at, _, _): queue.push(.faultBegins(Int32(index), occurrence: 0), at: at)
      case .repeating(let nemesis):
        scheduleNext(of: index, nemesis, occurrence: 0, after: nemesis.from)
        armFollowUp(of: index, after: nil)
      }
    }
  }

  private mutating func scheduleNext(
    of index: Int, _ nemesis: PlannedFault.Nemesis, occurrence: UInt32, after time: Instant
  ) {
    let interval = choices.choose(
      .faultInterval, Entities(UInt64(plan.faults[index].id)), UInt64(occurrence), from: nemesis.every)
    if time + interval < nemesis.to {
      queue.push(.faultBegins(Int32(index), occurrence: occurrence), at: time + interval)
    }
  }

  @usableFromInline mutating func beginFault(_ index: Int, occurrence: UInt32) {
    guard !healsCore else { return }
    let fault = plan.faults[index]
    faults.begun[index] = UInt64(occurrence) + 1
    let action: FaultAction
    var until: Instant
    var expires = Instant.never
    var branch = 0
    let key = fault.choiceKey ?? PlannedFault.ChoiceKey(fault: fault.id, number: occurrence)
    switch fault.schedule {
    case .once(let at, let end, let planned):
      action = planned.replacing(.previousTarget, with: faults.targets[index - 1])
      until = fault.length.map { now + length($0, for: key) } ?? (fault.follows ? now + (end - at) : end)
    case .repeating(let nemesis):
      scheduleNext(of: index, nemesis, occurrence: occurrence + 1, after: now)
      if nemesis.oneAtATime, faults.isBusy(index) { return }
      // Drop any earlier occurrence that is still waiting for a target, so that occurrences do not accumulate.
      faults.dropWaiting { $0.fault == index }
      branch = self.branch(of: nemesis, fault.id, occurrence)
      action = nemesis.branches[branch].action
      until = now + length(nemesis.branches[branch].length, for: key)
      expires = nemesis.to
    }
    // An instantaneous fault, such as a restart, waits up to one second for a target.
    if action.isInstant { until = now + .seconds(1) }
    let waiting = FaultTracker.Waiting(
      number: faults.takeNumber(), fault: index, branch: branch, choiceKey: key, action: action, until: until,
      expires: expires)
    if let trigger = fault.trigger { return arm(waiting, at: trigger) }
    if case .repeating(let nemesis) = fault.schedule, armAtRandom(waiting, of: nemesis) { return }
    start(waiting)
  }

  func length(_ distribution: Distribution, for key: PlannedFault.ChoiceKey) -> Nanoseconds {
    if case .constant(let length) = distribution { return length }
    let drawn = choices.choose(.faultLength, Entities(UInt64(key.fault)), UInt64(key.number), from: distribution)
    return min(max(drawn, Nanoseconds(1)), distribution.limit)
  }

  mutating func start(_ planned: FaultTracker.Waiting) {
    guard let fault = limited(planned) else { return }
    guard !faults.isStopped else { return skipEpisode(after: fault.fault) }
    if !inject(fault) { faults.waiting.append(fault) }
    queue.push(.faultEnds(fault.number), at: fault.until)
  }

  /// Picks one of a repeating fault's enabled branches at random, according to their weights.
  private func branch(of nemesis: PlannedFault.Nemesis, _ fault: UInt32, _ occurrence: UInt32) -> Int {
    let weights = nemesis.branches.indices.map { uses($0, of: nemesis, fault) ? nemesis.branches[$0].weight : 0 }
    var remaining = choices.choose(
      .faultBranch, Entities(UInt64(fault)), UInt64(occurrence), below: weights.reduce(0, +))
    for (branch, weight) in weights.enumerated() {
      if remaining < weight { return branch }
      remaining -= weight
    }
    preconditionFailure("the random value must be less than the total weight")
  }

  /// Whether a branch of a repeating fault is enabled in this run. With swarm testing, one randomly chosen branch
  /// is always enabled, and every other branch is enabled with probability 1/2.
  private func uses(_ branch: Int, of nemesis: PlannedFault.Nemesis, _ fault: UInt32) -> Bool {
    guard nemesis.swarms else { return true }
    let certain = choices.choose(.swarm, Entities(UInt64(fault)), 0, below: UInt64(nemesis.branches.count))
    return branch == Int(certain)
      || choices.choose(.swarm, Entities(UInt64(fault), UInt64(branch + 1)), 0, below: 2) == 1
  }

  /// Retries the faults that are waiting for a target. Called when a process's tags change.
  @usableFromInline mutating func resolveWaitingFaults() {
    let now = now
    faults.dropWaiting { $0.expires <= now }
    // A fault that begins here may change tags too. The list is emptied first, so that each fault is tried once.
    let waiting = faults.waiting
    faults.waiting = []
    for fault in waiting where !inject(fault) { faults.waiting.append(fault) }
  }

  /// Begins a fault. Returns false if its selector finds no target.
  private mutating func inject(_ waiting: FaultTracker.Waiting) -> Bool {
    guard let found = waiting.action.fault.resolved(by: targets(waiting.choiceKey)) else { return false }
    if hasNextStep(after: waiting.fault) {
      let nodes = mainTarget(of: waiting, found).filter { $0.index < plan.nodes }
      faults.targets[waiting.fault] = nodes.isEmpty ? nil : nodes
    }
    begin(waiting, found)
    if found.action.fault.scope != .program { changeCompanion { $0.begin(waiting, found) } }
    if faults.observesCluster { continueSequence(after: waiting) }
    if let trigger = plan.faults[waiting.fault].endTrigger { armEnd(of: waiting, at: trigger) }
    return true
  }

  mutating func begin(_ waiting: FaultTracker.Waiting, _ found: ResolvedFault) {
    let acts = plan.isCompanion || found.action.fault.scope != .companion
    let hosts = found.hosts.filter { acts && $0.index < processes.count }
    let isInstant = waiting.action.isInstant
    faults.records[waiting.fault].occurrences.append(
      FaultRecord.Occurrence(
        from: now, until: isInstant ? now : nil, hosts: found.hosts, branch: waiting.branch, action: found.action,
        due: isInstant ? nil : waiting.until, choiceKey: waiting.choiceKey, trigger: waiting.trigger))
    let fault = ActiveFault(
      number: waiting.number, index: waiting.fault,
      occurrence: faults.records[waiting.fault].occurrences.count - 1, choiceKey: waiting.choiceKey,
      action: found.action, hosts: hosts,
      incarnations: found.action.fault.endsWithProcess
        ? hosts.map { isUp($0.index) ? processes[$0.index].incarnation : ActiveFault.none } : [],
      links: found.links, effects: found.action.fault.effects.reduce(0) { $0 | 1 << UInt64($1.rawValue) })
    if !isInstant {
      advanceLeaks(of: fault)
      faults.active.append(fault)
    }
    if acts { found.action.fault.begin(fault, in: &self) }
    // Actions update their hosts as each instruction runs.
    if !isInstant, !(found.action.fault is any Action) { update(fault) }
    recordFaultPhase()
  }

  /// Accounts for the memory leaked so far. Must be called before the set of active leak faults changes.
  mutating func advanceLeaks(of fault: ActiveFault) {
    guard fault.causes(.memoryLeaked) else { return }
    for host in fault.hosts { advanceLeak(of: host.index) }
  }

  // MARK: Ending

  @usableFromInline mutating func endFault(_ number: UInt32) {
    // Simultaneous events may run in any order, so this one may precede `.heal`.
    guard !healsCore else { return healCore() }
    if let position = faults.waiting.firstIndex(where: { $0.number == number }) {
      let fault = faults.waiting.remove(at: position)
      faults.records[fault.fault].withoutTarget += 1
      return skipEpisode(after: fault.fault)
    }
    guard let position = faults.active.firstIndex(where: { $0.number == number }) else { return }
    changeCompanion { $0.endFault(number) }
    advanceLeaks(of: faults.active[position])
    abandon(faults.active[position])
    let ended = endFault(at: position)
    update(ended)
    armFollowUp(of: ended.index, after: ended)
    disarmEnd(of: number)
    observeRecovery()
    if ended.causes(.clocksChanged) { faults.endClockChange(by: ended.index) }
  }

  /// Removes an active fault and records its end.
  @discardableResult
  mutating func endFault(at position: Int) -> ActiveFault {
    let ended = faults.active.remove(at: position)
    faults.records[ended.index].occurrences[ended.occurrence].until = now
    recordFaultPhase()
    return ended
  }

  /// Handles the end of a fault's phase, or the timeout of a fault that is waiting for its trigger.
  @usableFromInline mutating func endPhase(of number: UInt32) {
    release(number, reachedBy: nil)
    guard let fault = faults.active.first(where: { $0.number == number }) else { return }
    fault.action.fault.endPhase(of: fault, in: &self)
  }

  /// Modifies and returns an active fault. Returns nil if the fault is no longer active.
  @discardableResult
  mutating func changeFault(_ number: UInt32, _ change: (inout ActiveFault) -> Void) -> ActiveFault? {
    guard let position = faults.active.firstIndex(where: { $0.number == number }) else { return nil }
    change(&faults.active[position])
    recordFaultPhase()
    return faults.active[position]
  }

  // MARK: Updating hosts and links

  /// Recomputes the state of a fault's hosts or links after the fault began, changed or ended.
  mutating func update(_ fault: ActiveFault) {
    if let links = fault.links {
      update(links, fault.action.fault.cut)
    } else {
      for host in fault.hosts { update(host) }
      releaseStalledSyncs()
    }
  }

  mutating func update(_ pattern: LinkPattern, _ cut: LinkCut?) {
    recordFaultPhase()
    for number in links.links.indices
    where pattern.matches(from: links.links[number].from, to: links.links[number].to) {
      if cut == nil { faults.change(&links.links[number], plan.network) } else { faults.cut(&links.links[number]) }
    }
    if cut == .held { releaseHeldDeliveries() }
  }

  mutating func update(_ host: NodeID) {
    recordFaultPhase()
    let state = state(of: host)
    updateProcess(of: host, state)
    updateBehavior(of: host, state)
  }

  /// Returns the state of a host with all active faults applied.
  func state(of host: NodeID) -> HostState {
    let index = host.index
    var state = HostState()
    state.disk = plan.disks[index]
    state.drift = clocks[index].baselineDrift
    state.isAbsent = absent.contains(host)
    state.isDown = state.isAbsent
    for fault in faults.active where fault.acts(on: host, incarnation: processes[index].incarnation) {
      fault.action.fault.change(&state)
    }
    return state
  }

  /// Starts, pauses or resumes the process if the faults require it.
  mutating func updateProcess(of host: NodeID, _ state: HostState) {
    let index = host.index
    if state.isDown != processes[index].isKeptDown {
      processes[index].isKeptDown = state.isDown
      if !state.isDown, processes[index].state == .down { scheduleStart(of: index, at: now) }
    }
    guard state.isPaused != (processes[index].state == .paused), processes[index].state != .down else { return }
    if state.isPaused { pause(index) } else { resume(index) }
  }

  /// Applies `state` to the host's disk, service time, CPU load, memory leak and clocks.
  mutating func updateBehavior(of host: NodeID, _ state: HostState) {
    let index = host.index
    disks[index] = state.disk
    if plan.workload?.value.targets.contains(index) == true { faults.burst = state.burst }
    if plan.system?.update(index, to: state) == true, isUp(index) {
      setTimer(TimerID(UInt8(StepLimits.timers - 1)), of: index, at: now)
    }
    if state.service != processes[index].service { setServiceTime(index, state.service) }
    changeLoad(of: index, to: state.load)
    changeLeak(of: index, to: state.leak)
    updateClocks(of: index, state)
  }

  // MARK: Crashes

  /// Crashes the host's process if it is up, and attributes the crash and any data loss to `fault`.
  package mutating func crash(_ host: NodeID, by fault: ActiveFault, losesPower: Bool = false) {
    let index = host.index
    guard processes[index].state != .down else { return }
    let crashOutcome = crash(index, losesPower ? "lost power" : "crashed", keepsSectors: !losesPower)
    let number = Int32(fault.index)
    faults.credit(.processesCrashed, fault: number)
    // A real program's records are only placeholders for its syncs.
    guard !hasSystem else { return }
    faults.credit(.recordsLost, fault: number, count: UInt64(crashOutcome.lost))
    faults.credit(.recordsTorn, fault: number, count: UInt64(crashOutcome.torn))
    faults.credit(.recordsSurvived, fault: number, count: UInt64(crashOutcome.survived))
    faults.credit(.recordsSpared, fault: number, count: UInt64(crashOutcome.spared))
  }

  // MARK: Commands

  /// Delivers an administrative command to a process as an input.
  package mutating func dispatch(
    _ command: any AdministratorCommand, to host: NodeID, by fault: ActiveFault, hasEffect: Bool = true
  ) {
    if hasEffect { faults.credit(.commandsGiven, fault: Int32(fault.index)) }
    queue.push(
      .input(Int32(host.index), incarnation: processes[host.index].incarnation, .admin(command), nil), at: now)
  }
}

// MARK: - Healing the core

/// Specifies whether all nodes or only a subset recover when fault injection ends.
@usableFromInline package enum Healing: Hashable, Sendable {
  /// Each fault ends at its scheduled time.
  case all
  /// At the given time, a random subset of at least a majority of the nodes (the core) is healed and started.
  /// Faults on the other nodes become permanent, and no new faults begin.
  case core(at: Instant)
}

/// Heals a subset of the nodes, called the core, while the remaining nodes stay faulty.
extension Simulation {
  /// Whether the run heals only a core subset of the nodes (`Healing.core`) and the time to do so has come. From
  /// then on, faults no longer end at their scheduled times.
  var healsCore: Bool {
    if case .core(let moment) = plan.healing { now >= moment } else { false }
  }

  @usableFromInline mutating func healCore() {
    guard healsCore, core.isEmpty else { return }
    let core = drawCore()
    heal(core)
    changeCompanion { $0.heal(core) }
  }

  mutating func heal(_ core: ContiguousArray<Bool>) {
    self.core = core
    faults.dropWaiting { _ in true }
    disarmAll()
    for position in faults.active.indices.reversed() { releaseCore(fromFaultAt: position) }
    // This must follow the loop above, so that no active fault affects the core's hosts.
    for index in processes.indices where core[index] {
      let host = processes[index].endpoint.host
      updateBehavior(of: host, state(of: host))
    }
    releaseStalledSyncs()
    recordFaultPhase()
  }

  /// Chooses the hosts to heal: all clients and a random subset of the nodes. If possible, the subset contains
  /// enough nodes with intact data to form a majority, so that a leader can be elected.
  private func drawCore() -> ContiguousArray<Bool> {
    // A self-healing group may be on any of the nodes, so only a minority of its size may stay faulty.
    let majority = plan.nodes - ((plan.groupSize ?? plan.nodes) - 1) / 2
    let maximum = max(majority, plan.nodes - 1)
    let size = majority + Int(choices.choose(.core, Entities(0), 0, below: UInt64(maximum - majority + 1)))
    let order = choices.permutation(plan.nodes, .core, 1) { Entities($0) }
    let intact = order.filter { !hasDataLoss($0) }.prefix(majority)
    let members = (intact + order.filter { !intact.contains($0) }).prefix(size)
    return ContiguousArray(processes.indices.map { $0 >= plan.nodes || members.contains($0) })
  }

  /// Exempts the healed hosts, and the links between them, from an active fault. The fault ends if it affects no
  /// other host.
  private mutating func releaseCore(fromFaultAt position: Int) {
    let fault = faults.active[position]
    advanceLeaks(of: fault)
    let remaining = fault.hosts.indices.filter { !core[fault.hosts[$0].index] }
    if remaining.isEmpty {
      endFault(at: position)
    } else {
      faults.active[position].hosts = remaining.map { fault.hosts[$0] }
      if !fault.incarnations.isEmpty {
        faults.active[position].incarnations = remaining.map { fault.incarnations[$0] }
      }
      faults.active[position].links?.spared = core
    }
    if let links = fault.links { return update(links, fault.action.fault.cut) }
    for host in fault.hosts where core[host.index] { updateProcess(of: host, state(of: host)) }
  }
}

// MARK: - Requested faults

/// The state of a fault that a test has requested.
package enum RequestedFault: Sendable {
  /// An operator action has instructions left.
  case starting
  /// The fault is active, or waits for its trigger.
  case inEffect
  case withoutTarget
  case failed(String)
  case ended(hosts: [NodeID])
}

/// Lets tests within the simulation start and end faults. Such faults are recorded like those of the scenario.
extension Simulation {
  /// Begins a one-time fault whose start time is zero, and returns its index.
  package mutating func request(_ fault: PlannedFault) -> Int {
    guard case .once(.zero, _, _) = fault.schedule else { preconditionFailure("a requested fault begins at once") }
    let planned = fault.delayed(by: now - .zero)
    add(planned)
    changeCompanion { $0.add(planned) }
    beginFault(plan.faults.count - 1, occurrence: 0)
    return plan.faults.count - 1
  }

  mutating func add(_ fault: PlannedFault) {
    plan.faults.append(fault)
    faults.add(fault)
  }

  /// Ends a fault, or keeps it from beginning. Does nothing if it has ended.
  package mutating func withdraw(fault index: Int) {
    for armed in faults.armed where armed.fault.fault == index { plan.system?.unwatch(armed.fault.number) }
    faults.armed.removeAll { $0.fault.fault == index }
    faults.dropWaiting { $0.fault == index }
    for fault in faults.active where fault.index == index { endFault(fault.number) }
  }

  package func state(ofFault index: Int) -> RequestedFault {
    if faults.armed.contains(where: { $0.fault.fault == index }) { return .inEffect }
    guard let occurrence = faults.records[index].occurrences.last else { return .withoutTarget }
    if let failure = occurrence.failure { return .failed(failure) }
    guard let active = faults.active.first(where: { $0.index == index }) else {
      return .ended(hosts: occurrence.hosts)
    }
    return active.isActionInProgress ? .starting : .inEffect
  }
}

extension Companion {
  fileprivate mutating func add(_ fault: PlannedFault) { simulation.add(fault) }
}

/// Diagnostic queries that explain why a cluster makes no progress.
extension Simulation {
  /// Switch on this, and not on `processes[index].state`. Unspecialized code would keep a copy of the process for the
  /// whole statement, so that a step in it would copy every array that the program changes.
  @inlinable package func state(ofProcess index: Int) -> ProcessState { processes[index].state }

  /// Whether the process lost data that it has not recovered yet. While it is down, its disk tells.
  func hasDataLoss(_ index: Int) -> Bool {
    if state(ofProcess: index) == .down { return processes[index].disk.isImpaired }
    return plan.interface.layout.impaired.map { processes[index].status.has($0) } ?? false
  }

  /// Returns what keeps a process from being part of a quorum, such as `is down`; nil if it is healthy.
  package func problem(of index: Int) -> String? {
    if state(ofProcess: index) == .down { return "is down" }
    if state(ofProcess: index) == .paused { return "is paused" }
    if clocks[index].isFrozen { return "has frozen clocks" }
    if disks[index].isFull { return "has a full disk" }
    if disks[index].stalls { return "has a stalled disk" }
    return hasDataLoss(index) ? "has lost durable data and not recovered it" : nil
  }

  /// Whether a message that process `from` sends now can reach process `to`.
  package func isReachable(from: Int, to: Int) -> Bool {
    let link = link(from: processes[from].endpoint.host, to: processes[to].endpoint.host)
    return !link.isCut && !link.isHeld && link.profile.drop != .one && link.profile.loss != .one
  }

  package func connects(_ one: Int, _ other: Int) -> Bool {
    isReachable(from: one, to: other) && isReachable(from: other, to: one)
  }

  /// The largest group of healthy nodes that are all connected to one common node, called the center. Among groups
  /// of equal size, the one with the lowest-numbered center is chosen. If the group is not a majority, the cluster
  /// cannot commit anything.
  package func largestConnectedGroup(among nodes: [Int]) -> (center: Int, members: [Int]) {
    let healthy = nodes.filter { problem(of: $0) == nil }
    let groups = healthy.map { node in (center: node, members: healthy.filter { $0 == node || connects(node, $0) })
    }
    return groups.max { $0.members.count < $1.members.count } ?? (0, [])
  }

  /// The subset of nodes healed under `Healing.core`; nil before that healing, and always nil under `Healing.all`.
  package var healedCore: [Int]? { core.isEmpty ? nil : (0..<plan.nodes).filter { core[$0] } }
}
