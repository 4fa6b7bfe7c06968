import FaultlineNode

/// Converts the operations on one object to the items that the search works on.
struct LinearizabilityPreparation {
  typealias Item = LinearizabilitySearch.Item
  typealias Effect = LinearizabilitySearch.Effect

  let history: History
  let model: Linearizability.Model
  private var states = LinearizabilityStates()
  private(set) var facts = LinearizabilityFacts()
  private(set) var items: [Item] = []
  let start: Int32

  init(_ history: History, _ places: [Int], _ model: Linearizability.Model) {
    self.history = history
    self.model = model
    start =
      model == .set && history.initial == 0 ? states.emptySet() : states.state(of: history.initial, history)
    facts.hasAppends = places.contains { history.operations[$0].function == .append }
    states.appendsElements = facts.hasAppends && history.appendsElements(places)
    items.reserveCapacity(places.count)
    for place in places {
      let operation = history.operations[place]
      items.append(
        Item(
          place: place, process: operation.process, effect: effect(of: operation), call: operation.call,
          end: operation.end))
    }
    // The order must not depend on which of two lines with the same time comes first in the file.
    items.sort { left, right in
      let a = history.operations[left.place]
      let b = history.operations[right.place]
      if left.call != right.call { return left.call < right.call }
      if left.process != right.process {
        return history.processes[Int(left.process)] < history.processes[Int(right.process)]
      }
      return a.number < b.number
    }
    facts.hasMismatches = items.contains {
      if case .cas(_, _, matched: .some(false)) = $0.effect { true } else { false }
    }
    countWriters()
    bindUnknowns()
    findPredecessors()
  }

  func search(budget: Int) -> LinearizabilitySearch {
    var search = LinearizabilitySearch(history, items, states: states, start: start, budget: budget)
    search.facts = facts
    search.ends = endsInOrder()
    search.unknowns = items.indices.filter { items[$0].isOpen }.map { Int32($0) }
    var last: [Effect: Int32] = [:]
    search.twins = search.unknowns.map { last.updateValue($0, forKey: items[Int($0)].effect) ?? -1 }
    layOut(&search)
    findNeeds(&search)
    if facts.hasAppends {
      search.observers = items.indices.filter { !items[$0].isOpen && items[$0].effect.observed != nil }
      search.resets = items.indices.filter { items[$0].effect.written != nil }
    }
    return search
  }

  private mutating func effect(of operation: History.Entry) -> Effect {
    switch operation.function {
    case .read:
      return .read(
        model == .set && operation.value == 0 ? states.emptySet() : states.state(of: operation.value, history))
    case .write: return .write(states.state(of: operation.value, history))
    case .delete: return .write(LinearizabilityStates.absent)
    case .append: return .append(operation.value)
    case .add: return .add(operation.value)
    case .cas:
      let matched: Bool? =
        switch operation.outcome {
        case .ok: true
        case .mismatch: false
        default: nil
        }
      return .cas(
        expected: states.state(of: operation.expected, history), new: states.state(of: operation.value, history),
        matched: matched)
    }
  }

  // MARK: Unknown outcomes

  private mutating func countWriters() {
    facts.write(start)
    for item in items { if let state = item.effect.written { facts.write(state) } }
  }

  /// If only one operation can have written a value, and the value was observed, then the write took effect before the
  /// observing operation ended. Its outcome is no longer unknown.
  private mutating func bindUnknowns() {
    if model == .set { return bindElements() }
    guard !facts.hasAppends, items.contains(where: \.isOpen) else { return }
    var observed: [Int32: Int64] = [:]
    for item in items where !item.isOpen {
      if let state = item.effect.observed { observed[state] = min(observed[state] ?? .max, item.end) }
    }
    for place in items.indices where items[place].isOpen {
      switch items[place].effect {
      case .write(let state) where facts.isUnique(state):
        if let end = observed[state], end >= items[place].call { items[place].end = end }
      case .cas(let expected, let new, matched: nil) where facts.isUnique(new):
        guard let end = observed[new], end >= items[place].call else { continue }
        items[place].end = end
        items[place].effect = .cas(expected: expected, new: new, matched: true)
      default: continue
      }
    }
  }

