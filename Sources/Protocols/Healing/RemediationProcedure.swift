import FaultlineControlLoop
import FaultlinePrimitives

/// One step of a remediation, which the program that runs the loop must carry out. The loop repeats a step in each
/// cycle until it sees the result, except for `run`.
package enum HealingStep: Hashable, Sendable {
  case transferLeadership(to: NodeID)
  case addLearner(NodeID)
  /// Makes a learner a voter. A system with joint consensus removes `replacing` in the same change. For other
  /// systems, a `remove` step follows.
  case promote(NodeID, replacing: NodeID?)
  case remove(NodeID)
  /// Applies a remediation that has only one step, such as a restart. The program must call `ClusterHealer.finished`.
  case run(Remediation, on: NodeID)
}

/// A remediation in progress. Each step follows from the current membership, so another loop can continue the work.
struct RemediationProcedure: Sendable {
  enum Progress {
    case step(HealingStep)
    case waiting
    case ended(ActionOutcome)
  }

  /// The number of cycles in which a leadership transfer is attempted.
  private static let transferAttempts = 3

  let ticket: Ticket
  let decision: HealingDecision
  var isCommitted = false
  private var attempts = 0

  init(_ ticket: Ticket, _ decision: HealingDecision) {
    self.ticket = ticket
    self.decision = decision
  }

  mutating func advance(_ safeguards: Safeguards) -> Progress {
    guard isCommitted, !safeguards.view.isChanging else { return .waiting }
    let view = safeguards.view
    let subject = decision.subject
    attempts += 1
    switch decision.remediation {
    case .transferLeadership:
      if let leader = view.leader, leader != subject { return .ended(.done) }
      guard attempts <= Self.transferAttempts else { return .ended(.failed) }
      guard view.leader != nil else { return .waiting }
      return safeguards.successor.map { .step(.transferLeadership(to: $0)) } ?? .ended(.failed)
    case .addVoter: return view.voters.count >= view.size ? .ended(.done) : addVoter(replacing: nil, safeguards)
    case .replace, .remove:
      let removesFirst = decision.remediation == .replace && safeguards.settings.removesFirst
      guard let role = view[subject]?.role, role != .spare else {
        return removesFirst && view.voters.count < view.size ? addVoter(replacing: nil, safeguards) : .ended(.done)
      }
      guard subject != view.leader else { return .ended(.failed) }
      if decision.remediation == .replace, view.voters.count <= view.size {
        // A dead voter contributes to no quorum, so its removal cannot cost one.
        let canRemove = removesFirst && role == .voter && view[subject]?.isAlive == false && view.hasQuorum
        if canRemove, safeguards.spare(replacing: subject) != nil { return .step(.remove(subject)) }
        return addVoter(replacing: subject, safeguards)
      }
      return safeguards.danger(of: .remove, to: subject) == nil ? .step(.remove(subject)) : .ended(.failed)
    default:
      guard attempts == 1 else { return .waiting }
      // The cluster may have changed while the decision was committed.
      let isSafe = safeguards.danger(of: decision.remediation, to: subject) == nil
      return isSafe ? .step(.run(decision.remediation, on: subject)) : .ended(.refused)
    }
  }

  private func addVoter(replacing leaving: NodeID?, _ safeguards: Safeguards) -> Progress {
    let view = safeguards.view
    guard safeguards.danger(of: .addVoter, to: decision.subject) == nil else { return .waiting }
    // Some systems allow only one learner.
    if let failed = view.members.first(where: { $0.role == .learner && !safeguards.isEligible($0) }) {
      return .step(.remove(failed.node))
    }
    guard let spare = safeguards.spare(replacing: leaving).flatMap({ view[$0] }) else { return .ended(.failed) }
    guard spare.role == .learner else { return .step(.addLearner(spare.node)) }
    let isReady = spare.isReady || !safeguards.settings.applies(.catchUp)
    return isReady ? .step(.promote(spare.node, replacing: leaving)) : .waiting
  }
}
