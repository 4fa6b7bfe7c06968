import FaultlineIncidents
import FaultlineTelemetry

/// The invariants that `MeshChecker` checks.
package enum MeshInvariant {
  /// The incarnation number that a node records for a member never exceeds the highest one that the member has
  /// used, because only the member itself may increment it.
  package static let incarnationIsOwn: StaticText = "incarnation-is-own"
  /// Once a node considers a member dead, it never considers the same incarnation of that member alive again,
  /// unless the node itself restarts (SWIM, section 4.2).
  package static let deathIsFinal: StaticText = "death-is-final"
  /// A member's own incarnation never decreases until the member restarts.
  package static let incarnationGrows: StaticText = "incarnation-grows"
  /// A member increments its incarnation only after receiving a membership update about itself (SWIM, section 4.2).
  package static let incarnationNeedsClaim: StaticText = "incarnation-needs-claim"
  /// A member that is reported as suspect or dead refutes the report with a higher incarnation (SWIM, section 4.2).
  package static let refutationOutbids: StaticText = "refutation-outbids"
  /// A node replaces its record of a member if and only if it obtains a claim that overrides the record (SWIM,
  /// section 4.2).
  package static let laterClaimsWin: StaticText = "later-claims-win"
  /// A node suspects a member only after a failed probe or after receiving the suspicion from another node (SWIM,
  /// section 3.1). With the φ accrual detector, missing hello messages replace the failed probe.
  package static let suspicionNeedsFailedProbe: StaticText = "suspicion-needs-failed-probe"
  /// A node declares a member dead only after the suspicion timeout expires, unless another node reported the death
  /// (SWIM, section 4.2).
  package static let deathNeedsSuspicion: StaticText = "death-needs-suspicion"
  /// A request is answered only after its key's owner has served it.
  package static let ownerServes: StaticText = "owner-serves"
  /// Nodes send messages only to their direct neighbors in the topology.
  package static let linksAreKept: StaticText = "links-are-kept"
  /// All nodes that have the same version of the registry agree on its content.
  package static let registryAgrees: StaticText = "registry-agrees"
  /// A node's registry version never decreases, except when the node restarts.
  package static let registryMonotonicity: StaticText = "registry-monotonicity"
  /// Nodes that received the same experience updates have the same state: strong eventual consistency (Shapiro et
  /// al., 2011, section 2).
  package static let experienceConverges: StaticText = "experience-converges"
  /// A custom policy returns a valid response to every call within its timeout.
  package static let policyAnswers = HealingInvariant.policyAnswers
}
