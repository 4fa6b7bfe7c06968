/// Determines which operations may take effect before the one whose completion is being processed.
///
/// These rules prune alternatives without losing any linearization:
/// - An operation that does not change the state (a read or a mismatched compare-and-set) takes effect as soon as
///   possible. Moving it there keeps any linearization valid.
/// - If only one operation can create a state, the state is kept until all operations that need it have taken effect,
///   because it cannot occur again.
/// - A write whose value is no longer needed takes effect just before another write, where no operation observes it.
/// - If only one write creates a value and the value is certainly needed later, the write is tried early only if an
///   operation in flight needs it. Otherwise the value would be overwritten before it is observed.
/// - A write is also tried early if the next operation of the same process was invoked at the instant the write
///   completed, because that operation must wait for it.
/// - An operation with an unknown outcome is used only if the state that it would create is still needed. Otherwise
///   it can be omitted, which preserves the previous state.
/// - If two operations with unknown outcomes have the same effect, the one invoked first is used first.
/// - With appends, a state is not entered if it makes a later response unreachable. All states that are not a
///   prefix of a later response are merged.
/// - A mismatched compare-and-set that expected the current value may need any state change, so all operations are
///   tried.
extension LinearizabilitySearch {
  /// Returns the configurations reachable by linearizing one more operation, excluding the operation in slot
  /// `target`.
  mutating func moves(from configuration: Configuration, towards target: Int) -> [Configuration] {
    var moves: [Configuration] = []
    let wanted = wanted(in: configuration)
    for slot in slots.indices.reversed() where slot != target && slots[slot] >= 0 {
      let item = Int(slots[slot])
      guard !items[item].effect.keepsState, !configuration.done.contains(slot),
        items[item].isAwaited || wanted.wants(items[item].effect, facts)
      else { continue }
      if let next = taking(item, in: configuration) { moves.append(next) }
    }
    for (position, unknown) in unknowns.enumerated() where unknown < begun[moment] {
      let equivalent = previousEquivalents[position]
      guard wanted.everything || facts.need(of: items[Int(unknown)].effect) >= moment,
        wanted.wants(items[Int(unknown)].effect, facts), !configuration.used.contains(unknown),
        equivalent < 0 || configuration.used.contains(equivalent) || items[Int(equivalent)].before >= 0
      else { continue }
      if let next = taking(Int(unknown), in: configuration) { moves.append(next) }
    }
    return moves
  }

  /// The states that the in-flight operations need to observe.
  struct Wanted {
    var states: [Int32] = []
    /// The size of the largest set that an operation in flight has read; -1 if there is none.
    var size = -1
    var everything = false
    let moment: Int

    init(at moment: Int) { self.moment = moment }

    func wants(_ effect: Effect, _ facts: LinearizabilityFacts) -> Bool {
      if everything || facts.hasAppends { return true }
      switch effect {
      case .write(let state):
        return states.contains(state) || facts.mayComeEarly(state, at: moment)
      case .cas(_, _, matched: .some): return true
      case .cas(_, let state, matched: nil): return states.contains(state)
      case .add(let element): return facts.ranks[element].map { $0 <= size } ?? false
      default: return true
      }
    }
  }

  private func wanted(in configuration: Configuration) -> Wanted {
    var wanted = Wanted(at: moment)
    for slot in slots.indices where slots[slot] >= 0 && !configuration.done.contains(slot) {
      switch items[Int(slots[slot])].effect {
      case .read(let state):
        wanted.states.append(state)
        if let size = facts.sizes[state] { wanted.size = max(wanted.size, size) }
      case .cas(let state, _, matched: .some(true)): wanted.states.append(state)
      case .cas(let state, _, matched: .some(false)): if state == configuration.state { wanted.everything = true }
      default: break
      }
    }
    // A compare-and-set of unknown outcome can create a wanted state only from the state that it expects.
    for unknown in unknowns where unknown < begun[moment] {
      if case .cas(let state, _, matched: nil) = items[Int(unknown)].effect { wanted.states.append(state) }
    }
    return wanted
  }

  // MARK: Steps

