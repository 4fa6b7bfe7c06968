import FaultlineControlLoop
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives

extension RaftKV {
  /// The processes of each external policy in the run.
  var externalPolicies: [PolicyProcesses] {
    let policies = boxedClient?.value.settings.externalPolicies ?? boxedServer?.value.settings.externalPolicies
    return policies?.compactMap(\.processes) ?? []
  }
}

extension PolicyProcesses {
  /// Adds the operations that failed or timed out in a client's step to the policy's feedback.
  func countFailedRequests(in effects: borrowing Effects<RaftKV>) {
    effects.items.forEachBorrowed { effect in
      switch effect {
      case .reply(_, let outcome): if outcome.kind != .ok { failedRequests? += 1 }
      default: break
      }
    }
  }
}
