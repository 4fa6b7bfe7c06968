import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry

/// Delivers inputs to processes and executes the resulting effects.
extension Simulation {
  /// Delivers an input to a process, or queues it while the process is paused or busy. `fingerprint` represents the
  /// input in the digest.
  @inlinable
  mutating func dispatch(_ input: Input<P>, to index: Int, _ context: TraceContext?, fingerprint: UInt64) {
    switch state(ofProcess: index) {
    case .down: break
    case .up: take(input, by: index, context, fingerprint: fingerprint)
    case .paused:
      processes[index].backlog.append(.input(input, context))
      credit(.inputsDelayed, on: index)
    case .slow: enqueue(.input(input, context), by: index)
    }
  }

  @inlinable
  mutating func take(_ input: Input<P>, by index: Int, _ context: TraceContext?, fingerprint: UInt64) {
    switch input {
    case .writeCompleted(let token): finishSync(token, of: index, succeeded: true)
    case .writeFailed(let token): finishSync(token, of: index, succeeded: false)
    default: break
    }
    step(input, index, context, fingerprint: fingerprint)
  }

  @inlinable
  mutating func step(_ input: Input<P>, _ index: Int, _ incoming: TraceContext?, fingerprint: UInt64) {
    let reading = clocks[index].reading(at: now)
    let isTraced = telemetry.isOn && (incoming != nil || telemetry.hasOpenSpans(index))
    stepContext.begin(
      monotonic: reading, wall: clocks[index].wall(reading), process: Entities(processes[index].endpoint.word),
      draws: draws[index])
    if telemetry.isOn {
      stepContext.measures = telemetry.measures
      stepContext.isTraced = isTraced
    }
    let statusChanged = processes[index].step(
      input, context: &stepContext, effects: &effects, checker: &checker, index: index, at: now)
    draws[index] = stepContext.draws
    if !faults.unreadClocks.isEmpty {
      faults.noteStep(on: processes[index].endpoint.host, readsWall: stepContext.readsWall)
    }
    if plan.digests {
      processes[index].digest.fold(UInt64(bitPattern: reading.nanoseconds), fingerprint)
      processes[index].digest.fold(UInt64(bitPattern: stepContext.wallReading.nanoseconds), stepContext.drawn)
    }
    if telemetry.isOn, !effects.telemetry.isEmpty {
      telemetry.take(effects.telemetry, of: index, incoming, at: now)
    }
    if recorder.keepsTrace { recorder.touch(index) }
    if !effects.items.isEmpty { executeEffects(of: index) }
    if telemetry.isOn, isTraced || !effects.telemetry.isEmpty {
      telemetry.endStep()
      effects.telemetry.removeAll(keepingCapacity: true)
    }
    if statusChanged { statusChanges &+= 1 }
    if statusChanged, faults.hasWaitingFaults { resolveWaitingFaults() }
    if faults.observesCluster, statusChanged || faults.observesEveryStep {
      observeCluster(after: index, statusChanged: statusChanged)
    }
    if hasSystem { handleSystemNotifications(of: index) }
  }

  @inlinable
  mutating func executeEffects(of index: Int) {
    let incarnation = processes[index].incarnation
    while let effect = effects.items.popFirst() {
      execute(consume effect, of: index)
      // A process that has exited has no further effects.
      if processes[index].incarnation != incarnation { effects.items.removeAll() }
    }
  }

