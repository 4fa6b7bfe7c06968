import FaultlinePrimitives

/// Finds simple proofs that no linearization exists, without a search (based on Gibbons and Korach, "Testing shared
/// memories", 1997, section 4).
///
/// Consider a value that is written only once, and all operations that write or observe it. The object must hold
/// that value from the earliest completion of these operations to their latest invocation. No other value can be
/// written or observed in that interval.
extension LinearizabilityPreparation {
  /// Operations that cannot all be correct, as indices in the history.
  struct Contradiction {
    var positions: [Int] = []
    /// The values that the conflicting operations write or observe.
    var values: [Int32] = []
  }

  /// The interval from `firstEnd` to `lastCall`, during which the object under test must hold `value` in any
  /// linearization. The interval is empty unless `firstEnd` is before `lastCall`.
  private struct Presence {
    var firstEnd: Int64
    var lastCall: Int64
    /// The index of the operation that determines `firstEnd`, or -1 for the start of the history. `last` is the
    /// corresponding index for `lastCall`.
    var first: Int
    var last: Int
    let value: Int32
  }

  /// Returns a contradiction, or nil if none is found. A nil result does not imply that a linearization exists.
  func contradiction() -> Contradiction? {
    guard !facts.hasAppends, model != .set else { return nil }
    if let item = unwrittenObservation() {
      return Contradiction(
        positions: [items[item].position], values: [value(of: items[item].effect.observed!, item)])
    }
    let presences = presences()
    // Sort by last invocation. For each suffix, `earliest` holds the two presences with the lowest `firstEnd`. Two
    // are needed because one may be the presence being compared.
    let order = presences.indices.sorted {
      (presences[$0].lastCall, $0) < (presences[$1].lastCall, $1)
    }
    var earliest = [(Int, Int)](repeating: (-1, -1), count: order.count + 1)
    for position in order.indices.reversed() {
      var (first, second) = earliest[position + 1]
      let each = order[position]
      if first < 0 || presences[each].firstEnd < presences[first].firstEnd {
        second = first
        first = each
      } else if second < 0 || presences[each].firstEnd < presences[second].firstEnd {
        second = each
      }
      earliest[position] = (first, second)
    }
    for (number, presence) in presences.enumerated() where presence.firstEnd < presence.lastCall {
      let (first, second) = earliest[
        order.indices.partitioningIndex { presences[order[$0]].lastCall > presence.firstEnd }]
      let other = first == number ? second : first
      guard other >= 0, presences[other].firstEnd < presence.lastCall else { continue }
      let both = [presence, presences[other]]
      return Contradiction(
        positions: both.flatMap { [$0.first, $0.last] }.filter { $0 >= 0 }.map { items[$0].position },
        values: both.map(\.value))
    }
    return nil
  }

  /// Returns the index in `items` of the first operation that observed a state but completed before any write of
  /// that state was invoked.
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

  /// Returns the interval during which the object must hold each value, in order of first occurrence. If a value
  /// has several writers, each operation that writes or observes it gets a separate interval.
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
        if isUnique, let position = known[state] {
          if end < presences[position].firstEnd {
            presences[position].firstEnd = end
            presences[position].first = item
          }
          if call > presences[position].lastCall {
            presences[position].lastCall = call
            presences[position].last = item
          }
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

  /// Returns the index in `History.data` of a state that the operation at index `item` writes or observes.
  private func value(of state: Int32, _ item: Int) -> Int32 {
    let operation = history.operations[items[item].position]
    if case .cas(let expected, _, _) = items[item].effect, expected == state { return operation.expected }
    return operation.function == .delete ? 0 : operation.value
  }
}
