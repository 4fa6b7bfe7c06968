import FaultlineHistories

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
    /// The index of the preceding operation of the same process, if it completed at the exact time that this
    /// operation was invoked; otherwise -1.
    var before: Int32 = -1
    /// Whether another operation must be linearized after this one, because its `before` property refers to this
    /// operation.
    var isAwaited = false
    /// The operation's index in `slots` while it is in flight, or -1 if its outcome is unknown.
    var slot: Int32 = -1

    var isOpen: Bool { end == .max }
  }

  struct Configuration {
    var state: Int32
    /// The slots of the operations in flight that have taken effect.
    var done = SlotSet()
    /// The operations with unknown outcomes that the search has already applied, in ascending order. An operation
    /// is listed only while the state that it creates may still be needed.
    var used: ContiguousArray<Int32> = []
    /// The index in `chain` of the last operation that took effect, or -1 if there is none. `chain` links it to its
    /// predecessors.
    var last: Int32 = -1
    var length = 0
  }

  enum Verdict {
    /// A linearization exists. `order` lists the operations that took effect, as history indices.
    case legal(order: [Int])
    /// No linearization exists. The search could not get past the completion of the operation at index `item`.
    case illegal(item: Int)
    case exhausted
  }

  /// A backtracking frame, which holds the configurations left to try at one operation's completion.
  private struct Frame {
    let key: Key
    var open: [PendingConfiguration]
    // Never iterated: the order would not be deterministic.
    var seen: Set<Key> = []
    let chainCount: Int
  }

  /// A configuration that the search has yet to explore. The search first tries to linearize the operation that is
  /// completing, and sets `isTried`. It tries the other operations afterward.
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
  /// Precomputed facts about the object's states, used to prune the search.
  var facts = LinearizabilityFacts()
  /// The indices of the operations with known outcomes, in completion order. The search refers to a position in
  /// this array as a "moment".
  var ends: [Int32] = []
  /// For each completion in `ends`, the number of operations invoked up to that time.
  var begun: [Int] = []
  /// The indices of the operations currently in flight, by slot. A free slot holds -1.
  var slots: [Int32] = []
  /// The indices of the operations with unknown outcomes, in invocation order.
  var unknowns: [Int32] = []
  /// For each operation in `unknowns`, the previous such operation with the same effect, or -1 if there is none.
  var previousEquivalents: [Int32] = []
  /// The operations that must observe a specific state, in invocation order. Empty if the history has no appends.
  var observers: [Int] = []
  /// The operations that overwrite the state, in invocation order. Empty if the history has no appends.
  var resets: [Int] = []
  /// For each state, the writes in `resets` whose value is a prefix of that state.
  var sources: [Int32: [Int]] = [:]
  /// Caches, for each state, an operation whose returned value starts with that state. The values are indices into
  /// `observers`.
  var awaited: [Int32: Int] = [:]
  var chain: ContiguousArray<(item: Int32, parent: Int32)> = []
  let start: Int32
  /// The number of search steps remaining.
  var budget: Int
  var moment = -1
  /// The highest index in `ends` that the search has reached.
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

  /// Advances to the next completion of an operation that is not linearized yet. Returns its index in `ends`, or
  /// `ends.count` if there is none.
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

  /// Rewinds the search to an earlier index in `ends`, restoring the operations that were in flight at that point.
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

  /// Continues the search at the current operation's completion. Returns the next search state in which that
  /// operation is linearized, or nil if the candidates or the budget run out.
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

/// A bit set of in-flight operation slots. The first 64 slots, which usually suffice, need no heap allocation.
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
