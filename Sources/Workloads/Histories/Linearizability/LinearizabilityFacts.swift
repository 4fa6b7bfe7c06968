/// Precomputed facts about an object's states, used to prune the search.
struct LinearizabilityFacts {
  /// Whether there are appends. The states that they create are not known in advance, so none of the facts below hold.
  var hasAppends = false
  /// Whether any compare-and-set reported a mismatch.
  var hasMismatches = false
  /// For each state, the number of operations that can create it. The initial state counts as one.
  private var writers: [Int32: Int] = [:]
  /// The last moment at which an operation that may need each state completes. Moments are indices into
  /// `LinearizabilitySearch.ends`.
  private var needs: [Int32: Int] = [:]
  /// Like `needs`, but only for operations that definitely took effect.
  private var definiteNeeds: [Int32: Int] = [:]
  /// The last item, in invocation order, that needs each state.
  private var calls: [Int32: Int] = [:]
  /// The size of the smallest read set that contains each element.
  var ranks: [Int32: Int] = [:]
  /// For each state that was read as a set, the size of the set.
  var sizes: [Int32: Int] = [:]

  mutating func write(_ state: Int32) { writers[state, default: 0] += 1 }

  mutating func observe(_ state: Int32, item: Int) { calls[state] = max(calls[state] ?? -1, item) }

  /// Records that a state may be needed until `moment`. Returns whether that extends the recorded moment.
  @discardableResult
  mutating func need(_ state: Int32, until moment: Int) -> Bool {
    guard moment > needs[state] ?? -1 else { return false }
    needs[state] = moment
    return true
  }

  mutating func needDefinitely(_ state: Int32, until moment: Int) {
    definiteNeeds[state] = max(definiteNeeds[state] ?? -1, moment)
  }

  /// Whether to try a write of the state early, although no in-flight operation needs it. False if a later
  /// operation definitely needs the state, because it would be overwritten before being observed. Also false if the
  /// state is no longer needed, because the write can then take effect unobserved just before another write.
  func mayComeEarly(_ state: Int32, at moment: Int) -> Bool {
    if !isUnique(state) || hasMismatches { return true }
    return definiteNeeds[state] ?? -1 < moment && need(of: state) >= moment
  }

  func isUnique(_ state: Int32) -> Bool { !hasAppends && writers[state] == 1 }

  /// The last moment at which the state may be needed; -1 if it never is.
  func need(of state: Int32) -> Int { hasAppends ? .max : needs[state] ?? -1 }

  /// The last moment at which the state that the effect creates may be needed.
  func need(of effect: LinearizabilitySearch.Effect) -> Int {
    switch effect {
    case .write(let state), .cas(_, let state, _): hasMismatches ? .max : need(of: state)
    default: .max
    }
  }

  /// The last item that needs the state; -1 if there is none.
  func lastCall(needing state: Int32) -> Int { calls[state] ?? -1 }
}
