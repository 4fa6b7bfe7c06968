import FaultlinePrimitives

/// A member's view of the other members. Stores only deviations from the initial state (alive in incarnation 0).
package struct Roster: Hashable, Sendable {
  /// The records of members that are no longer in their initial state, sorted by node ID. Records are replaced but
  /// never removed, because a member cannot return to its initial state.
  package private(set) var records: ContiguousArray<Membership.Update> = []
  package private(set) var suspects = 0
  package private(set) var dead = 0

  package init() {}

  package func claim(about node: NodeID) -> Membership.Update {
    let index = index(of: node)
    guard index < records.count, records[index].node == node else {
      return Membership.Update(node, .alive, incarnation: 0)
    }
    return records[index]
  }

  /// Stores `update` if it overrides the member's current record. Returns the member's previous status, or nil if
  /// the update was ignored.
  package mutating func take(_ update: Membership.Update) -> Membership.Status? {
    let index = index(of: update.node)
    let isKnown = index < records.count && records[index].node == update.node
    let former = isKnown ? records[index] : Membership.Update(update.node, .alive, incarnation: 0)
    guard update.overrides(former) else { return nil }
    if isKnown { records[index] = update } else { records.insert(update, at: index) }
    count(former.status, -1)
    count(update.status, 1)
    return former.status
  }

  private mutating func count(_ status: Membership.Status, _ step: Int) {
    switch status {
    case .alive: break
    case .suspect: suspects += step
    case .dead: dead += step
    }
  }

  /// Returns the index of the record for `node`, or its insertion index if there is no record.
  private func index(of node: NodeID) -> Int {
    records.indices.partitioningIndex { records[$0].node >= node }
  }

  // MARK: Selection

  /// Returns the member at the zero-based index `rank`, skipping dead members and the members in `excluded`.
  ///
  /// - Parameter excluded: the members to skip. Must be sorted and must not contain dead members.
  package func member(ranked rank: Int, without excluded: ContiguousArray<NodeID>) -> NodeID {
    // Each skipped member at or below the candidate increments the candidate.
    var candidate = UInt32(rank)
    var next = 0
    func passExcluded(below bound: UInt32) {
      while next < excluded.count, excluded[next].rawValue < bound, excluded[next].rawValue <= candidate {
        candidate += 1
        next += 1
      }
    }
    if dead > 0 {
      for record in records where record.status == .dead {
        passExcluded(below: record.node.rawValue)
        guard record.node.rawValue <= candidate else { break }
        candidate += 1
      }
    }
    passExcluded(below: .max)
    return NodeID(candidate)
  }

  /// Returns the dead member at the zero-based index `rank`, or nil if `rank` is out of range.
  package func deadMember(ranked rank: Int) -> NodeID? {
    records.lazy.filter { $0.status == .dead }.dropFirst(rank).first?.node
  }
}
