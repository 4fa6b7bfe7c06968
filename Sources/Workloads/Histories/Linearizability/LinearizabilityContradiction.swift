import FaultlinePrimitives

/// Finds simple proofs that no linearization exists, without a search (after Gibbons and Korach, "Testing shared
/// memories", 1997, section 4).
///
/// If only one operation writes a value, the object has this value without interruption from the first end of an
/// operation that writes or observes it to the last call of one. No other value can be written or observed within that
/// time.
extension LinearizabilityPreparation {
  /// Operations that cannot all be correct, as indices in the history.
  struct Contradiction {
    var places: [Int] = []
    /// The values that these operations write or observe.
    var values: [Int32] = []
  }

  /// The time during which the object certainly has a value, if `firstEnd` is before `lastCall`.
  private struct Presence {
    var firstEnd: Int64
    var lastCall: Int64
    /// The items that determine `firstEnd` and `lastCall`; -1 for the beginning of the history.
    var first: Int
    var last: Int
    let value: Int32
  }

  /// - Returns: nil if no contradiction is found. This does not mean that a linearization exists.
  func contradiction() -> Contradiction? {
    guard !facts.hasAppends, model != .set else { return nil }
    if let item = unwrittenObservation() {
      return Contradiction(places: [items[item].place], values: [value(of: items[item].effect.observed!, item)])
    }
    let presences = presences()
    // Sorted by the last call. For each position, `earliest` has the two presences with the lowest `firstEnd` from
    // there on. It has two, because one of them may be the presence that is being compared.
    let order = presences.indices.sorted {
      (presences[$0].lastCall, $0) < (presences[$1].lastCall, $1)
    }
    var earliest = [(Int, Int)](repeating: (-1, -1), count: order.count + 1)
    for place in order.indices.reversed() {
      var (first, second) = earliest[place + 1]
      let each = order[place]
      if first < 0 || presences[each].firstEnd < presences[first].firstEnd {
        (first, second) = (each, first)
      } else if second < 0 || presences[each].firstEnd < presences[second].firstEnd {
        second = each
      }
      earliest[place] = (first, second)
    }
    for (number, presence) in presences.enumerated() where presence.firstEnd < presence.lastCall {
      let (first, second) = earliest[
        order.indices.partitioningIndex { presences[order[$0]].lastCall > presence.firstEnd }]
      let other = first == number ? second : first
      guard other >= 0, presences[other].firstEnd < presence.lastCall else { continue }
      let both = [presence, presences[other]]
      return Contradiction(
        places: both.flatMap { [$0.first, $0.last] }.filter { $0 >= 0 }.map { items[$0].place },
        values: both.map(\.value))
    }
    return nil
  }

  /// The first item that observed a state although no operation that writes the state had been called before the item
  /// ended.
  private func unwrittenObservation() -> Int? {
    // Never iterated: the order would not be deterministic.
    var written: [Int32: Int64] = [start: .min]
    for item in items {
      if let state = item.effect.written { written[state] = min(written[state] ?? .max, item.call) }
    }
    return items.indices.first { item in
      guard !items[item].isOpen, let state = items[item].effect.observed else { return false }
      return written[state].map { $0 > items[item].end } ?? true
    }
  }

  /// In the order in which the values first occur. If several operations write a value, each operation that writes or
  /// observes it has a presence of its own.
  private func presences() -> [Presence] {
    var presences: [Presence] = []
    // Never iterated: the order would not be deterministic.
    var known: [Int32: Int] = [:]
    if facts.isUnique(start) {
      known[start] = 0
      presences.append(
        Presence(firstEnd: .min, lastCall: .min, first: -1, last: -1, value: history.initial))
    }
    for item in items.indices {
      let call = items[item].call
      let end = items[item].end
      let observed = items[item].isOpen ? nil : items[item].effect.observed
      for state in [observed, items[item].effect.written] {
        guard let state else { continue }
        let isUnique = facts.isUnique(state)
        if isUnique, let place = known[state] {
          if end < presences[place].firstEnd { (presences[place].firstEnd, presences[place].first) = (end, item) }
          if call > presences[place].lastCall { (presences[place].lastCall, presences[place].last) = (call, item) }
        } else {
          if isUnique { known[state] = presences.count }
          presences.append(
            Presence(
              firstEnd: end, lastCall: call, first: item, last: item, value: value(of: state, item)))
        }
      }
    }
    return presences
  }

  /// The value, as a number in the history, that an item writes or observes as this state.
  private func value(of state: Int32, _ item: Int) -> Int32 {
    let operation = history.operations[items[item].place]
    if case .cas(let expected, _, _) = items[item].effect, expected == state { return operation.expected }
    return operation.function == .delete ? 0 : operation.value
  }
}
