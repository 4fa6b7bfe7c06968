import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives

/// Schedules client requests, assigns them to processes and records their outcomes.
extension Simulation {
  mutating func scheduleWorkload() {
    guard let workload = plan.workload?.value else { return }
    for (position, time) in workload.finalReads.enumerated() {
      queue.push(.arrival(RequestID.firstFinal + UInt64(position)), at: time)
    }
    switch workload.pacing {
    case .rate: scheduleArrival(0, after: workload.start, Boxed(workload))
    case .think(_, let inFlight):
      operations.turns = Array(repeating: 0, count: workload.targets.count)
      for _ in 0..<inFlight {
        for target in workload.targets { queue.push(.turn(Int32(target), incarnation: 0), at: workload.start) }
      }
    case .scattered(let count):
      for number in 0..<count {
        let length = UInt64((workload.stop - workload.start).count)
        let moment = choices.choose(.arrivalMoment, Entities(number), 0, below: length)
        queue.push(.arrival(number), at: workload.start + Nanoseconds(Int64(moment)))
      }
    }
  }

  @inlinable
  mutating func scheduleArrival(_ number: UInt64, after time: Instant, _ workload: Boxed<Arrivals<P.Requests>>) {
    guard case .rate(let rate) = workload.value.pacing else { return }
    guard workload.value.recordedTimes.isEmpty else { return scheduleRecordedArrival(number, workload) }
    let mean = Nanoseconds(Int64(clamping: 1_000_000_000_000 / rate))
    let interval = choices.choose(
      .arrivalInterval, Entities(number), 0, from: .exponential(minimum: .zero, mean: mean))
    let at = workload.value.curve?.arrival(after: time, interval) ?? time + interval
    guard at < workload.value.stop else { return }
    operations.isArrivalScheduled = true
    queue.push(.arrival(number), at: at)
  }

  @usableFromInline mutating func scheduleRecordedArrival(_ number: UInt64, _ workload: Boxed<Arrivals<P.Requests>>)
  {
    guard number < workload.value.recordedTimes.count else { return }
    let at = workload.value.recordedTimes[Int(number)]
    if at < workload.value.stop { queue.push(.arrival(number), at: at) }
  }

  @inlinable
  mutating func arrive(_ number: UInt64) {
    guard let workload = plan.workload else { return }
    if number < RequestID.firstFinal {
      operations.isArrivalScheduled = false
      guard now < workload.value.stop else { return }
      operations.arrivals = number &+ 1
      if workload.value.shouldContinue(from: number + 1) { scheduleArrival(number + 1, after: now, workload) }
    }
    guard workload.value.makes(number) else { return }
    let targets = workload.value.targets
    let live = targets.count - down.indices.count(where: targets.contains)
    let mustReconnect = live < targets.count && workload.value.reconnectTime > .zero
    if mustReconnect, sendToUsualTarget(number, workload) { return }
    guard live > 0 else { return }
    let rank = choices.choose(.arrivalTarget, Entities(number), mustReconnect ? 1 : 0, below: UInt64(live))
    var target = targets.lowerBound + Int(rank)
    // Map the index among live targets to a process index by skipping the targets that are down.
    for index in down.indices where index >= targets.lowerBound && index <= target { target += 1 }
    invoke(number, at: target, workload)
  }

  /// Sends a request to the target that would get it if all targets were up. The request is lost if that target has
  /// just stopped.
  ///
  /// - Returns: false if the client has reconnected to another target by now.
  @usableFromInline mutating func sendToUsualTarget(_ number: UInt64, _ workload: Boxed<Arrivals<P.Requests>>)
    -> Bool
  {
    let targets = workload.value.targets
    let rank = choices.choose(.arrivalTarget, Entities(number), 0, below: UInt64(targets.count))
    let target = targets.lowerBound + Int(rank)
    if isUp(target) {
      invoke(number, at: target, workload)
      return true
    }
    guard let stop = down.stoppedAt[target], now - stop < workload.value.reconnectTime else { return false }
    operations.invoke(number, by: target, at: now)
    operations.lose(of: target, "node is down", at: now)
    return true
  }

  /// Issues a closed-loop client's next request. The unique request number is derived from the iteration and the
  /// client.
  @inlinable
  mutating func takeTurn(_ index: Int) {
    guard let workload = plan.workload, processes[index].state != .down else { return }
    guard now < workload.value.stop else { return operations.stoppedTurns.append(index) }
    let client = index - workload.value.targets.lowerBound
    if faults.burstThink != nil { skipToOperationOfBurst(client, workload.value) }
    let number = operations.turns[client] * UInt64(workload.value.targets.count) + UInt64(client)
    operations.turns[client] += 1
    guard workload.value.makes(number) else {
      if case .think(let pause, _) = workload.value.pacing, workload.value.shouldContinue(from: number) {
        scheduleTurn(of: index, after: pause)
      } else {
        operations.stoppedTurns.append(index)
      }
      return
    }
    invoke(number, at: index, workload)
  }

