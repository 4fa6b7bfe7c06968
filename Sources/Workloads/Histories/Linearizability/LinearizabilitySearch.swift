/// Searches for a linearization of the operations on one object (Wing and Gong, "Testing and Verifying Concurrent
/// Objects", 1993; Lowe, "Testing for linearizability", 2017, with its just-in-time linearization and its cache of
/// configurations that failed).
///
/// The search visits the moments at which operations ended, in order. An operation must have taken effect before its
/// end, and operations take effect only when the search is at one of these moments. A configuration consists of the
/// object's state, the operations in flight that have taken effect, and the operations of unknown outcome that were
/// used. The rules that limit the alternatives are in `LinearizabilitySearch+Moves`.
struct LinearizabilitySearch {
  /// An operation's effect on the object's state.
  enum Effect: Hashable {
    case read(Int32)
    case write(Int32)
    /// A compare-and-set. `matched` is nil if it is unknown whether the expected value was found.
    case cas(expected: Int32, new: Int32, matched: Bool?)
    case append(Int32)
    case add(Int32)

    var keepsState: Bool {
      switch self {
      case .read, .cas(_, _, matched: .some(false)): true
      default: false
      }
    }

    /// The state that the operation must observe, or nil if it requires no specific state.
    var observed: Int32? {
      switch self {
      case .read(let state), .cas(let state, _, matched: .some(true)): state
      default: nil
      }
    }

    /// The state that the operation creates or may create, or nil if that depends on the previous state.
    var written: Int32? {
      switch self {
      case .write(let state), .cas(_, let state, matched: nil), .cas(_, let state, matched: .some(true)): state
      default: nil
      }
    }
  }

  /// The search's representation of an operation. Items are sorted by invocation time.
  struct Item {
    let position: Int
    let process: Int32
    var effect: Effect
    let call: Int64
    var end: Int64
    /// The item of the same process that completed at this item's invocation time, or -1. At equal times, no other
    /// order is certain.
    var before: Int32 = -1
    /// Whether another item refers to this one in `before`.
    var isAwaited = false
    /// The slot of the operation while it is in flight; -1 if its outcome is unknown.
    var slot: Int32 = -1

    var isOpen: Bool { end == .max }
  }

  struct Configuration {
    var state: Int32
    /// The slots of the operations in flight that have taken effect.
    var done = SlotSet()
    /// The applied operations with unknown outcomes whose states may still be needed, in ascending order.
    var used: ContiguousArray<Int32> = []
    /// The index in `chain` of the last operation that took effect, or -1 if there is none. `chain` links it to its
    /// predecessors.
    var last: Int32 = -1
    var length = 0
  }

  enum Verdict {
    /// A linearization exists. `order` lists the operations that took effect, as history indices.
    case legal(order: [Int])
    /// No configuration gets past the end of this item.
    case illegal(item: Int)
    case exhausted
  }

  /// A backtracking frame: a moment, and the candidate configurations for advancing past it.
  private struct Frame {
    let key: Key
    var open: [PendingConfiguration]
    // Never iterated: the order would not be deterministic.
    var seen: Set<Key> = []
    let chainCount: Int
  }

  /// A configuration to explore. The completing operation is tried first, which sets `isTried`, and the other
  /// operations afterward.
  struct PendingConfiguration {
    var configuration: Configuration
    var isTried = false
  }

  struct Key: Hashable {
    let moment: Int
    let state: Int32
    let done: SlotSet
    let used: ContiguousArray<Int32>

    init(_ configuration: Configuration, moment: Int) {
      self.moment = moment
      state = configuration.state
      done = configuration.done
      used = configuration.used
    }
  }

  let history: History
  var states: LinearizabilityStates
  var items: [Item]
  /// Precomputed facts about the states.
  var facts = LinearizabilityFacts()
  /// The items with known outcomes, in completion order.
  var ends: [Int32] = []
  /// The number of items invoked up to each moment.
  var begun: [Int] = []
  /// The in-flight item in each slot at the current moment, or -1.
  var slots: [Int32] = []
  /// The items with unknown outcomes, in invocation order.
  var unknowns: [Int32] = []
  /// For each index in `unknowns`, the previous item with the same effect, or -1.
  var previousEquivalents: [Int32] = []
  /// The items that must observe a specific state, in invocation order. Empty without appends.
  var observers: [Int] = []
  /// The items that overwrite the state, in invocation order. Empty without appends.
  var resets: [Int] = []
  /// For each state, the items among `resets` from which appends may lead to it.
  var sources: [Int32: [Int]] = [:]
  /// A cache that maps a state to the index in `observers` of a response that has it as a prefix.
  var awaited: [Int32: Int] = [:]
  var chain: ContiguousArray<(item: Int32, parent: Int32)> = []
  let start: Int32
  /// The number of search steps remaining.
  var budget: Int
  var moment = -1
  /// The latest moment that the search has reached.
  private var farthest = -1

  /// The approximate number of bytes left for caching failed configurations. Uncached configurations may be
  /// searched again.
  private var cacheBytesLeft = 400_000_000

  init(_ history: History, _ items: [Item], states: LinearizabilityStates, start: Int32, budget: Int) {
    self.history = history
    self.items = items
    self.states = states
    self.start = start
    self.budget = budget
  }

