import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Starts, crashes, pauses and resumes processes.
extension Simulation {
  @inlinable
  mutating func start(_ index: Int) {
    guard processes[index].state == .down, !processes[index].isKeptDown else { return }
    let recovered = beginIncarnation(of: index)
    step(.started(recovered), index, nil, fingerprint: 1 | processes[index].restarts << 8)
    if isUp(index) { finishStart(of: index) }  // A real program can crash in its first step.
  }

  /// Starts a new incarnation of a process and returns the state recovered from its disk.
  @usableFromInline mutating func beginIncarnation(of index: Int) -> Recovered<P.Record> {
    setState(of: index, to: processes[index].service == nil ? .up : .slow)
    if processes[index].incarnation > 0 {
      processes[index].restarts += 1
      recordFaultPhase()
    }
    processes[index].startedAt = now
    let recovered = processes[index].disk.files.recovered(restarts: processes[index].restarts)
    for damagedRecord in processes[index].disk.files.damagedRecords where damagedRecord.kind != .torn {
      faults.credit(.damageFound, fault: damagedRecord.fault)
      incidents.damageFound += 1
    }
    resetUsage(of: index)
    return recovered
  }

  @usableFromInline mutating func finishStart(of index: Int) {
    if case .think(_, let inFlight)? = plan.workload?.value.pacing, processes[index].incarnation > 0 {
      for _ in 0..<inFlight { scheduleTurn(of: index, after: .zero) }
    }
    if faults.hasActiveFaults { watchStart(of: index) }
    if processes[index].incarnation > 0 { announce(.restarted, on: index) }
    // Some selectors, such as {random: 3}, wait for more processes to be up.
    if faults.hasWaitingFaults { resolveWaitingFaults() }
  }

  /// Terminates a process immediately, discarding its memory, connections and unsynced writes. If `keepsSectors` is
  /// true, some unsynced sectors may survive. Returns the counts of lost, torn and surviving records.
  @discardableResult
  @usableFromInline mutating func crash(
    _ index: Int, _ reason: StaticText, keepsSectors: Bool = true
  ) -> ProcessDisk<P.Record>.CrashOutcome {
    precondition(processes[index].state != .down, "a process that is down cannot crash")
    if recorder.isOn { recordEnd(ofProcess: index, reason) }
    advanceLeak(of: index)
    setState(of: index, to: .down)
    processes[index].incarnation += 1
    recordFaultPhase()
    processes[index].isBusy = false
    discardWork(of: index)
    processes[index].held.removeAll()
    processes[index].backlog.removeAll()
    processes[index].completed = WriteToken(0)
    for timer in 0..<StepLimits.timers { cancelTimer(TimerID(UInt8(timer)), of: index) }
    let crashOutcome = crashDisk(of: index, keepsSectors: keepsSectors)
    let packets = plan.system?.end(process: index, losesPower: !keepsSectors) ?? []
    incidents.crashes += 1
    incidents.recordsTorn += UInt64(crashOutcome.torn)
    processes[index].program = plan.program(of: index, variant: processes[index].variant)
    processes[index].status = processes[index].program.status
    faults.leaders.observeCrash(of: index)
    if plan.digests { processes[index].digest.fold(UInt64(bitPattern: now.nanoseconds), 10) }
    checker.observeCrash(process: index, at: now)
    telemetry.crash(of: index, reason, at: now)
    operations.lose(of: index, reason, at: now)
    for (message, to) in packets { transmit(message, from: index, to: to, fingerprint: message.fingerprint, nil) }
    endConnections(of: processes[index].endpoint.host)
    return crashOutcome
  }

  /// Terminates a process and schedules its restart after `restartAfter`.
  @usableFromInline mutating func restart(_ index: Int, _ reason: StaticText) {
    crash(index, reason)
    scheduleStart(of: index, at: now + plan.restartAfter)
  }

  mutating func scheduleStart(of index: Int, at time: Instant) {
    queue.push(.start(Int32(index), incarnation: processes[index].incarnation), at: time)
  }

  /// Schedules an input for the current incarnation of a process.
  @inlinable
  mutating func schedule(
    _ input: Input<P>, for index: Int, _ context: TraceContext? = nil, at time: Instant
  ) {
    queue.push(.input(Int32(index), incarnation: processes[index].incarnation, input, context), at: time)
  }

  /// Attributes `effect` to the active faults that can cause it on the host of the process at `index`.
  @usableFromInline mutating func credit(_ effect: FaultRecord.Effect, on index: Int) {
    faults.credit(effect, on: processes[index].endpoint.host, incarnation: processes[index].incarnation)
  }

  mutating func pause(_ index: Int) {
    advanceWork(of: index)
    processes[index].state = .paused
    rescheduleWork(of: index)
  }

  mutating func resume(_ index: Int) {
    advanceWork(of: index)
    if processes[index].service != nil {
      processes[index].state = .slow
      if !processes[index].isBusy { handleNext(index) }
    } else {
      catchUp(index)
    }
    rescheduleWork(of: index)
  }

