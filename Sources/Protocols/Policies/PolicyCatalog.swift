import FaultlineControlLoop
import Synchronization

/// The registry of policies that scenarios can select by name. An executable registers custom policies at startup.
package enum PolicyCatalog {
  private static let policies = Mutex(Policy.included)

  package static var all: [Policy] { policies.withLock { $0 } }

  /// Registers a policy.
  ///
  /// - Precondition: the policy replaces at least one phase, and its name is unique.
  package static func add(_ base: any HealingPolicy) {
    let policy = Policy(base)
    precondition(
      !policy.phases.isEmpty, "\(policy.name) must adopt RemediationPlanner, FaultAnalyzer or LoopController")
    policies.withLock { policies in
      precondition(!policies.contains(policy), "a policy named \(policy.name) is already registered")
      policies.append(policy)
    }
  }
}
