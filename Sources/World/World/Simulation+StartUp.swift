import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives

/// The start of a cluster of real servers. Workload, faults and the duration count from the moment at which it is ready.
package struct StartUp: Sendable {
  /// The processes that start only when the operating system says so.
  let waiting: [Int]
  /// When the run ends if the cluster is not ready by then.
  let limit: Nanoseconds

  package init(waiting: [Int], limit: Nanoseconds) {
    self.waiting = waiting
    self.limit = limit
  }
}

extension Simulation {
  /// When the run ends. It changes when a cluster with a start-up becomes ready, and while real programs settle.
  package var end: Instant { .zero + (plan.startUp?.limit ?? plan.duration) }

  /// Plans the first start of each process.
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
    precondition(plan.startUp != nil, "a cluster becomes ready once")
    let delay = now - Instant.zero
    readyAt = now
    plan.startUp = nil
    plan.duration = plan.duration + delay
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

  /// Lets a real program take a step now. If its process is down, it starts whatever the faults say.
  package mutating func wake(_ index: Int) {
    guard !isUp(index) else { return setTimer(TimerID(UInt8(StepLimits.timers - 1)), of: index, at: now) }
    processes[index].isKeptDown = false
    scheduleStart(of: index, at: now)
  }
}

/// What the phases after the planned duration need from a simulation of real programs.
extension Simulation {
  /// Makes the run last at least this much longer than now.
  package mutating func extend(by length: Nanoseconds) {
    plan.duration = max(plan.duration, now + length - Instant.zero)
  }

  /// Lets no further fault begin. Active faults end as planned.
  package mutating func stopInjectingFaults() {
    faults.stoppedUntil = .never
    faults.dropWaiting { _ in true }
  }

  /// When the last fault ended; nil while one is active. Faults outside of a healed core are permanent, and do not count.
  package var healedAt: Instant? {
    if case .core(let moment) = plan.healing { return moment }
    guard faults.active.isEmpty else { return nil }
    return faults.records.flatMap(\.occurrences).compactMap(\.until).max() ?? .zero
  }

  package mutating func setRestartDelay(_ delay: Nanoseconds) { plan.restartAfter = delay }
}
