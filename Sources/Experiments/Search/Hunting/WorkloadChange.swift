import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorkloads

/// A change of a scenario's workload with which a stale read is more likely to show.
///
/// No change adds a key, a function or a client, because the program need not support those.
enum WorkloadChange: String, Codable, CaseIterable {
  /// Each read follows a write of the same key.
  case oneKey
  /// There are a third as many writes, which hold up a client at a node that has lost its quorum.
  case fewerWrites
  /// Clients wait a fifth as long. Otherwise they can all be waiting in the short time in which two nodes lead.
  case shortTimeout

  func isPossible(at point: HuntPoint) -> Bool {
    guard let register = point.calm.workload?.operations.base as? Register, register.isGenerated else {
      return false
    }
    let functions = register.functions
    guard functions.contains(.get), functions.count > 1 else { return false }
    return switch self {
    // A list or a set would grow larger than any in the scenario.
    case .oneKey: !functions.contains(.append) && !functions.contains(.add)
    case .fewerWrites: true
    // Simulated clients have a timeout for each attempt, and an operation that is given up counts towards an outage.
    case .shortTimeout: point.isReal && point.longestOutage == nil
    }
  }

  func apply(to scenario: inout Scenario) {
    guard var workload = scenario.workload, let old = workload.operations.base as? Register else { return }
    switch self {
    case .oneKey: workload.operations.base = Register(old.name, weights: old.weights, keys: .uniform(count: 1))
    case .fewerWrites:
      // Rounding up keeps each function.
      var weights = old.weights.map { ($0 + 2) / 3 }
      weights[Register.Kind.get.rawValue] += old.weights.reduce(0, +) - weights.reduce(0, +)
      workload.operations.base = Register(old.name, weights: weights, keys: old.distribution)
    case .shortTimeout:
      workload.timeout = max(Nanoseconds(1), workload.timeout / 5)
      // A healthy cluster need not answer so soon.
      scenario.leaveOutRecovery()
    }
    scenario.workload = workload
  }
}

extension HuntFaults {
  /// A loss shows best with many keys. Runs that aim at one keep the scenario's workload, and so do most runs with random faults.
  mutating func drawWorkloadChanges() -> [WorkloadChange]? {
    guard pattern.map({ !$0.losesData }) ?? draws.happens(onceIn: 4) else { return nil }
    // An answer that is late on purpose needs a client that still waits for it.
    let useful = point.workloadChanges.filter { $0 != .shortTimeout || pattern != .lateAnswers }
    return useful.filter { _ in !draws.happens(onceIn: 3) }
  }
}
