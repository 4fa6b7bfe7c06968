import FaultlinePrimitives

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
