import FaultlinePrimitives

/// The queue of updates to gossip, which are piggybacked on outgoing messages (SWIM section 4.1).
package struct Dissemination: Hashable, Sendable {
  package struct Item: Hashable, Sendable {
    package let update: Membership.Update
    /// The number of messages that have carried the update.
    package fileprivate(set) var sends: UInt16
  }

  /// The pending updates, sorted by descending send count (`sends`). Updates with the same count form a group, in
  /// FIFO order. The next update to send is the first one in the last group. Incrementing its count in place keeps
  /// the array sorted, because it borders the groups with higher counts.
  package private(set) var items: ContiguousArray<Item> = []

  package init() {}

  package var isEmpty: Bool { items.isEmpty }

  /// Adds an update, replacing any pending update about the same member.
  ///
  /// - Parameter first: whether to send the update before all other unsent updates.
  package mutating func add(_ update: Membership.Update, first: Bool) {
    if let index = items.firstIndex(where: { $0.update.node == update.node }) { items.remove(at: index) }
    let index = first ? start(ofClass: 0, before: items.count) : items.count
    items.insert(Item(update: update, sends: 0), at: index)
  }

  /// Appends up to `capacity` pending updates to `updates`, least-sent first, and increments their send counts.
  /// Removes updates that have been sent `limit` times.
  ///
  /// - Parameter updates: the updates of one message. A second update about the same member counts as sent and uses
  ///   capacity, but is not appended.
  package mutating func take(_ capacity: Int, limit: UInt16, into updates: inout [Membership.Update]) {
    var capacity = capacity
    var end = items.count
    while capacity > 0, end > 0 {
      let start = start(ofClass: items[end - 1].sends, before: end)
      let stop = min(end, start + capacity)
      for index in start..<stop {
        let update = items[index].update
        if !updates.contains(where: { $0.node == update.node }) { updates.append(update) }
        items[index].sends += 1
      }
      capacity -= stop - start
      end = start
    }
    let rest = items.firstIndex { $0.sends < limit } ?? items.count
    // Frees the memory, since thousands of members can be idle at the same time.
    if rest == items.count { items = [] } else if rest > 0 { items.removeSubrange(..<rest) }
  }

  /// Returns the index of the first update before `end` that has been sent at most `sends` times, or `end` if there
  /// is none.
  private func start(ofClass sends: UInt16, before end: Int) -> Int {
    (0..<end).partitioningIndex { items[$0].sends <= sends }
  }
}