  mutating func taking(_ item: Int, in configuration: Configuration) -> Configuration? {
    budget -= 1
    guard isEnabled(item, configuration),
      let state = apply(items[item].effect, to: configuration.state).map({ relevant($0, configuration) }),
      !isStillNeeded(configuration, leavingFor: state, by: item),
      !isDeadEnd(state, configuration, after: item)
    else { return nil }
    var next = configuration
    if case .write = items[item].effect { absorb(before: item, &next) }
    if items[item].slot >= 0 {
      next.done.insert(Int(items[item].slot))
    } else {
      // An operation of unknown outcome is useless if it neither changes the state nor lets other writes take effect
      // unobserved, or if no operation observes its result.
      guard state != LinearizabilityStates.unobserved,
        state != configuration.state || next.length > configuration.length
      else { return nil }
      let position = next.used.firstIndex { $0 > Int32(item) } ?? next.used.count
      next.used.insert(Int32(item), at: position)
    }
    next.state = state
    extend(&next, item)
    settle(&next)
    return next
  }

  /// Linearizes every eligible in-flight read-only operation whose response matches the current state.
  mutating func settle(_ configuration: inout Configuration) {
    var changed = true
    while changed {
      changed = false
      for slot in slots.indices where slots[slot] >= 0 && !configuration.done.contains(slot) {
        let item = Int(slots[slot])
        guard items[item].effect.keepsState, isEnabled(item, configuration),
          apply(items[item].effect, to: configuration.state) != nil
        else { continue }
        configuration.done.insert(slot)
        extend(&configuration, item)
        changed = true
      }
    }
  }

  /// Linearizes pending writes just before `writer` if no remaining operation needs their values. This is safe
  /// because `writer` overwrites those values before any operation can observe them.
  private mutating func absorb(before writer: Int, _ configuration: inout Configuration) {
    guard !facts.hasMismatches, !facts.hasAppends else { return }
    for slot in slots.indices where slots[slot] >= 0 && !configuration.done.contains(slot) {
      let item = Int(slots[slot])
      guard item != writer, case .write(let state) = items[item].effect, facts.need(of: state) < moment,
        isEnabled(item, configuration)
      else { continue }
      configuration.done.insert(slot)
      extend(&configuration, item)
    }
  }

  private mutating func extend(_ configuration: inout Configuration, _ item: Int) {
    chain.append((Int32(item), configuration.last))
    configuration.last = Int32(chain.count - 1)
    configuration.length += 1
  }

  // MARK: Conditions

  private func isEnabled(_ item: Int, _ configuration: Configuration) -> Bool {
    let before = items[item].before
    guard before >= 0, items[Int(before)].slot >= 0 else { return true }
    let slot = Int(items[Int(before)].slot)
    return slots[slot] != before || configuration.done.contains(slot)
  }

  /// Whether the search must not leave the current state yet, because some operation still has to observe that
  /// state and no write can restore it.
  private func isStillNeeded(_ configuration: Configuration, leavingFor state: Int32, by leaver: Int) -> Bool {
    let present = configuration.state
    guard state != present, facts.isUnique(present) else { return false }
    let last = facts.lastCall(needing: present)
    if last >= begun[moment] { return true }
    guard facts.need(of: present) >= moment else { return false }
    for slot in slots.indices where slots[slot] >= 0 && !configuration.done.contains(slot) {
      let item = Int(slots[slot])
      if item != leaver, items[item].effect.observed == present { return true }
    }
    return false
  }

  /// Returns the state after applying `effect`, or nil if the effect is impossible in `state`.
  mutating func apply(_ effect: Effect, to state: Int32) -> Int32? {
    switch effect {
    case .read(let value): state == value ? state : nil
    case .write(let value): value
    case .cas(let expected, let new, let matched):
      switch matched {
      case true?: state == expected ? new : nil
      case false?: state == expected ? nil : state
      case nil: state == expected ? new : state
      }
    case .append(let datum):
      state == LinearizabilityStates.unobserved ? state : states.appending(datum, to: state, history)
    case .add(let datum): states.adding(datum, to: state, history)
    }
  }
}
