import FaultlinePrimitives

/// Updates that are still to be spread, piggybacked on any message that is sent (section 4.1).
package struct Dissemination: Hashable, Sendable {
  package struct Item: Hashable, Sendable {
    package let update: Membership.Update
    /// The number of messages that have carried the update.
    package fileprivate(set) var sends: UInt16
  }

  /// Sorted by `sends`, the highest first. Updates with equal `sends` form a class and are in the order in which they
  /// entered it. The next update to send is the first one of the last class. Counting it in place moves it to the end
  /// of the class before, so nothing has to be sorted.
  package private(set) var items: ContiguousArray<Item> = []

  package init() {}

  package var isEmpty: Bool { items.isEmpty }

  /// Adds an update. It replaces a pending update about the same member.
  ///
  /// - Parameter first: whether to send it before all other updates that were never sent.
  package mutating func add(_ update: Membership.Update, first: Bool) {
    if let place = items.firstIndex(where: { $0.update.node == update.node }) { items.remove(at: place) }
    let place = first ? start(ofClass: 0, before: items.count) : items.count
    items.insert(Item(update: update, sends: 0), at: place)
  }

  /// Appends up to `room` updates, those with the fewest sends first, and counts them as sent. Removes updates that
  /// have been sent `limit` times.
  ///
  /// - Parameter updates: the updates of one message. A further one about the same member is counted and takes up room,
  ///   but is not appended.
  package mutating func take(_ room: Int, limit: UInt16, into updates: inout [Membership.Update]) {
    var room = room
    var end = items.count
    while room > 0, end > 0 {
      let start = start(ofClass: items[end - 1].sends, before: end)
      let stop = min(end, start + room)
      for place in start..<stop {
        let update = items[place].update
        if !updates.contains(where: { $0.node == update.node }) { updates.append(update) }
        items[place].sends += 1
      }
      room -= stop - start
      end = start
    }
    let rest = items.firstIndex { $0.sends < limit } ?? items.count
    // Frees the memory, since thousands of members can be idle at the same time.
    if rest == items.count { items = [] } else if rest > 0 { items.removeSubrange(..<rest) }
  }

  /// The first index below `end` with an update that was sent at most `sends` times; `end` if there is none.
  private func start(ofClass sends: UInt16, before end: Int) -> Int {
    (0..<end).partitioningIndex { items[$0].sends <= sends }
  }
}
