import FaultlinePrimitives

/// Detects states from which the search cannot succeed if there are appends. Appends only extend the present value, so
/// each answer begins with every state since the last write.
extension LinearizabilitySearch {
  /// The number of later answers that are checked in addition to those of operations in flight. The next ones exclude
  /// the most states. Leaving out the others costs time, but no correctness.
  private static let lookahead = 4

  /// Whether there is a later answer that can be reached neither from this state nor from a later write.
  mutating func isDeadEnd(_ state: Int32, _ configuration: Configuration, after item: Int) -> Bool {
    guard !observers.isEmpty, state != configuration.state else { return false }
    for slot in slots.indices where slots[slot] >= 0 && !configuration.done.contains(slot) {
      let observer = Int(slots[slot])
      if observer != item, !canObserve(observer, state, configuration, after: item) { return true }
    }
    var next = firstObserver(from: begun[moment])
    let end = min(observers.count, next + Self.lookahead)
    while next < end {
      if !canObserve(observers[next], state, configuration, after: item) { return true }
      next += 1
    }
    return false
  }

  /// Returns the state, or `lost` if no later answer begins with it.
  mutating func relevant(_ state: Int32, _ configuration: Configuration) -> Int32 {
    // A compare-and-set that found another value can distinguish such states.
    guard facts.hasAppends, !facts.hasMismatches, state != configuration.state, state != LinearizabilityStates.lost
    else { return state }
    let next = firstObserver(from: begun[moment])
    if let known = awaited[state], known >= next { return state }
    for slot in slots.indices where slots[slot] >= 0 && !configuration.done.contains(slot) {
      if let answer = items[Int(slots[slot])].effect.observed, states.isPrefix(state, of: answer, history) {
        return state
      }
    }
    for unknown in unknowns {
      if case .cas(let expected, _, _) = items[Int(unknown)].effect, states.isPrefix(state, of: expected, history) {
        return state
      }
    }
    for place in next..<observers.count {
      if let answer = items[observers[place]].effect.observed, states.isPrefix(state, of: answer, history) {
        awaited[state] = place
        return state
      }
    }
    return LinearizabilityStates.lost
  }

  /// The index in `observers` of the first one that is not before `item` in order of calls.
  private func firstObserver(from item: Int) -> Int {
    observers.indices.partitioningIndex { observers[$0] >= item }
  }

  private mutating func canObserve(
    _ observer: Int, _ state: Int32, _ configuration: Configuration, after item: Int
  ) -> Bool {
    guard let answer = items[observer].effect.observed else { return true }
    if state != LinearizabilityStates.lost, states.isPrefix(state, of: answer, history) { return true }
    // The last sources are the most likely ones not to have taken effect yet.
    return sources(of: answer).reversed().contains { source in
      if source == item { return false }
      if source >= begun[moment] { return true }
      if items[source].isOpen { return !configuration.used.contains(Int32(source)) }
      let slot = Int(items[source].slot)
      return slots[slot] == Int32(source) && !configuration.done.contains(slot)
    }
  }

  private mutating func sources(of answer: Int32) -> [Int] {
    if let known = sources[answer] { return known }
    var found: [Int] = []
    for item in resets {
      if let state = items[item].effect.written, states.isPrefix(state, of: answer, history) { found.append(item) }
    }
    sources[answer] = found
    return found
  }
}