  /// Returns a paused or slow process to normal speed and delivers its backlog in order.
  private mutating func catchUp(_ index: Int) {
    processes[index].state = .up
    let dueEvents = dueEvents { $0.to == UInt32(index) }
    var backlog = ContiguousArray<Process<P>.Waiting>()
    swap(&backlog, &processes[index].backlog)
    for waiting in backlog {
      switch waiting {
      case .input(let input, let context): schedule(input, for: index, context, at: now)
      case .timer(let timer):
        // Re-arm the timer, so that an earlier input in the backlog can still reset or cancel it.
        setTimer(timer, of: index, at: now)
      }
    }
    requeueLast(dueEvents)
  }

  // MARK: Slow processes

  /// Sets the processing time per input; nil makes processing instantaneous.
  mutating func setServiceTime(_ index: Int, _ service: Distribution?) {
    slowProcesses += (service == nil ? 0 : 1) - (processes[index].service == nil ? 0 : 1)
    processes[index].service = service
    switch state(ofProcess: index) {
    case .up where service != nil: processes[index].state = .slow
    case .slow where service == nil: catchUp(index)
    default: break
    }
  }

  @usableFromInline mutating func enqueue(_ waiting: Process<P>.Waiting, by index: Int) {
    processes[index].backlog.append(waiting)
    if processes[index].isBusy {
      credit(.inputsDelayed, on: index)
    } else {
      handleNext(index)
    }
  }

  /// Handles a slow process's first queued input. The effects apply immediately, and the process then stays busy
  /// for its service time.
  private mutating func handleNext(_ index: Int) {
    guard let service = processes[index].service, !processes[index].backlog.isEmpty else { return }
    let waiting = processes[index].backlog.removeFirst()
    let key = Entities(processes[index].endpoint.word)
    let time = choices.choose(.serviceTime, key, processes[index].served, from: service)
    processes[index].served &+= 1
    processes[index].isBusy = true
    queue.push(.ready(Int32(index), incarnation: processes[index].incarnation), at: now + time)
    if recorder.keepsTrace, case .input(.message(_, let from), _) = waiting {
      recorder.handleWaiting(from: from.host.index, by: index)
    }
    switch waiting {
    case .input(let input, let context):
      take(input, by: index, context, fingerprint: plan.digests ? input.fingerprint : 0)
    case .timer(let timer): step(.timerFired(timer), index, nil, fingerprint: 3 | UInt64(timer.rawValue) << 8)
    }
  }

  @usableFromInline mutating func becomeReady(_ index: Int) {
    processes[index].isBusy = false
    if processes[index].state == .slow { handleNext(index) }
  }

  /// Removes a timer that has already fired from the process's backlog of inputs. Called when the timer is reset or
  /// canceled.
  @usableFromInline mutating func removeFromBacklog(_ timer: TimerID, of index: Int) {
    guard processes[index].state == .slow else { return }
    processes[index].backlog.removeAll { if case .timer(timer) = $0 { true } else { false } }
  }
}

// MARK: - Resources

/// Simulates CPU time, memory limits and restart requests.
extension Simulation {
  // MARK: CPU

  /// Queues a job. Jobs run sequentially in submission order.
  @inlinable
  mutating func begin(_ work: WorkID, _ demand: Demand, of index: Int) {
    advanceWork(of: index)
    resources[index].jobs.append((work, demand.time, demand.memory))
    if resources[index].load > 0, demand.time > .zero { credit(.workDelayed, on: index) }
    if resources[index].jobs.count == 1 { rescheduleWork(of: index) }
    guard demand.memory > 0 else { return }
    resources[index].held &+= demand.memory
    rescheduleOutOfMemory(of: index)
  }

  @inlinable
  mutating func finishWork(of index: Int) {
    resources[index].completion = nil
    advanceWork(of: index)
    let job = resources[index].jobs.removeFirst()
    resources[index].held &-= job.memory
    rescheduleWork(of: index)
    if job.memory > 0 { rescheduleOutOfMemory(of: index) }
    dispatch(
      .workDone(job.id), to: index, nil, fingerprint: plan.digests ? Input<P>.workDone(job.id).fingerprint : 0)
  }

  /// Accounts for the CPU time used up to now.
  @inlinable
  mutating func advanceWork(of index: Int) {
    guard resources[index].since < now else { return }
    let wasWorking = !resources[index].jobs.isEmpty && processes[index].state != .paused
    resources[index].advanceWork(to: now, wasWorking: wasWorking)
  }

  /// Schedules the first job's completion event, or cancels the event if no job is running.
  @inlinable
  mutating func rescheduleWork(of index: Int) {
    advanceWork(of: index)
    guard !resources[index].jobs.isEmpty, processes[index].state != .paused else {
      if let handle = resources[index].completion { queue.cancel(handle) }
      resources[index].completion = nil
      return
    }
    let time = resources[index].timeToCompletion
    if let handle = resources[index].completion, queue.rearm(handle, at: now + time) != nil { return }
    resources[index].completion = queue.push(.work(Int32(truncatingIfNeeded: index)), at: now + time)
  }

