/// Precomputed facts about an object's states, used to prune the search.
struct LinearizabilityFacts {
  /// Whether the history contains appends. If so, the search cannot use the other facts in this type for pruning,
  /// because appends create states that are not known in advance.
  var hasAppends = false
  /// Whether any compare-and-set reported a mismatch.
  var hasMismatches = false
  /// For each state, the number of operations that can produce it. The count for the initial state is one higher,
  /// because that state exists without any write.
  private var writers: [Int32: Int] = [:]
  /// For each state, the latest point at which an operation may still need to observe that state. The point is that
  /// operation's completion, given as an index into `LinearizabilitySearch.ends`.
  private var needs: [Int32: Int] = [:]
  /// Maps each state to the last operation that definitely observed it. Operations are identified by their position
  /// in completion order.
  private var definiteNeeds: [Int32: Int] = [:]
  /// Maps each state to the index of the last-invoked operation that must observe that state.
  private var calls: [Int32: Int] = [:]
  /// For each set element, the size of the smallest read result that contains it.
  var ranks: [Int32: Int] = [:]
  /// For each state that was read as a set, the size of the set.
  var sizes: [Int32: Int] = [:]

  mutating func write(_ state: Int32) { writers[state, default: 0] += 1 }

  mutating func observe(_ state: Int32, item: Int) { calls[state] = max(calls[state] ?? -1, item) }

  /// Records that an operation may observe `state` as late as `moment`, which is an index into the operations in
  /// completion order. Returns true if this is later than the moment previously recorded for the state.
  @discardableResult
  mutating func need(_ state: Int32, until moment: Int) -> Bool {
    guard moment > needs[state] ?? -1 else { return false }
    needs[state] = moment
    return true
  }

  mutating func needDefinitely(_ state: Int32, until moment: Int) {
    definiteNeeds[state] = max(definiteNeeds[state] ?? -1, moment)
  }

  /// Whether the search should try linearizing a write of `state` now, even though no in-flight operation needs
  /// that state.
  ///
  /// Returns false if a later operation definitely needs the state, because an early write would be overwritten
  /// before that operation observed it. Also returns false if no operation needs the state anymore, because the
  /// write can then take effect unobserved, just before another write.
  func mayComeEarly(_ state: Int32, at moment: Int) -> Bool {
    if !isUnique(state) || hasMismatches { return true }
    return definiteNeeds[state] ?? -1 < moment && need(of: state) >= moment
  }

  func isUnique(_ state: Int32) -> Bool { !hasAppends && writers[state] == 1 }

  /// Returns the position, in completion order, of the last operation that may observe `state`, or -1 if no
  /// operation observes it.
  func need(of state: Int32) -> Int { hasAppends ? .max : needs[state] ?? -1 }

  /// Returns the last point at which an operation may observe the state that `effect` creates. The point is an
  /// index into the sequence of operation completions.
  func need(of effect: LinearizabilitySearch.Effect) -> Int {
    switch effect {
    case .write(let state), .cas(_, let state, _): hasMismatches ? .max : need(of: state)
    default: .max
    }
  }

  /// Among the operations that must observe `state`, returns the index of the one that was invoked last. Returns -1
  /// if there is no such operation.
  func lastCall(needing state: Int32) -> Int { calls[state] ?? -1 }
}
