/// What is known about an object's states before the search.
struct LinearizabilityFacts {
  /// Whether there are appends. The states that they create are not known in advance, so none of the facts below hold.
  var hasAppends = false
  /// Whether some compare-and-set must find another value than it expects.
  var hasMismatches = false
  /// For each state, the number of operations that can create it. The initial state counts as one.
  private var writers: [Int32: Int] = [:]
  /// For each state, the last moment at which an operation ends that needs it, or may need it. Moments are indices in
  /// `ends` of the search.
  private var needs: [Int32: Int] = [:]
  /// The same, but only for operations that certainly took effect.
  private var sureNeeds: [Int32: Int] = [:]
  /// For each state, the last item in order of calls that needs it.
  private var calls: [Int32: Int] = [:]
  /// For each element, the size of the smallest set that was read with it.
  var ranks: [Int32: Int] = [:]
  /// For each state that was read as a set, the size of the set.
  var sizes: [Int32: Int] = [:]

  mutating func write(_ state: Int32) { writers[state, default: 0] += 1 }

  mutating func observe(_ state: Int32, item: Int) { calls[state] = max(calls[state] ?? -1, item) }

  /// Returns whether `moment` is later than the known one.
  @discardableResult
  mutating func need(_ state: Int32, until moment: Int) -> Bool {
    guard moment > needs[state] ?? -1 else { return false }
    needs[state] = moment
    return true
  }

  mutating func needForSure(_ state: Int32, until moment: Int) {
    sureNeeds[state] = max(sureNeeds[state] ?? -1, moment)
  }

  /// Whether to try a write of the state early, although no operation in flight needs the state. Not if an operation
  /// that ends later certainly needs it, because the value would be overwritten before that operation observes it. Also
  /// not if no operation needs it any more, because the write can then take effect unobserved just before another one.
  func mayComeEarly(_ state: Int32, at moment: Int) -> Bool {
    if !isUnique(state) || hasMismatches { return true }
    return sureNeeds[state] ?? -1 < moment && need(of: state) >= moment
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