  /// Sets the host's background CPU load, in parts per million.
  mutating func changeLoad(of index: Int, to load: UInt64) {
    let load = min(HostResources.maxLoad, load)
    guard load != resources[index].load else { return }
    advanceWork(of: index)
    resources[index].load = load
    if load > 0, resources[index].jobs.contains(where: { $0.remaining > .zero }) { credit(.workDelayed, on: index) }
    rescheduleWork(of: index)
  }

  // MARK: Memory

  /// Sets the process's memory leak rate, in bytes per second.
  mutating func changeLeak(of index: Int, to rate: UInt64) {
    guard rate != resources[index].leakRate else { return }
    advanceLeak(of: index)
    resources[index].leakSince = now
    resources[index].leakRate = rate
    rescheduleOutOfMemory(of: index)
  }

  /// Accounts for the memory leaked up to now.
  @inlinable
  mutating func advanceLeak(of index: Int) {
    let wasLeaking = resources[index].leakRate > 0 && processes[index].state != .down
    guard let settled = resources[index].advanceLeak(to: now, wasLeaking: wasLeaking) else { return }
    faults.creditLeaks(of: processes[index].endpoint.host, over: settled)
  }

  /// Schedules an out-of-memory kill for the time when the process reaches its memory limit.
  @inlinable
  mutating func rescheduleOutOfMemory(of index: Int) {
    guard plan.resources.limit != nil, processes[index].state != .down else { return }
    advanceLeak(of: index)
    guard let time = resources[index].timeToLimit(plan.resources) else {
      if let handle = resources[index].full { queue.cancel(handle) }
      resources[index].full = nil
      return
    }
    if let handle = resources[index].full, queue.rearm(handle, at: now + time) != nil { return }
    resources[index].full = queue.push(.outOfMemory(Int32(truncatingIfNeeded: index)), at: now + time)
  }

  @usableFromInline mutating func runOutOfMemory(of index: Int) {
    resources[index].full = nil
    advanceLeak(of: index)
    guard processes[index].state != .down, let limit = plan.resources.limit else { return }
    guard resources[index].memory(plan.resources) >= limit else { return rescheduleOutOfMemory(of: index) }
    credit(.processesKilled, on: index)
    restart(index, "out of memory")
  }

  // MARK: Process start and termination

  /// Resets the CPU and memory leak accounting when a process starts.
  mutating func resetUsage(of index: Int) {
    advanceWork(of: index)
    resources[index].startProcess(at: now)
    if resources[index].leakRate > 0 { rescheduleOutOfMemory(of: index) }
  }

  /// Discards a terminated process's jobs and frees its memory.
  mutating func discardWork(of index: Int) {
    resources[index].endProcess()
    rescheduleWork(of: index)
    if let handle = resources[index].full { queue.cancel(handle) }
    resources[index].full = nil
    // Load that belonged to this incarnation ends with it.
    if resources[index].load > 0 { changeLoad(of: index, to: state(of: processes[index].endpoint.host).load) }
  }

  // MARK: Readings

  @inlinable
  mutating func readResources(of index: Int) {
    advanceWork(of: index)
    advanceLeak(of: index)
    let reading = resources[index].takeReading(plan.resources, at: now)
    schedule(.resources(reportedReading(reading, to: index)), for: index, at: now)
  }

  /// Returns `reading` with any active sensor faults applied.
  @usableFromInline mutating func reportedReading(_ reading: ResourceReading, to index: Int) -> ResourceReading {
    guard faults.active.contains(where: { $0.causes(.readingsFalsified) }) else { return reading }
    let state = state(of: processes[index].endpoint.host)
    credit(.readingsFalsified, on: index)
    let busy = state.reportedCPU ?? reading.busy
    let memory = state.reportedMemory.map { UInt64(UInt128(reading.limit ?? 0) * UInt128($0) / 1_000_000) }
    return ResourceReading(
      busy: busy, own: min(reading.own, busy), memory: memory ?? reading.memory, limit: reading.limit)
  }

  // MARK: Restart requests

  @usableFromInline mutating func requestRestart(of endpoint: Endpoint, by index: Int) {
    let target = self.index(of: endpoint)
    processes[index].restartRequests &+= 1
    guard target != index else {
      queue.push(.restart(Int32(target)), at: now)
      return
    }
    guard isReachable(from: index, to: target) else { return }
    let profile = plan.network.profile(from: processes[index].endpoint.host, to: endpoint.host)
    let route = Entities(processes[index].endpoint.word, endpoint.word)
    let latency = choices.choose(
      .restartRequestLatency, route, processes[index].restartRequests, from: profile.latency)
    queue.push(.restart(Int32(target)), at: now + latency)
  }

  /// Handles a restart request. Does nothing if the process is down.
  @usableFromInline mutating func restartOnRequest(_ index: Int) {
    if processes[index].state != .down { restart(index, "restarted") }
  }
}