  /// Each element is added at most once and never removed. An element that was read was added before that read ended.
  /// Additions of unknown outcome are left out if no read returned their element.
  private mutating func bindElements() {
    var seen: [Value: Int64] = [:]
    for item in items where !item.isOpen {
      guard case .read(let state) = item.effect,
        case .set(let elements) = history.data[Int(history.operations[item.place].value)]
      else { continue }
      facts.sizes[state] = elements.count
      for element in elements { seen[element] = min(seen[element] ?? .max, item.end) }
    }
    var smallest: [Value: Int] = [:]
    for item in items where !item.isOpen {
      guard case .read = item.effect,
        case .set(let elements) = history.data[Int(history.operations[item.place].value)]
      else { continue }
      for element in elements { smallest[element] = min(smallest[element] ?? .max, elements.count) }
    }
    items = items.compactMap { item in
      guard case .add(let datum) = item.effect else { return item }
      let element = history.data[Int(datum)]
      facts.ranks[datum] = smallest[element]
      guard item.isOpen else { return item }
      guard let end = seen[element], end >= item.call else { return nil }
      var bound = item
      bound.end = end
      return bound
    }
  }

  // MARK: Order

  /// At equal times, an operation precedes another one only if the same process executed them in this order.
  private mutating func findPredecessors() {
    var last: [Int32: Int] = [:]
    for place in items.indices {
      let process = items[place].process
      // The times in the history are used here. An end that was derived in `bindUnknowns` is not the time at which the
      // process continued.
      let operation = history.operations[items[place].place]
      if let before = last[process], history.operations[items[before].place].end == operation.call,
        history.operations[items[before].place].precedes(operation)
      {
        items[place].before = Int32(before)
        items[before].isAwaited = true
      }
      last[process] = place
    }
  }

  private func endsInOrder() -> [Int32] {
    var ends = items.indices.filter { !items[$0].isOpen }.map { Int32($0) }
    ends.sort { left, right in
      let a = items[Int(left)]
      let b = items[Int(right)]
      if a.end != b.end { return a.end < b.end }
      // Operations that ended at the same time can be tried in any order. The order of the log, if it is known,
      // succeeds immediately.
      let first = history.operations[a.place].index
      let second = history.operations[b.place].index
      return first != second ? first < second : left < right
    }
    return ends
  }

  /// Gives each operation a slot for the time that it is in flight. Slots are reused.
  private func layOut(_ search: inout LinearizabilitySearch) {
    var free: [Int32] = []
    var slots: Int32 = 0
    var next = 0
    for end in search.ends {
      // At equal times, calls come first: an operation that is not certainly earlier is concurrent.
      while next < items.count, items[next].call <= items[Int(end)].end {
        if !items[next].isOpen {
          search.items[next].slot = free.popLast() ?? slots
          if search.items[next].slot == slots { slots += 1 }
        }
        next += 1
      }
      search.begun.append(next)
      free.append(search.items[Int(end)].slot)
    }
    search.slots = Array(repeating: -1, count: Int(slots))
  }

  private func findNeeds(_ search: inout LinearizabilitySearch) {
    for (moment, item) in search.ends.enumerated() {
      guard let state = items[Int(item)].effect.observed else { continue }
      search.facts.need(state, until: moment)
      search.facts.needForSure(state, until: moment)
    }
    for place in items.indices where !items[place].isOpen {
      if let state = items[place].effect.observed { search.facts.observe(state, item: place) }
    }
    // A state that a compare-and-set of unknown outcome would write may be needed. Then the state that it expects may
    // be needed too.
    var changed = true
    while changed {
      changed = false
      for item in items where item.isOpen {
        guard case .cas(let expected, let new, matched: nil) = item.effect else { continue }
        if search.facts.need(expected, until: search.facts.need(of: new)) { changed = true }
      }
    }
  }
}
