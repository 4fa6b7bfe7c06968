import FaultlineEngine
import FaultlinePrimitives
import FaultlineRPC
import FaultlineScenarios
import FaultlineWorkloads

/// A workload mutation that makes stale reads more likely to be observed.
///
/// Mutations never add keys or functions, because the program under test might not support them.
package enum WorkloadChange: String, Codable, CaseIterable, Sendable {
  /// Uses a single key, so that each read follows a write to the same key.
  case oneKey = "one_key"
  /// Reduces the share of writes to one third of its configured value, because writes block the clients of a node
  /// that lost its quorum.
  case fewerWrites = "fewer_writes"
  /// Reduces the client timeout to one fifth, so that clients are not all blocked during a brief period with two
  /// leaders.
  case shortTimeout = "short_timeout"
  /// Triples the number of real clients and their think time, so that some are left when others wait for a failed node.
  case moreClients = "more_clients"

  private static let maxClientsToTriple = 5

  func isPossible(at point: HuntPoint) -> Bool {
    guard let register = point.baseline.workload?.operations.base as? Register, register.isGenerated else {
      return false
    }
    let functions = register.functions
    guard functions.contains(.get), functions.count > 1 else { return false }
    return switch self {
    // A list or a set would grow larger than any in the scenario.
    case .oneKey: !functions.contains(.append) && !functions.contains(.add)
    case .fewerWrites: true
    case .moreClients: point.space.allowsBursts && point.baseline.workload?.clients ?? 0 <= Self.maxClientsToTriple
    // Simulated clients already have a per-attempt timeout, and a timed-out operation counts toward an outage.
    case .shortTimeout: point.isReal && !point.limitsOutages
    }
  }

  func apply(to scenario: inout Scenario) {
    guard var workload = scenario.workload, let old = workload.operations.base as? Register else { return }
    switch self {
    case .oneKey: workload.operations.base = Register(old.name, weights: old.weights, keys: .uniform(count: 1))
    case .moreClients:
      workload.clients *= 3
      if case .think(let time, let inFlight) = workload.pacing {
        workload.pacing = .think(time * 3, inFlight: inFlight)
      }
    case .fewerWrites:
      // Round up so that no operation type disappears.
      var weights = old.weights.map { ($0 + 2) / 3 }
      weights[Register.Kind.get.rawValue] += old.weights.reduce(0, +) - weights.reduce(0, +)
      workload.operations.base = Register(old.name, weights: weights, keys: old.distribution)
    case .shortTimeout:
      workload.timeout = max(Nanoseconds(1), workload.timeout / 5)
      // Clients of real programs ignore the policy, but a scenario file derives the policy from the timeout.
      workload.calls = CallPolicy.keys(within: workload.timeout).standard
      // Even a healthy cluster may not respond this quickly.
      scenario.removeRecoveryExpectation()
    }
    scenario.workload = workload
  }
}

extension ScheduleBuilder {
  /// Chooses random changes to the workload of this run.
  func changeWorkload(except excluded: WorkloadChange? = nil) {
    trial.setup.workloadChanges = point.workloadChanges.filter {
      $0 != excluded && draws.happens($0 == .moreClients ? .moreClients : .eachWorkloadChange)
    }
  }
}
