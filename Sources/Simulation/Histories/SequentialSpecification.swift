import FaultlineNode

/// The state of a correct object that executes one operation at a time. Checking a history against it requires
/// `History.calls`.
package protocol SequentialSpecification: Hashable, Sendable {
  /// Applies the operation to the state. Returns false if the operation succeeded with a result that this state
  /// does not allow.
  mutating func apply(_ call: Call) -> Bool
}

package enum SpecificationVerdict: Sendable {
  case linearizable
  /// No order of the operations explains the outcome of this call.
  case unexplained(Call)
  case inconclusive
}

extension SequentialSpecification {
  /// Searches for a linearization in at most `budget` steps. This search is below the Checking layer, because a
  /// workload's own check may need it.
  ///
  /// - Parameter progress: called with the number of operations ordered so far. Returning false cancels the search.
  package func search(_ history: History, budget: Int, progress: (Int) -> Bool = { _ in true })
    -> SpecificationVerdict
  {
    var search = GeneralSearch(history, from: self)
    return search.run(budget: budget, progress: progress)
  }
}

extension Call {
  /// A message stating that no linearization explains this call.
  package var unexplained: String {
    "no order of the operations explains that `\(operation.name)` of \(client), operation \(number), returned "
      + "\(outcome?.value ?? .null)"
  }
}

/// Searches for an order of the operations that satisfies the specification (Wing and Gong, "Testing and verifying
/// concurrent objects", 1993, with the state cache from Lowe, "Testing for linearizability", 2017).
private struct GeneralSearch<State: SequentialSpecification> {
  /// A state and a bitmap of the operations applied to reach it.
  private struct Reached: Hashable {
    var operations: [UInt64]
    var state: State
  }

  private let calls: [Call]
  /// The invocations and successful completions in chronological order, as a doubly linked list with its head at
  /// index 0.
  private var events = [(call: 0, isEnd: true)]
  private var next: [Int]
  private var previous: [Int]
  /// The indices in `events` of each call's invocation and completion. `end` is 0 if the outcome is unknown.
  private var positions: [(begin: Int, end: Int)]
  private var reached: Reached
  private var known: Set<Reached> = []
  private var chosen: [(call: Int, before: State)] = []
  /// The number of successful operations not yet linearized.
  private var open = 0

  init(_ history: History, from start: State) {
    let relevant = history.objects.flatMap(\.positions)
    calls = relevant.map { history.calls[$0] }
    positions = Array(repeating: (0, 0), count: calls.count)
    reached = Reached(operations: Array(repeating: 0, count: (calls.count + 63) / 64), state: start)
    var moments: [(at: Int64, isEnd: Bool, call: Int)] = []
    for (call, position) in relevant.enumerated() {
      let entry = history.operations[position]
      moments.append((entry.call, false, call))
      if entry.outcome != .unknown { moments.append((entry.end, true, call)) }
    }
    // If one operation ends at the moment at which another one begins, either can be first.
    moments.sort { ($0.at, $0.isEnd ? 1 : 0, $0.call) < ($1.at, $1.isEnd ? 1 : 0, $1.call) }
    for moment in moments {
      if moment.isEnd {
        positions[moment.call].end = events.count
      } else {
        positions[moment.call].begin = events.count
      }
      events.append((moment.call, moment.isEnd))
    }
    open = moments.count - calls.count
    next = Array(1...events.count)
    previous = Array(-1..<events.count)
  }

  mutating func run(budget: Int, progress: (Int) -> Bool) -> SpecificationVerdict {
    var furthest = (count: -1, call: 0)
    var position = next[0]
    // Operations of unknown outcome are tried after all others, because most of them explain nothing.
    var triesUnknown = false
    for step in 0..<budget {
      guard open > 0, step & 0xFFFF != 0 || progress(chosen.count) else { break }
      let (call, isEnd) = events[position]
      if !isEnd, triesUnknown == (positions[call].end == 0), choose(call) {
        position = next[0]
        triesUnknown = false
      } else if !isEnd {
        position = next[position]
      } else if !triesUnknown {
        position = next[0]
        triesUnknown = true
      } else {
        // The operation that completes here must precede all later invocations but cannot be applied, so backtrack.
        if chosen.count > furthest.count { furthest = (chosen.count, call) }
        guard let last = undo() else { return .unexplained(calls[furthest.call]) }
        position = next[positions[last].begin]
        triesUnknown = positions[last].end == 0
      }
    }
    return open == 0 ? .linearizable : .inconclusive
  }

  /// Makes `call` the next operation in the linearization. Returns false if the current state does not allow the
  /// call, or if the search already visited the resulting configuration.
  private mutating func choose(_ call: Int) -> Bool {
    var after = reached
    guard after.state.apply(calls[call]) else { return false }
    after.operations[call / 64] |= 1 << UInt64(call % 64)
    guard known.insert(after).inserted else { return false }
    chosen.append((call, reached.state))
    reached = after
    for position in [positions[call].end, positions[call].begin] where position > 0 {
      next[previous[position]] = next[position]
      previous[next[position]] = previous[position]
    }
    if positions[call].end > 0 { open -= 1 }
    return true
  }

  /// Reverts the most recently linearized call and returns its index, or nil if no call is linearized.
  private mutating func undo() -> Int? {
    guard let (call, before) = chosen.popLast() else { return nil }
    reached.state = before
    reached.operations[call / 64] &= ~(1 << UInt64(call % 64))
    for position in [positions[call].begin, positions[call].end] where position > 0 {
      next[previous[position]] = position
      previous[next[position]] = position
    }
    if positions[call].end > 0 { open += 1 }
    return call
  }
}
