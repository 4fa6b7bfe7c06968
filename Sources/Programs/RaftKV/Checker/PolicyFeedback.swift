import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives

extension RaftKV {
  /// The external policy of the run; nil if there is none, or if this process is a server.
  var feedbackReceiver: PolicyProcesses? {
    guard let healing = boxedClient?.value.settings.healing, healing.value.command != nil else { return nil }
    return healing.value.policyProcesses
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
