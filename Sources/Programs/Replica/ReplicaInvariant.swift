import FaultlineTelemetry

/// The invariants that `ReplicaChecker` checks.
package enum ReplicaInvariant {
  /// Replicas that observed the same changes are in the same state ("Conflict-free replicated data types", Shapiro
  /// et al., 2011, definition 2.3).
  package static let strongConvergence: StaticText = "strong-convergence"
  /// A replica's state matches the CRDT specifications, given the changes that the replica observed.
  package static let stateFollowsChanges: StaticText = "state-follows-changes"
  /// A replica garbage-collects a tombstone only after it is causally stable, meaning that all members have seen
  /// it. A minority of the members may be evicted, and these members do not need to have seen it.
  package static let collectionIsStable: StaticText = "collection-is-stable"
  /// Collecting tombstones does not change any value, unless an evicted member modified that value concurrently.
  package static let collectionKeepsValues: StaticText = "collection-keeps-values"
  /// A deleted key reappears only if a client writes it again.
  package static let nothingResurrects: StaticText = "nothing-resurrects"
  /// A text edit applies at the requested index, and each character stays between its original neighbors.
  package static let textKeepsOrder: StaticText = "text-keeps-order"
  /// A write's timestamp is later than that of every write its replica has already observed, so the new write
  /// supersedes them.
  package static let laterWriteWins: StaticText = "later-write-wins"
  /// Changes are durable on a replica before it sends them to others or bases a response on them.
  package static let durableBeforeTold: StaticText = "durable-before-told"
  /// A replica numbers its changes consecutively. After a restart it has a new ID and starts from 1 again.
  package static let changesAreNumbered: StaticText = "changes-are-numbered"
  /// A replica's version vector contains only changes that some replica actually made.
  package static let nothingInvented: StaticText = "nothing-invented"
  /// A restarted replica recovers all changes that were durable on its disk.
  package static let nothingForgotten: StaticText = "nothing-forgotten"
  /// A running replica never loses a change that it has observed.
  package static let knowledgeGrows: StaticText = "knowledge-grows"
}
