import FaultlineTelemetry

/// The invariants that `ReplicaChecker` checks.
package enum ReplicaInvariant {
  /// Replicas that know the same changes are in the same state ("Conflict-free replicated data types", Shapiro et al.,
  /// 2011, definition 2.3).
  package static let strongConvergence: StaticText = "strong-convergence"
  /// A replica's state is the one that the specifications of its objects define for the changes that it knows.
  package static let stateFollowsChanges: StaticText = "state-follows-changes"
  /// A replica collects a tombstone only if it is causally stable, ignoring a minority of members that may be
  /// evicted.
  package static let collectionIsStable: StaticText = "collection-is-stable"
  /// Collecting tombstones does not change any value, unless an evicted member modified that value concurrently.
  package static let collectionKeepsValues: StaticText = "collection-keeps-values"
  /// A key that a client has removed comes back only if a client writes it.
  package static let nothingResurrects: StaticText = "nothing-resurrects"
  /// A text edit applies at the requested index, and each character stays between its original neighbors.
  package static let textKeepsOrder: StaticText = "text-keeps-order"
  /// A write has a later timestamp than all writes that its replica knew, so that it takes precedence over them.
  package static let laterWriteWins: StaticText = "later-write-wins"
  /// Changes are durable on a replica before it sends them to others or bases a response on them.
  package static let durableBeforeTold: StaticText = "durable-before-told"
  /// A replica numbers its changes consecutively. After a restart it has a new ID and starts from 1 again.
  package static let changesAreNumbered: StaticText = "changes-are-numbered"
  /// A replica knows only changes that were made.
  package static let nothingInvented: StaticText = "nothing-invented"
  /// After a restart, a replica still knows all changes that were on its disk.
  package static let nothingForgotten: StaticText = "nothing-forgotten"
  /// A running replica never loses a change that it has observed.
  package static let knowledgeGrows: StaticText = "knowledge-grows"
}
