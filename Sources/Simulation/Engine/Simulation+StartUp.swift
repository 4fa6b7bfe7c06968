import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives

/// The startup phase of a cluster of real servers. The workload, faults and run duration are timed from when the
/// cluster is ready.
package struct StartUp: Sendable {
  /// The processes that start only when the operating system wakes them.
  let waiting: [Int]
  /// The startup timeout, after which the run ends if the cluster is not ready.
  let limit: Nanoseconds

  package init(waiting: [Int], limit: Nanoseconds) {
    self.waiting = waiting
    self.limit = limit
  }
}

extension Simulation {
  /// The time at which the run ends. It is recomputed when startup completes, and extended when real programs need
  /// time to recover.
  package var end: Instant { .zero + (plan.startUp?.limit ?? plan.duration) }

  /// Schedules the first start of each process.
  mutating func scheduleStarts() {
    absent = plan.absent
    for host in absent { update(host) }
    for index in processes.indices
    where !processes[index].isKeptDown && plan.startUp?.waiting.contains(index) != true {
      scheduleStart(of: index, at: .zero)
    }
    if plan.startUp == nil { schedulePlan() }
  }

  private mutating func schedulePlan() {
    scheduleWorkload()
    if !plan.isCompanion { scheduleFaults() }
    if case .core(let moment) = plan.healing { queue.push(.heal, at: moment) }
  }

  mutating func finishStartUp() {
    precondition(plan.startUp != nil, "startup must finish only once")
    let delay = now - Instant.zero
    readyAt = now
    plan.startUp = nil
    plan.duration = plan.duration + delay
    if plan.healAt != .never { plan.healAt = plan.healAt + delay }
    plan.faults = plan.faults.map { $0.delayed(by: delay) }
    if case .core(let moment) = plan.healing { plan.healing = .core(at: moment + delay) }
    if var workload = plan.workload?.value {
      workload.start = workload.start + delay
      workload.stop = workload.stop + delay
      workload.finalReads = workload.finalReads.map { $0 + delay }
      plan.workload = Boxed(workload)
    }
    schedulePlan()
  }

  /// Schedules an immediate step for a real program. If its process is down, starts it regardless of active faults.
  package mutating func wake(_ index: Int) {
    guard !isUp(index) else { return setTimer(TimerID(UInt8(StepLimits.timers - 1)), of: index, at: now) }
    processes[index].isKeptDown = false
    scheduleStart(of: index, at: now)
  }
}

/// Lets a manager within the simulation operate other nodes.
extension Simulation {
  /// Returns whether no fault keeps the target down or paused, or drops all packets between the two hosts.
  package func canReach(_ target: Int, from source: Int) -> Bool {
    let host = NodeID(UInt32(target))
    let other = NodeID(UInt32(source))
    // Unlike `state(of:)`, this ignores whether the host is absent.
    var state = HostState()
    for fault in faults.active where fault.acts(on: host, incarnation: processes[target].incarnation) {
      fault.action.fault.change(&state)
    }
    return !state.isDown && !state.isPaused
      && [(host, other), (other, host)].allSatisfy { from, to in
        !faults.active.contains { $0.action.fault.cut != nil && $0.acts(from: from, to: to) }
          && faults.profile(from: from, to: to, plan.network).loss != .one
      }
  }

  /// Starts an absent node, or wakes a node so that it starts its stopped server.
  package mutating func startServer(of index: Int, variant: Int?) {
    if let variant { processes[index].variant = variant }
    processes[index].program = plan.program(of: index, variant: processes[index].variant)
    absent.removeAll { $0.index == index }
    update(NodeID(UInt32(index)))
    if isUp(index) { wake(index) }
  }

  /// Records that a node is not part of the cluster at the end of the run.
  package mutating func markAbsent(_ index: Int) {
    if !absent.contains(where: { $0.index == index }) { absent.append(NodeID(UInt32(index))) }
  }
}

/// Lets a simulation of real programs continue past its planned duration, for the settle and verify phases.
extension Simulation {
  /// Extends the run, if necessary, so that it continues for at least `length` from now.
  package mutating func extend(by length: Nanoseconds) {
    plan.duration = max(plan.duration, now + length - Instant.zero)
  }

  /// Prevents new faults from beginning. Active faults end as scheduled.
  package mutating func stopInjectingFaults() {
    faults.stoppedUntil = .never
    faults.dropWaiting { _ in true }
  }

  /// The time at which the last fault ended; nil while any fault is active. Under `Healing.core`, this is the
  /// scheduled healing time, even though some faults remain.
  package var healedAt: Instant? {
    if case .core(let moment) = plan.healing { return moment }
    guard faults.active.isEmpty else { return nil }
    return faults.records.flatMap(\.occurrences).compactMap(\.until).max() ?? .zero
  }

  /// Whether a fault is active, or an action has left the cluster partially changed.
  package var isDisturbed: Bool { !faults.active.isEmpty || canResumeActions }

  /// The number of faults that have begun so far.
  package var faultCount: Int { faults.records.reduce(0) { $0 + $1.occurrences.count } }

  package mutating func setRestartDelay(_ delay: Nanoseconds) { plan.restartAfter = delay }
}
