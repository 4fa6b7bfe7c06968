import FaultlineHistories

/// Finds a linearization without a search if all operations went through one replicated log. Each response then
/// carries the log index that it reflects, and operations take effect in log order.
///
/// If a response requires a different state, operations with unknown outcomes are inserted to create it. Each step
/// is validated as in the search, so the resulting order is a proof. If no order is found, the history may still be
/// linearizable.
struct LinearizabilityWitness {
  private var search: LinearizabilitySearch
  private var state: Int32
  /// The operations with unknown outcomes that have not been linearized yet.
  private var unused: [Int]
  private var isOrdered: [Bool]
  /// The latest invocation time among the operations linearized so far. An operation that completed before this
  /// time cannot be linearized after them.
  private var latestCall = Int64.min

  /// The maximum number of consecutive operations with unknown outcomes that may be inserted into the
  /// linearization.
  private static let maxBridgeLength = 3

  init(_ search: LinearizabilitySearch) {
    self.search = search
    state = search.start
    unused = search.items.indices.filter { Self.operation($0, search).outcome == .unknown }
    isOrdered = [Bool](repeating: false, count: search.items.count)
  }

  mutating func isFound() -> Bool {
    let known = search.items.indices.filter { Self.operation($0, search).outcome != .unknown }
    guard known.allSatisfy({ Self.operation($0, search).index > 0 }) else { return false }
    // A read reflects everything up to its index, so it follows the write at that index.
    func rank(_ item: Int) -> (UInt64, Int, Int64, Int) {
      (
        Self.operation(item, search).index, search.items[item].effect.keepsState ? 1 : 0, search.items[item].end,
        item
      )
    }
    for item in known.sorted(by: { rank($0) < rank($1) }) {
      if take(item) { continue }
      var missing: [Int] = []
      for length in 1...Self.maxBridgeLength where missing.isEmpty {
        missing = bridge(to: item, from: state, length)
      }
      unused.removeAll { missing.contains($0) }
      guard !missing.isEmpty, missing.allSatisfy({ take($0) }), take(item) else { return false }
    }
    return true
  }

  private static func operation(_ item: Int, _ search: LinearizabilitySearch) -> History.Entry {
    search.history.operations[search.items[item].position]
  }

  private mutating func take(_ item: Int) -> Bool {
    let before = Int(search.items[item].before)
    let effect = search.items[item].effect
    guard search.items[item].end >= latestCall, before < 0 || isOrdered[before],
      let next = search.apply(effect, to: state)
    else { return false }
    state = next
    latestCall = max(latestCall, search.items[item].call)
    isOrdered[item] = true
    return true
  }

  /// Searches for a sequence of `length` operations with unknown outcomes that would explain the result of the
  /// operation at index `item`, if they were linearized before it. Returns an empty array if there is no such
  /// sequence.
  private mutating func bridge(to item: Int, from state: Int32, _ length: Int, used: [Int] = []) -> [Int] {
    guard length > 0 else { return search.apply(search.items[item].effect, to: state) == nil ? [] : used }
    for unknown in unused
    where search.items[unknown].call <= search.items[item].end && !used.contains(unknown) {
      guard let next = search.apply(search.items[unknown].effect, to: state), next != state else { continue }
      let found = bridge(to: item, from: next, length - 1, used: used + [unknown])
      if !found.isEmpty { return found }
    }
    return []
  }
}
