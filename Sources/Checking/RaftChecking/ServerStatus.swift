import FaultlineRaft

/// A server's role, term and log indices. All zero for a process that runs no server.
@usableFromInline
package struct ServerStatus: Sendable {
  @usableFromInline package var role = Role.follower
  @usableFromInline package var term: Term = 0
  @usableFromInline package var commit: LogIndex = 0
  @usableFromInline package var applied: LogIndex = 0
  @usableFromInline package var lastIndex: LogIndex = 0
  /// Whether the server has lost data that it had acknowledged, and has not recovered it yet.
  @usableFromInline package var isImpaired = false
  /// With healing: the mask of the tag `voter`, `learner` or `spare`.
  @usableFromInline package var membershipTag: UInt8 = 0
  @usableFromInline package var isSpare = false

  package init() {}

  package init(_ raft: Raft, applied: LogIndex) {
    role = raft.role
    term = raft.term
    commit = raft.commit
    self.applied = applied
    lastIndex = raft.log.lastIndex
    isImpaired = raft.state.lost != .nothing
  }
}

extension ServerStatus: Equatable {
  // Written out because it is called after every step from another module. The derived operator would be called through
  // a witness table.
  @inlinable
  package static func == (left: ServerStatus, right: ServerStatus) -> Bool {
    left.role.rawValue == right.role.rawValue && left.term == right.term && left.commit == right.commit
      && left.applied == right.applied && left.lastIndex == right.lastIndex && left.isImpaired == right.isImpaired
  }
}
