import FaultlineHistories
import FaultlineNode

/// Preprocesses the operations on one object into the input for `LinearizabilitySearch`.
struct LinearizabilityPreparation {
  typealias Item = LinearizabilitySearch.Item
  typealias Effect = LinearizabilitySearch.Effect

  let history: History
  let model: StoreModel
  private var states = LinearizabilityStates()
  private(set) var facts = LinearizabilityFacts()
  private(set) var items: [Item] = []
  let start: Int32

  init(_ history: History, _ positions: [Int], _ model: StoreModel) {
    self.history = history
    self.model = model
    start =
      model == .set && history.initial == 0 ? states.emptySet() : states.state(of: history.initial, history)
    facts.hasAppends = positions.contains { history.operations[$0].function == .append }
    states.appendsElements = facts.hasAppends && history.appendsElements(positions)
    items.reserveCapacity(positions.count)
    for position in positions {
      let operation = history.operations[position]
      items.append(
        Item(
          position: position, process: operation.process, effect: effect(of: operation), call: operation.call,
          end: operation.end))
    }
    // The order must not depend on which of two lines with the same time comes first in the file.
    items.sort { left, right in
      let a = history.operations[left.position]
      let b = history.operations[right.position]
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
    resolveUnknownOutcomes()
    findPredecessors()
  }

  func search(budget: Int) -> LinearizabilitySearch {
    var search = LinearizabilitySearch(history, items, states: states, start: start, budget: budget)
    search.facts = facts
    search.ends = endsInOrder()
    search.unknowns = items.indices.filter { items[$0].isOpen }.map { Int32($0) }
    var last: [Effect: Int32] = [:]
    search.previousEquivalents = search.unknowns.map { last.updateValue($0, forKey: items[Int($0)].effect) ?? -1 }
    assignSlots(&search)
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

  /// Resolves unknown outcomes where possible. If an observed value has only one possible writer, that write took
  /// effect before the observing operation completed.
  private mutating func resolveUnknownOutcomes() {
    if model == .set { return resolveUnknownAdditions() }
    guard !facts.hasAppends, items.contains(where: \.isOpen) else { return }
    var observed: [Int32: Int64] = [:]
    for item in items where !item.isOpen {
      if let state = item.effect.observed { observed[state] = min(observed[state] ?? .max, item.end) }
    }
    for position in items.indices where items[position].isOpen {
      switch items[position].effect {
      case .write(let state) where facts.isUnique(state):
        if let end = observed[state], end >= items[position].call { items[position].end = end }
      case .cas(let expected, let new, matched: nil) where facts.isUnique(new):
        guard let end = observed[new], end >= items[position].call else { continue }
        items[position].end = end
        items[position].effect = .cas(expected: expected, new: new, matched: true)
      default: continue
      }
    }
  }

  /// Uses the reads of a set to resolve additions with unknown outcomes. Each element is added at most once and
  /// never removed. Therefore, if a read returned an element, its addition took effect before that read completed.
  /// If no read returned the element, the addition is dropped.
  private mutating func resolveUnknownAdditions() {
    var seen: [Value: Int64] = [:]
    for item in items where !item.isOpen {
      guard case .read(let state) = item.effect,
        case .set(let elements) = history.data[Int(history.operations[item.position].value)]
      else { continue }
      facts.sizes[state] = elements.count
      for element in elements { seen[element] = min(seen[element] ?? .max, item.end) }
    }
    var smallest: [Value: Int] = [:]
    for item in items where !item.isOpen {
      guard case .read = item.effect,
        case .set(let elements) = history.data[Int(history.operations[item.position].value)]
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

  /// Finds operations that were invoked at the exact time at which the same process completed its previous
  /// operation, and records the order of each such pair. The equal timestamps would otherwise make them look
  /// concurrent.
  private mutating func findPredecessors() {
    var last: [Int32: Int] = [:]
    for position in items.indices {
      let process = items[position].process
      // Use the history's times, because a completion time inferred by `resolveUnknownOutcomes` is not when the
      // process continued.
      let operation = history.operations[items[position].position]
      if let before = last[process], history.operations[items[before].position].end == operation.call,
        history.operations[items[before].position].precedes(operation)
      {
        items[position].before = Int32(before)
        items[before].isAwaited = true
      }
      last[process] = position
    }
  }

  private func endsInOrder() -> [Int32] {
    var ends = items.indices.filter { !items[$0].isOpen }.map { Int32($0) }
    ends.sort { left, right in
      let a = items[Int(left)]
      let b = items[Int(right)]
      if a.end != b.end { return a.end < b.end }
      // Simultaneous completions can be tried in any order. Log order, if known, succeeds immediately.
      let first = history.operations[a.position].index
      let second = history.operations[b.position].index
      return first != second ? first < second : left < right
    }
    return ends
  }

  /// Assigns each operation a slot in the table of in-flight operations. A slot is reused after its operation
  /// completes.
  private func assignSlots(_ search: inout LinearizabilitySearch) {
    var free: [Int32] = []
    var slots: Int32 = 0
    var next = 0
    for end in search.ends {
      // At equal times, invocations come first: an operation that is not definitely earlier is concurrent.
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
      search.facts.needDefinitely(state, until: moment)
    }
    for position in items.indices where !items[position].isOpen {
      if let state = items[position].effect.observed { search.facts.observe(state, item: position) }
    }
    // If the state written by a compare-and-set with an unknown outcome may be needed, so may the state that it
    // expects.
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
