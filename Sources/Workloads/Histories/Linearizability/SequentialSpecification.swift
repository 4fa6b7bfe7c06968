import FaultlineNode

/// The state of a correct object that carries out one operation at a time. Its history needs `History.calls`.
package protocol SequentialSpecification: ConsistencyModel, Hashable {
  /// Carries out the operation. Returns false if it has succeeded with another result than it must have in this state.
  mutating func apply(_ call: Call) -> Bool
}

extension SequentialSpecification {
  package func search(_ history: History, budget: Int, progress: (Int) -> Bool) -> Linearizability.Verdict {
    var search = GeneralSearch(history, from: self)
    return search.run(budget: budget, progress: progress)
  }
}

extension Call {
  /// Says that no linearization has this call.
  package var unexplained: String {
    "no order of the operations explains that `\(operation.name)` of \(client), operation \(number), returned "
      + "\(outcome?.value ?? .null)"
  }
}

/// Searches for an order of the operations that the specification explains (Wing and Gong, "Testing and verifying concurrent
/// objects", 1993, with the memory of states by Lowe, "Testing for linearizability", 2017).
private struct GeneralSearch<State: SequentialSpecification> {
  /// A state, and one bit for each operation that has led to it.
  private struct Reached: Hashable {
    var operations: [UInt64]
    var state: State
  }

  private let calls: [Call]
  /// The invocations and successes in the order of time, as a doubly linked list. Place 0 is its head.
  private var events = [(call: 0, isEnd: true)]
  private var next: [Int]
  private var previous: [Int]
  /// For each call, the places of its invocation and of its success; 0 if it has none.
  private var places: [(begin: Int, end: Int)]
  private var reached: Reached
  private var known: Set<Reached> = []
  private var chosen: [(call: Int, before: State)] = []
  /// The number of successes that are not explained yet.
  private var open = 0

  init(_ history: History, from start: State) {
    let relevant = Linearizability.objects(of: history).flatMap(\.places)
    calls = relevant.map { history.calls[$0] }
    places = Array(repeating: (0, 0), count: calls.count)
    reached = Reached(operations: Array(repeating: 0, count: (calls.count + 63) / 64), state: start)
    var moments: [(at: Int64, isEnd: Bool, call: Int)] = []
    for (call, place) in relevant.enumerated() {
      let entry = history.operations[place]
      moments.append((entry.call, false, call))
      if entry.outcome != .unknown { moments.append((entry.end, true, call)) }
    }
    // If one operation ends at the moment at which another one begins, either can be first.
    moments.sort { ($0.at, $0.isEnd ? 1 : 0, $0.call) < ($1.at, $1.isEnd ? 1 : 0, $1.call) }
    for moment in moments {
      if moment.isEnd { places[moment.call].end = events.count } else { places[moment.call].begin = events.count }
      events.append((moment.call, moment.isEnd))
    }
    open = moments.count - calls.count
    next = Array(1...events.count)
    previous = Array(-1..<events.count)
  }

  mutating func run(budget: Int, progress: (Int) -> Bool) -> Linearizability.Verdict {
    var furthest = (count: -1, call: 0)
    var place = next[0]
    // Operations of unknown outcome are tried after all others, because most of them explain nothing.
    var triesUnknown = false
    for step in 0..<budget {
      guard open > 0, step & 0xFFFF != 0 || progress(chosen.count) else { break }
      let (call, isEnd) = events[place]
      if !isEnd, triesUnknown == (places[call].end == 0), choose(call) {
        place = next[0]
        triesUnknown = false
      } else if !isEnd {
        place = next[place]
      } else if !triesUnknown {
        place = next[0]
        triesUnknown = true
      } else {
        // The operation that ends here must come before all that begin later, and nothing allows it.
        if chosen.count > furthest.count { furthest = (chosen.count, call) }
        guard let last = undo() else { return .unexplained(calls[furthest.call]) }
        place = next[places[last].begin]
        triesUnknown = places[last].end == 0
      }
    }
    return open == 0 ? .linearizable : .inconclusive(key: 0)
  }

  /// Lets the call take effect next. Returns false if the state does not allow it, or if that has been tried before.
  private mutating func choose(_ call: Int) -> Bool {
    var after = reached
    guard after.state.apply(calls[call]) else { return false }
    after.operations[call / 64] |= 1 << UInt64(call % 64)
    guard known.insert(after).inserted else { return false }
    chosen.append((call, reached.state))
    reached = after
    for place in [places[call].end, places[call].begin] where place > 0 {
      next[previous[place]] = next[place]
      previous[next[place]] = previous[place]
    }
    if places[call].end > 0 { open -= 1 }
    return true
  }

  /// Takes back the last choice, and returns its call; nil if there is none.
  private mutating func undo() -> Int? {
    guard let (call, before) = chosen.popLast() else { return nil }
    reached.state = before
    reached.operations[call / 64] &= ~(1 << UInt64(call % 64))
    for place in [places[call].begin, places[call].end] where place > 0 {
      next[previous[place]] = place
      previous[next[place]] = place
    }
    if places[call].end > 0 { open += 1 }
    return call
  }
}
