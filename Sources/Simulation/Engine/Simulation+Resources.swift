import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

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
