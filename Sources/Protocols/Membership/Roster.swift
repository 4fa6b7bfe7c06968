import FaultlinePrimitives

/// Everything that a member knows about the others. Only deviations from the initial state, alive in incarnation 0,
/// take memory.
package struct Roster: Hashable, Sendable {
  /// The deviations, in ascending order of nodes. A record can be replaced but is never removed, because no claim that
  /// overrides another one is equal to the initial state.
  package private(set) var records: ContiguousArray<Membership.Update> = []
  package private(set) var suspects = 0
  package private(set) var dead = 0

  package init() {}

  package func claim(about node: NodeID) -> Membership.Update {
    let place = place(of: node)
    guard place < records.count, records[place].node == node else {
      return Membership.Update(node, .alive, incarnation: 0)
    }
    return records[place]
  }

  /// Stores the claim if it overrides what is known. Returns the former status in that case, and nil otherwise.
  package mutating func take(_ update: Membership.Update) -> Membership.Status? {
    let place = place(of: update.node)
    let isKnown = place < records.count && records[place].node == update.node
    let former = isKnown ? records[place] : Membership.Update(update.node, .alive, incarnation: 0)
    guard update.overrides(former) else { return nil }
    if isKnown { records[place] = update } else { records.insert(update, at: place) }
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
  private func place(of node: NodeID) -> Int {
    records.indices.partitioningIndex { records[$0].node >= node }
  }

  // MARK: Selection

  /// The member at index `rank`, from 0, among those that are neither dead nor in `excluded`.
  ///
  /// - Parameter excluded: in ascending order, without dead members.
  package func member(ranked rank: Int, without excluded: ContiguousArray<NodeID>) -> NodeID {
    // Each member that is left out, up to the candidate, moves the candidate up by one.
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
