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