  // MARK: The search

  mutating func run() -> Verdict {
    var failed: Set<Key> = []
    var frames: [Frame] = []
    var configuration = Configuration(state: start)
    while let next = advance(&configuration) {
      guard next < ends.count else { return .legal(order: order(configuration)) }
      let key = Key(configuration, moment: moment)
      if !failed.contains(key) {
        frames.append(
          Frame(key: key, open: [PendingConfiguration(configuration: configuration)], chainCount: chain.count))
      }
      // Backtracks to the newest frame that has an alternative left.
      while true {
        guard budget > 0 else { return .exhausted }
        guard var frame = frames.popLast() else { return .illegal(item: Int(ends[farthest])) }
        rewind(to: frame.key.moment)
        if let arrived = explore(&frame.open, &frame.seen) {
          configuration = arrived
          frames.append(frame)
          break
        }
        chain.removeLast(chain.count - frame.chainCount)
        if cacheBytesLeft > 0 {
          cacheBytesLeft -= 100 + 4 * frame.key.used.count
          failed.insert(frame.key)
        }
      }
      // The operation has taken effect, and its moment is over.
      let item = Int(ends[moment])
      configuration.done.remove(Int(items[item].slot))
      slots[Int(items[item].slot)] = -1
    }
    return .legal(order: order(configuration))
  }

  /// Advances to the next moment whose operation has not taken effect yet. Returns that moment, or `ends.count` if
  /// there is none.
  private mutating func advance(_ configuration: inout Configuration) -> Int? {
    while true {
      moment += 1
      guard moment < ends.count else { return moment }
      let first = moment == 0 ? 0 : begun[moment - 1]
      var reads = false
      for item in first..<begun[moment] where items[item].slot >= 0 {
        slots[Int(items[item].slot)] = Int32(item)
        if items[item].effect.keepsState { reads = true }
      }
      if reads { settle(&configuration) }
      if !configuration.used.isEmpty {
        configuration.used.removeAll { facts.need(of: items[Int($0)].effect) < moment }
      }
      let item = Int(ends[moment])
      let slot = Int(items[item].slot)
      guard configuration.done.contains(slot) else { return moment }
      configuration.done.remove(slot)
      slots[slot] = -1
    }
  }

  /// Rewinds to an earlier moment, restoring the set of operations that were in flight then.
  private mutating func rewind(to earlier: Int) {
    while moment > earlier {
      if moment < ends.count {
        let first = begun[moment - 1]
        for item in first..<begun[moment] where items[item].slot >= 0 { slots[Int(items[item].slot)] = -1 }
      }
      moment -= 1
      let item = Int(ends[moment])
      slots[Int(items[item].slot)] = Int32(item)
    }
  }

  /// The next configuration in which the moment's operation has taken effect; nil if there is none left.
  private mutating func explore(_ open: inout [PendingConfiguration], _ seen: inout Set<Key>) -> Configuration? {
    let item = Int(ends[moment])
    let slot = Int(items[item].slot)
    while let branch = open.popLast(), budget > 0 {
      let configuration = branch.configuration
      if configuration.done.contains(slot) { return configuration }
      if branch.isTried {
        farthest = max(farthest, moment)
        seen.insert(Key(configuration, moment: moment))
        for next in moves(from: configuration, towards: slot) where seen.insert(Key(next, moment: moment)).inserted
        {
          open.append(PendingConfiguration(configuration: next))
        }
      } else {
        open.append(PendingConfiguration(configuration: configuration, isTried: true))
        if let arrived = taking(item, in: configuration) { return arrived }
      }
    }
    return nil
  }

  /// The operations of a configuration in the order in which they took effect, as indices in the history.
  private func order(_ configuration: Configuration) -> [Int] {
    var order: [Int] = []
    order.reserveCapacity(configuration.length)
    var link = configuration.last
    while link >= 0 {
      order.append(items[Int(chain[Int(link)].item)].position)
      link = chain[Int(link)].parent
    }
    return order.reversed()
  }
}

/// A set of slots. Slots below 64, usually all of them, need no allocation.
struct SlotSet: Hashable {
  private var low: UInt64 = 0
  /// The bitmap for slots 64 and above, without trailing zero words so that equal sets compare equal.
  private var high: ContiguousArray<UInt64> = []

  func contains(_ slot: Int) -> Bool {
    if slot < 64 { return low >> UInt64(slot) & 1 == 1 }
    let word = slot / 64 - 1
    return word < high.count && high[word] >> UInt64(slot % 64) & 1 == 1
  }

  mutating func insert(_ slot: Int) {
    guard slot >= 64 else {
      low |= 1 << UInt64(slot)
      return
    }
    let word = slot / 64 - 1
    while high.count <= word { high.append(0) }
    high[word] |= 1 << UInt64(slot % 64)
  }

  mutating func remove(_ slot: Int) {
    guard slot >= 64 else {
      low &= ~(1 << UInt64(slot))
      return
    }
    let word = slot / 64 - 1
    guard word < high.count else { return }
    high[word] &= ~(1 << UInt64(slot % 64))
    while high.last == 0 { high.removeLast() }
  }
}
