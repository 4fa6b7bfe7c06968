import FaultlineTelemetry

/// The invariants that `MeshChecker` checks.
package enum MeshInvariant {
  /// No node considers a member to be in a higher incarnation than it has ever had, because only the member itself
  /// raises its incarnation.
  package static let incarnationIsOwn: StaticText = "incarnation-is-own"
  /// Until a node restarts, it does not consider a dead member alive again in the same incarnation (SWIM, section 4.2).
  package static let deathIsFinal: StaticText = "death-is-final"
  /// A member's own incarnation never decreases until the member restarts.
  package static let incarnationGrows: StaticText = "incarnation-grows"
  /// A member raises its incarnation only after it has received a claim about itself (SWIM, section 4.2).
  package static let incarnationNeedsClaim: StaticText = "incarnation-needs-claim"
  /// A member that learns that others consider it suspect or dead takes a higher incarnation than that of the claim
  /// (SWIM, section 4.2).
  package static let refutationOutbids: StaticText = "refutation-outbids"
  /// A node replaces its record of a member if and only if it obtains a claim that overrides the record (SWIM,
  /// section 4.2).
  package static let laterClaimsWin: StaticText = "later-claims-win"
  /// A node suspects a member only if its own probe failed (with `phi`: if the member's hellos are missing), or if
  /// it received the suspicion from another node (SWIM, section 3.1).
  package static let suspicionNeedsFailedProbe: StaticText = "suspicion-needs-failed-probe"
  /// Unless a node learns of a death from others, it declares a member dead only after it has suspected it for the
  /// whole suspicion timeout (SWIM, section 4.2).
  package static let deathNeedsSuspicion: StaticText = "death-needs-suspicion"
  /// A request is answered only after its key's owner has served it.
  package static let ownerServes: StaticText = "owner-serves"
  /// Nodes send only to their neighbors.
  package static let linksAreKept: StaticText = "links-are-kept"
  /// A version of the registry has the same content on all nodes.
  package static let registryAgrees: StaticText = "registry-agrees"
  /// A node's registry never goes back to an earlier version until the node restarts.
  package static let registryMovesOn: StaticText = "registry-moves-on"
  /// Nodes that received the same experience updates have the same state: strong eventual consistency (Shapiro et
  /// al., 2011, section 2).
  package static let lessonsAgree: StaticText = "lessons-agree"
  /// A custom policy returns a valid response to every call within its timeout.
  package static let policyAnswers: StaticText = "policy-answers"
}