  @inlinable
  mutating func execute(_ effect: consuming Effect<P>, of index: Int) {
    if recorder.isOn { record(effect, of: index) }
    switch effect {
    case .send(let message, let to, let after, let span):
      let fingerprint = plan.digests ? message.fingerprint : 0
      foldEffect(index, 1 | to.word << 8, fingerprint)
      let context = telemetry.isOn ? span.flatMap { telemetry.context(of: $0, in: index) } : nil
      send(message, from: index, to: to, after: after, fingerprint: fingerprint, context)
    case .setTimer(let timer, let after):
      foldEffect(index, 2 | UInt64(timer.rawValue) << 8, UInt64(bitPattern: after.count))
      precondition(after >= .zero, "a timer's delay must not be negative")
      setTimer(timer, of: index, after: after)
    case .cancelTimer(let timer):
      foldEffect(index, 3, UInt64(timer.rawValue))
      cancelTimer(timer, of: index)
    case .append(let record, let file):
      foldEffect(index, 4 | UInt64(file.rawValue) << 8, plan.digests ? record.fingerprint : 0)
      processes[index].disk.journal.pending.append(.append(consume record, file))
      occupyDisk(of: index)
    case .truncate(let file, let keeping):
      foldEffect(index, 5 | UInt64(file.rawValue) << 8, UInt64(keeping))
      processes[index].disk.journal.pending.append(.truncate(file, keeping: keeping))
      occupyDisk(of: index)
    case .discard(let file, let position):
      foldEffect(index, 13 | UInt64(file.rawValue) << 8, UInt64(position))
      processes[index].disk.journal.pending.append(.discard(file, before: position))
      occupyDisk(of: index)
    case .replace(let file, let record):
      foldEffect(index, 6 | UInt64(file.rawValue) << 8, plan.digests ? record.fingerprint : 0)
      processes[index].disk.journal.pending.append(.replace(file, record))
      occupyDisk(of: index)
    case .sync(let token, let directory):
      foldEffect(index, directory ? 7 | 1 << 8 : 7, token.rawValue)
      beginSync(token, directory: directory, of: index)
    case .begin(let request, let operation): begin(operation.value, request.rawValue, by: index)
    case .output(let line, let isHighlighted, let isNote):
      write(line, isHighlighted: isHighlighted, isNote: isNote, by: index)
    case .reply(let request, let response):
      foldEffect(index, 8, request.rawValue)
      finish(request, response, of: index)
    case .exit(let reason):
      foldEffect(index, 9, 0)
      incidents.exits += 1
      restart(index, reason)
    case .work(let work, let demand):
      foldEffect(index, 10, work.rawValue)
      begin(work, demand, of: index)
    case .retain(let bytes):
      foldEffect(index, 14, bytes)
      resources[index].retained = bytes
      rescheduleOutOfMemory(of: index)
    case .readResources:
      foldEffect(index, 11, 0)
      readResources(of: index)
    case .restart(let endpoint):
      foldEffect(index, 12, endpoint.word)
      requestRestart(of: endpoint, by: index)
    case .identity(let request, let span):
      if companionSlot.isAttached { askCompanion(request, under: span, for: index) }
    }
  }

  @usableFromInline mutating func write(_ line: String, isHighlighted: Bool, isNote: Bool, by index: Int) {
    if plan.digests { processes[index].digest.fold(bytes: Array(line.utf8)) }
    output.append(line, of: index, at: now, isHighlighted: isHighlighted, isNote: isNote)
  }

  mutating func note(_ text: String, on index: Int) {
    write("(\(text))", isHighlighted: true, isNote: true, by: index)
  }

  @inlinable
  @inline(__always)
  mutating func foldEffect(_ index: Int, _ what: UInt64, _ detail: UInt64) {
    if plan.digests { processes[index].digest.fold(what, detail) }
  }

  // MARK: Timers

  @inlinable
  mutating func setTimer(_ timer: TimerID, of index: Int, at time: Instant) {
    let slot = TimerTable.slot(of: timer, in: index)
    if slowProcesses > 0 { removeFromBacklog(timer, of: index) }
    if let handle = timers.events[slot], queue.rearm(handle, at: time) != nil { return }
    timers.events[slot] = queue.push(.timer(Int32(truncatingIfNeeded: index), timer), at: time)
  }

  @inlinable
  mutating func cancelTimer(_ timer: TimerID, of index: Int) {
    let slot = TimerTable.slot(of: timer, in: index)
    if let handle = timers.events[slot] { queue.cancel(handle) }
    timers.events[slot] = nil
    if !timers.frozen.isEmpty { timers.cancelFrozen(timer, of: index) }
    if slowProcesses > 0 { removeFromBacklog(timer, of: index) }
  }

  @inlinable
  mutating func fire(_ timer: TimerID, of index: Int) {
    timers.events[TimerTable.slot(of: timer, in: index)] = nil
    switch state(ofProcess: index) {
    case .paused:
      processes[index].backlog.append(.timer(timer))
      credit(.inputsDelayed, on: index)
    case .slow: enqueue(.timer(timer), by: index)
    case .up, .down: step(.timerFired(timer), index, nil, fingerprint: 3 | UInt64(timer.rawValue) << 8)
    }
  }
}

