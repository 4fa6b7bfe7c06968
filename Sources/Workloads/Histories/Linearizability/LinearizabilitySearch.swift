/// Searches for a linearization of the operations on one object (Wing and Gong, "Testing and Verifying Concurrent
/// Objects", 1993; Lowe, "Testing for linearizability", 2017, with its just-in-time linearization and its cache of
/// configurations that failed).
///
/// The search visits the moments at which operations ended, in order. An operation must have taken effect before its
/// end, and operations take effect only when the search is at one of these moments. A configuration consists of the
/// object's state, the operations in flight that have taken effect, and the operations of unknown outcome that were
/// used. The rules that limit the alternatives are in `LinearizabilitySearch+Moves`.
struct LinearizabilitySearch {
  /// What an operation does to a state.
  enum Effect: Hashable {
    case read(Int32)
    case write(Int32)
    /// `matched` is nil if it is not known whether the expected value was found.
    case cas(expected: Int32, new: Int32, matched: Bool?)
    case append(Int32)
    case add(Int32)

    var keepsState: Bool {
      switch self {
      case .read, .cas(_, _, matched: .some(false)): true
      default: false
      }
    }

    /// The state that the operation needs; nil if it does not need a certain one.
    var observed: Int32? {
      switch self {
      case .read(let state), .cas(let state, _, matched: .some(true)): state
      default: nil
      }
    }

    /// The state that the operation creates, or may create; nil if that depends on the state before.
    var written: Int32? {
      switch self {
      case .write(let state), .cas(_, let state, matched: nil), .cas(_, let state, matched: .some(true)): state
      default: nil
      }
    }
  }

  /// An operation as the search uses it. Items are in order of their calls.
  struct Item {
    let place: Int
    let process: Int32
    var effect: Effect
    let call: Int64
    var end: Int64
    /// The operation of the same process that ended at the time of this call, or -1. At equal times, no other order is
    /// certain.
    var before: Int32 = -1
    /// Whether this is the `before` of another operation.
    var isAwaited = false
    /// The slot of the operation while it is in flight; -1 if its outcome is unknown.
    var slot: Int32 = -1

    var isOpen: Bool { end == .max }
  }

  struct Configuration {
    var state: Int32
    /// The slots of the operations in flight that have taken effect.
    var done = SlotSet()
    /// Operations of unknown outcome that were used and whose state may still be needed, ascending.
    var used: ContiguousArray<Int32> = []
    /// The last operation that took effect, as an index in `chain`, which links it to those before; -1 if there is
    /// none.
    var last: Int32 = -1
    var length = 0
  }

  enum Verdict {
    /// The operations that took effect, in order, as indices in the history.
    case legal(order: [Int])
    /// No configuration gets past the end of this item.
    case illegal(item: Int)
    case exhausted
  }

  /// A moment, and the configurations from which the search may get past it.
  private struct Frame {
    let key: Key
    var open: [Way]
    // Never iterated: the order would not be deterministic.
    var seen: Set<Key> = []
    let chainCount: Int
  }

  /// A configuration, and whether the operation that ends was already tried from it. The other operations are tried
  /// after that.
  struct Way {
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
  /// What is known about the states in advance.
  var facts = LinearizabilityFacts()
  /// The items of known outcome, in order of their ends.
  var ends: [Int32] = []
  /// For each moment, the number of items that were called up to then.
  var begun: [Int] = []
  /// For each slot, the item that is in flight there at the present moment, or -1.
  var slots: [Int32] = []
  /// Items of unknown outcome, in order of calls.
  var unknowns: [Int32] = []
  /// For each index in `unknowns`, the previous item with the same effect, or -1.
  var twins: [Int32] = []
  /// Items that need a state, and items that create one regardless of the state before, both in order of calls. Both
  /// are empty without appends.
  var observers: [Int] = []
  var resets: [Int] = []
  /// For each state, the items among `resets` from which appends may lead to it.
  var sources: [Int32: [Int]] = [:]
  /// For each state, an index in `observers` of an answer that begins with it.
  var awaited: [Int32: Int] = [:]
  var chain: ContiguousArray<(item: Int32, parent: Int32)> = []
  let start: Int32
  /// The number of steps that may still be tried.
  var budget: Int
  var moment = -1
  /// The latest moment that the search has reached.
  private var farthest = -1

  /// The approximate number of bytes that may still be used to remember configurations that failed. Other
  /// configurations may be searched again.
  private var room = 400_000_000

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
        frames.append(Frame(key: key, open: [Way(configuration: configuration)], chainCount: chain.count))
      }
      // Backtracks to the newest frame that has an alternative left.
      while true {
        guard budget > 0 else { return .exhausted }
        guard var frame = frames.popLast() else { return .illegal(item: Int(ends[farthest])) }
        retreat(to: frame.key.moment)
        if let arrived = explore(&frame.open, &frame.seen) {
          configuration = arrived
          frames.append(frame)
          break
        }
        chain.removeLast(chain.count - frame.chainCount)
        if room > 0 {
          room -= 100 + 4 * frame.key.used.count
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

  /// Goes to the next moment whose operation has not taken effect yet, and returns it; returns `ends.count` if there is
  /// none.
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

  /// Goes back to an earlier moment. Operations that have ended since then are in flight again. Operations that were
  /// called since then are not.
  private mutating func retreat(to earlier: Int) {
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
  private mutating func explore(_ open: inout [Way], _ seen: inout Set<Key>) -> Configuration? {
    let item = Int(ends[moment])
    let slot = Int(items[item].slot)
    while let way = open.popLast(), budget > 0 {
      let configuration = way.configuration
      if configuration.done.contains(slot) { return configuration }
      if way.isTried {
        farthest = max(farthest, moment)
        seen.insert(Key(configuration, moment: moment))
        for next in moves(from: configuration, towards: slot) where seen.insert(Key(next, moment: moment)).inserted
        {
          open.append(Way(configuration: next))
        }
      } else {
        open.append(Way(configuration: configuration, isTried: true))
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
      order.append(items[Int(chain[Int(link)].item)].place)
      link = chain[Int(link)].parent
    }
    return order.reversed()
  }
}

/// A set of slots. Slots below 64, usually all of them, need no allocation.
struct SlotSet: Hashable {
  private var low: UInt64 = 0
  /// Slots from 64 on, without trailing zeros, so that equal sets compare equal.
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
