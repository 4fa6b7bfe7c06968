import FaultlinePrimitives

/// Detects dead-end states in histories with appends. An append only extends the current value, so a state can lead
/// to a later response only if it is a prefix of that response or a write comes in between.
extension LinearizabilitySearch {
  /// How many upcoming operations the search examines to detect a dead end early. The responses of the nearest
  /// operations prune the most states. This limit affects only the speed of the search, not its result.
  private static let lookahead = 4

  /// Returns whether entering `state` would make a later response impossible. A response is impossible if its value
  /// can be built neither by appending to `state` nor by appending to the value of a remaining write.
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

  /// Returns `state` if a remaining operation could observe it, which requires it to be a prefix of that
  /// operation's response. Otherwise, returns `unobserved`, so that the search treats all unobservable states as
  /// one.
  mutating func relevant(_ state: Int32, _ configuration: Configuration) -> Int32 {
    // A mismatched compare-and-set can distinguish unobserved states.
    guard facts.hasAppends, !facts.hasMismatches, state != configuration.state,
      state != LinearizabilityStates.unobserved
    else { return state }
    let next = firstObserver(from: begun[moment])
    if let known = awaited[state], known >= next { return state }
    for slot in slots.indices where slots[slot] >= 0 && !configuration.done.contains(slot) {
      if let response = items[Int(slots[slot])].effect.observed, states.isPrefix(state, of: response, history) {
        return state
      }
    }
    for unknown in unknowns {
      if case .cas(let expected, _, _) = items[Int(unknown)].effect, states.isPrefix(state, of: expected, history) {
        return state
      }
    }
    for position in next..<observers.count {
      if let response = items[observers[position]].effect.observed, states.isPrefix(state, of: response, history) {
        awaited[state] = position
        return state
      }
    }
    return LinearizabilityStates.unobserved
  }

  /// Returns the index of the first entry in `observers` that was not invoked before `item`.
  private func firstObserver(from item: Int) -> Int {
    observers.indices.partitioningIndex { observers[$0] >= item }
  }

  private mutating func canObserve(
    _ observer: Int, _ state: Int32, _ configuration: Configuration, after item: Int
  ) -> Bool {
    guard let response = items[observer].effect.observed else { return true }
    if state != LinearizabilityStates.unobserved, states.isPrefix(state, of: response, history) { return true }
    // The last sources are the most likely ones not to have taken effect yet.
    return sources(of: response).reversed().contains { source in
      if source == item { return false }
      if source >= begun[moment] { return true }
      if items[source].isOpen { return !configuration.used.contains(Int32(source)) }
      let slot = Int(items[source].slot)
      return slots[slot] == Int32(source) && !configuration.done.contains(slot)
    }
  }

  private mutating func sources(of response: Int32) -> [Int] {
    if let known = sources[response] { return known }
    var found: [Int] = []
    for item in resets {
      if let state = items[item].effect.written, states.isPrefix(state, of: response, history) {
        found.append(item)
      }
    }
    sources[response] = found
    return found
  }
}
