import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineShrinker
import FaultlineWorkloads

extension Scenario {
  /// The expectations that remain valid under arbitrary faults. Excludes measures such as availability, and
  /// expectations that require specific faults.
  package var expectationsUnderAnyFault: [Expectation] {
    let kept = expectations.filter {
      switch $0 {
      // The baseline of `harm` has the same faults.
      case .measure(let bound): [.automaticRestarts, .harm].contains(bound.measure) && bound.direction == .atMost
      case .sometimes, .recoversDuring: false
      default: true
      }
    }
    return kept.isEmpty ? [.safety] : kept
  }

  /// Whether clients may send writes to other nodes than usual, without waiting. That would break session guarantees.
  var allowsBursts: Bool {
    guard let workload, case .think = workload.pacing, cluster.program.kind.usesRealProcesses else { return false }
    let sessions: [Expectation] = [.readYourWrites, .monotonicReads, .monotonicWrites]
    return workload.isGenerated && workload.operations.base is Register && cluster.nodes.count > 1
      && !expectations.contains(where: sessions.contains)
  }

  /// Returns a notice that lists which of this scenario's expectations were dropped from `derived`, or nil if none
  /// were dropped.
  package func notice(ofExpectationsMissingIn derived: Scenario) -> String? {
    let dropped = expectations.filter { !derived.expectations.contains($0) }
    guard !dropped.isEmpty else { return nil }
    let notice = "Not checked, because added faults change the result: \(dropped.map { "`\($0.name)`" }.listed)."
    guard let limit = dropped.lazy.compactMap(\.maxOutage).first else { return notice }
    return notice + " To limit outages while a majority is up and connected, "
      + "expect `available: {grace: \(Units.text(limit))}`."
  }
}

extension Scenario.Expectation {
  var maxOutage: Nanoseconds? {
    guard case .measure(let expected) = self, expected.measure == .unavailability, expected.direction == .atMost,
      case .duration(let time) = expected.bound
    else { return nil }
    return time
  }
}

extension Scenario {
  /// Moves the end of the run by `time`. Does nothing if the scenario has neither a workload nor health checks,
  /// because changing the duration could then change when the program's requests are sent.
  mutating func moveEnd(by time: Nanoseconds, evenIfUnobserved: Bool) {
    guard workload != nil || cluster.program.processes?.hasHealthChecks == true || evenIfUnobserved else { return }
    moveEnd(by: time)
  }

  /// Stops the workload early, at `time`. Also removes the `recovers` expectation, because recovery cannot be
  /// measured without client operations.
  mutating func stopClients(at time: Instant) {
    guard let stop = workload?.stop else { return }
    workload?.stop = min(stop, time)
    removeRecoveryExpectation()
  }

  mutating func removeRecoveryExpectation() {
    expectations.removeAll { if case .recovers = $0 { true } else { false } }
    if expectations.isEmpty { expectations = [.safety] }
  }

  /// Returns the scenario with an option turned on; nil if its program has no such option.
  func enabling(_ option: HuntOption) -> Scenario? {
    guard let settings = cluster.program.processes?.enabling(option) else { return nil }
    return changed { $0.cluster.program.settings = settings }
  }
}
