import FaultlinePrimitives

/// A member's view of the other members. Stores only deviations from the initial state (alive in incarnation 0).
package struct Roster: Hashable, Sendable {
  /// The deviations, in ascending order of nodes. A record can be replaced but is never removed, because no claim that
  /// overrides another one is equal to the initial state.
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

  /// Stores the claim if it overrides the current record. Returns the previous status if it was stored, otherwise
  /// nil.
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

  /// The index of the first record about this node or a later one.
  private func index(of node: NodeID) -> Int {
    records.indices.partitioningIndex { records[$0].node >= node }
  }

  // MARK: Selection

  /// The member at index `rank`, from 0, among those that are neither dead nor in `excluded`.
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

  /// The dead member at index `rank`, from 0; nil if there are not enough.
  package func deadMember(ranked rank: Int) -> NodeID? {
    records.lazy.filter { $0.status == .dead }.dropFirst(rank).first?.node
  }
}