extension ProgramInput {
  /// A hash of the input's kind and content, for the process's digest. Hot paths compute the same value inline.
  @usableFromInline var fingerprint: UInt64 {
    switch self {
    case .started(let recovered): return 1 | recovered.restarts << 8
    case .message(let message, let from): return 2 | from.word << 8 &+ message.fingerprint
    case .timerFired(let timer): return 3 | UInt64(timer.rawValue) << 8
    case .writeCompleted(let token): return 4 | token.rawValue << 8
    case .writeFailed(let token): return 5 | token.rawValue << 8
    case .connectionClosed(let peer): return 6 | peer.word << 8
    case .undelivered(let message, let to): return 11 | to.word << 8 &+ message.fingerprint
    case .request(let number, let request): return Self.fingerprint(of: request, number.rawValue)
    case .workDone(let work): return 8 | work.rawValue << 8
    case .resources(let reading):
      var digest = Digest()
      digest.fold(reading.busy, reading.own)
      digest.fold(reading.memory, reading.limit ?? .max)
      return 9 | digest.words.low << 8
    case .admin(let command):
      var digest = Digest()
      command.fold(into: &digest)
      return 10 | digest.words.low << 8
    }
  }

  @inlinable
  static func fingerprint(of request: Request, _ number: UInt64) -> UInt64 {
    var digest = Digest()
    request.fold(into: &digest)
    return 7 | number << 8 &+ digest.words.low
  }
}

extension WireMessage {
  @inlinable
  var fingerprint: UInt64 {
    var digest = Digest()
    digest.fold(UInt64(kind))
    fold(into: &digest)
    return digest.words.low
  }
}

extension StoredRecord {
  @inlinable
  var fingerprint: UInt64 {
    var digest = Digest()
    fold(into: &digest)
    return digest.words.low
  }
}

// MARK: - Clocks

/// Applies clock changes and reschedules the affected timers.
extension Simulation {
  /// Updates the drift, slew and frozen state of a host's clocks.
  mutating func updateClocks(of index: Int, _ state: HostState) {
    let drift = state.drift
    let slew = state.slew
    let frozen = state.clocksAreFrozen
    let clock = clocks[index]
    guard (drift, slew, frozen) != (clock.drift, clock.slew, clock.isFrozen) else { return }
    guard (drift, frozen) != (clock.drift, clock.isFrozen) else {
      clocks[index].run(drift: drift, frozen: frozen, slew: slew, at: now)
      return
    }
    var waiting = timers.takeFrozen(of: index)
    for (timer, event) in timers.scheduled(of: index) {
      guard let due = queue.time(of: event) else { continue }
      // The scheduler may have delayed the timer past its deadline.
      let remaining = max(.zero, clock.reading(at: due) - clock.reading(at: now))
      waiting.append(TimerTable.Frozen(process: index, timer: timer, remaining: remaining))
      cancelTimer(timer, of: index)
    }
    clocks[index].run(drift: drift, frozen: frozen, slew: slew, at: now)
    for each in waiting { setTimer(each.timer, of: index, after: each.remaining) }
  }

  /// Sets a timer that fires after `time` on the process's monotonic clock.
  @inlinable
  mutating func setTimer(_ timer: TimerID, of index: Int, after time: Nanoseconds) {
    if clocks[index].isFrozen {
      freeze(timer, of: index, time)
    } else {
      setTimer(timer, of: index, at: clocks[index].moment(after: time, from: now))
    }
  }

  @usableFromInline mutating func freeze(_ timer: TimerID, of index: Int, _ remaining: Nanoseconds) {
    cancelTimer(timer, of: index)
    // The operating system uses zero-delay timers to handle packets, which must work even while the clock is
    // frozen.
    if remaining == .zero, plan.system != nil { return setTimer(timer, of: index, at: now) }
    timers.frozen.append(TimerTable.Frozen(process: index, timer: timer, remaining: remaining))
  }

  static func clocks(_ plan: SimulationPlan<P>, _ choices: Choices) -> ContiguousArray<HostClock> {
    ContiguousArray(
      plan.clocks.enumerated().map { host, profile in
        func draw(_ purpose: Purpose, _ low: Int64, _ high: Int64) -> Int64 {
          // If only one value is possible, no random choice is made.
          low == high
            ? low : low + Int64(choices.choose(purpose, Entities(UInt64(host)), 0, below: UInt64(high - low) + 1))
        }
        return HostClock(
          drift: draw(.clockDrift, profile.slowest, profile.fastest),
          offset: plan.clockStart + Nanoseconds(draw(.clockOffset, -profile.offset.count, profile.offset.count)))
      })
  }
}
