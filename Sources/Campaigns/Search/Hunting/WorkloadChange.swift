import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorkloads

/// A workload mutation that makes stale reads more likely to be observed.
///
/// Mutations never add keys, functions or clients, because the program under test might not support them.
enum WorkloadChange: String, Codable, CaseIterable {
  /// Uses a single key, so that each read follows a write to the same key.
  case oneKey
  /// Reduces the share of writes to one third of its configured value, because writes block the clients of a node
  /// that lost its quorum.
  case fewerWrites
  /// Reduces the client timeout to one fifth, so that clients are not all blocked during a brief period with two
  /// leaders.
  case shortTimeout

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
    // Simulated clients already have a per-attempt timeout, and a timed-out operation counts toward an outage.
    case .shortTimeout: point.isReal && !point.limitsOutages
    }
  }

  func apply(to scenario: inout Scenario) {
    guard var workload = scenario.workload, let old = workload.operations.base as? Register else { return }
    switch self {
    case .oneKey: workload.operations.base = Register(old.name, weights: old.weights, keys: .uniform(count: 1))
    case .fewerWrites:
      // Round up so that no operation type disappears.
      var weights = old.weights.map { ($0 + 2) / 3 }
      weights[Register.Kind.get.rawValue] += old.weights.reduce(0, +) - weights.reduce(0, +)
      workload.operations.base = Register(old.name, weights: weights, keys: old.distribution)
    case .shortTimeout:
      workload.timeout = max(Nanoseconds(1), workload.timeout / 5)
      // Even a healthy cluster may not respond this quickly.
      scenario.removeRecoveryExpectation()
    }
    scenario.workload = workload
  }
}

extension HuntFaults {
  /// Chooses random changes to the workload of one hunt run, or returns nil to leave it unchanged. The workload is
  /// never changed for fault patterns that lose data, because they need many keys. It is changed in only a quarter
  /// of the runs without a fault pattern.
  mutating func drawWorkloadChanges() -> [WorkloadChange]? {
    guard pattern.map({ !$0.losesData }) ?? draws.happens(onceIn: 4) else { return nil }
    // A deliberately delayed response needs a client that is still waiting.
    let useful = point.workloadChanges.filter { $0 != .shortTimeout || pattern != .lateResponses }
    return useful.filter { _ in !draws.happens(onceIn: 3) }
  }
}