  /// Advances a closed-loop client to its next read or write, as the burst requires, if there is one nearby.
  @usableFromInline mutating func skipToOperationOfBurst(_ client: Int, _ workload: Arrivals<P.Requests>) {
    let needsRead = faults.burst?.isReader(client) == true
    let maxSkipped = 20
    for _ in 0..<maxSkipped {
      let number = operations.turns[client] * UInt64(workload.targets.count) + UInt64(client)
      let name = workload.source.request(number: number, choices: choices).name
      let isRead = name == "get" || name == "read"
      if isRead == needsRead { return }
      operations.turns[client] += 1
    }
  }

  @inlinable
  mutating func invoke(_ number: UInt64, at index: Int, _ workload: Boxed<Arrivals<P.Requests>>) {
    let request = workload.value.source.request(number: number, choices: choices)
    operations.invoke(number, by: index, at: now)
    if telemetry.isOn { telemetry.invoke(number, request.name, by: index, at: now) }
    if recorder.keepsTrace { recorder.beginOperation(number) }
    let fingerprint =
      plan.digests ? ProgramInput<P.Message, P.Record, P.Request>.fingerprint(of: request, number) : 0
    dispatch(.request(RequestID(number), consume request), to: index, nil, fingerprint: fingerprint)
  }

  /// Invokes a client-generated operation. If `number` belongs to a pending workload-generated operation, that
  /// operation is replaced.
  @usableFromInline mutating func begin(_ operation: Operation, _ number: UInt64, by index: Int) {
    let earlier = operations.chosen.updateValue(operation, forKey: number)
    precondition(earlier == nil, "operation numbers must be unique")
    foldEffect(index, 15, number)
    guard !operations.open.contains(where: { $0.number == number }) else {
      return operations.entries.append((number, now, Int32(index), .replaced))
    }
    operations.invoke(number, by: index, at: now)
    if telemetry.isOn { telemetry.invoke(number, operation.name, by: index, at: now) }
    if recorder.keepsTrace { recorder.beginOperation(number) }
  }

  @inlinable
  mutating func finish(_ request: RequestID, _ response: P.Response, of index: Int) {
    operations.complete(request.rawValue, response, at: now)
    if telemetry.isOn { telemetry.complete(request.rawValue, response.kind, of: index, at: now) }
    if plan.digests {
      var digest = Digest()
      response.fold(into: &digest)
      processes[index].digest.fold(digest)
    }
    guard case .think(let pause, _)? = plan.workload?.value.pacing, request.rawValue < RequestID.firstProbe else {
      return
    }
    scheduleTurn(of: index, after: min(pause, faults.burstThink ?? pause))
  }

  @inlinable
  mutating func scheduleTurn(of index: Int, after pause: Nanoseconds) {
    guard let workload = plan.workload, workload.value.targets.contains(index) else { return }
    let at = max(now + pause, workload.value.start)
    guard at < workload.value.stop else { return operations.stoppedTurns.append(index) }
    queue.push(.turn(Int32(index), incarnation: processes[index].incarnation), at: at)
  }
}

/// Lets a run of real programs continue its workload until the system has recovered.
extension Simulation {
  /// Invokes no more operations. Those in flight complete.
  package mutating func stopWorkload() { changeWorkload { [now] in $0.stop = min($0.stop, now) } }

  /// Invokes all operations that follow the last one, without an end. Does nothing if the workload has not stopped.
  package mutating func resumeWorkload() {
    guard let old = plan.workload?.value, old.stop < Arrivals<P.Requests>.openEnd else { return }
    changeWorkload {
      $0.stop = Arrivals<P.Requests>.openEnd
      $0.only = nil
    }
    guard let workload = plan.workload else { return }
    guard case .think(_, let inFlight) = workload.value.pacing else {
      if !operations.isArrivalScheduled { scheduleArrival(operations.arrivals, after: now, workload) }
      return
    }
    let stopped = exchange(&operations.stoppedTurns, with: [])
    for client in workload.value.targets {
      // A client that restarts after the stop adds turns of its own.
      for _ in 0..<min(inFlight, stopped.count { $0 == client }) { scheduleTurn(of: client, after: .zero) }
    }
  }

  /// Makes each client wait for at least `pause` between its operations, on average. Nil restores the planned pacing.
  package mutating func throttleWorkload(pause: Nanoseconds?) {
    changeWorkload { workload in
      workload.pacing = workload.plannedPacing ?? workload.pacing
      workload.plannedPacing = workload.pacing
      guard let pause else { return }
      let limit = UInt64(1_000_000_000_000 / pause.count) * UInt64(workload.targets.count)
      switch workload.pacing {
      case .think(let time, let inFlight): workload.pacing = .think(max(time, pause), inFlight: inFlight)
      case .rate(let rate): workload.pacing = .rate(milliPerSecond: min(rate, limit))
      case .scattered: break
      }
    }
  }

  private mutating func changeWorkload(_ change: (inout Arrivals<P.Requests>) -> Void) {
    guard var workload = plan.workload?.value else { return }
    change(&workload)
    plan.workload = Boxed(workload)
  }
}
