import FaultlineConsistency
import FaultlineHistories
import FaultlinePrimitives

/// Measures the cost of checking a history for linearizability, with eight clients, 64 equally likely keys, and 1 %
/// unknown outcomes.
struct LinearizabilityBenchmark: BenchmarkGroup {
  let name = "linearizability"
  let rows = ["linearizability/100k", "linearizability/1m"]

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    let count = row == "linearizability/100k" ? 100_000 : 1_000_000
    try ProcessClock.resetPeakMemory()
    let history = Self.history(count)
    var costs: [Double] = []
    for _ in 0..<(count > 100_000 ? min(3, options.runs) : options.runs) {
      var verdict: Linearizability.Verdict?
      costs.append(
        ProcessClock.nanoseconds { verdict = Linearizability(.store(.kv)).check(history) } / 1e9)
      guard case .linearizable? = verdict else {
        throw ReferenceError(message: "\(row): the history is linearizable, but the checker did not confirm it")
      }
    }
    printDiagnostic("\(row): \(ProcessClock.peakMemory >> 20) MiB peak memory")
    return Benchmark(name: row, value: median(costs), unit: "CPU s")
  }

  /// Generates a linearizable history of `count` operations from sequential clients. Each operation takes effect
  /// between its invocation and its completion. Half of the operations with an unknown outcome take effect.
  static func history(_ count: Int) -> History {
    let choices = Choices(seed: 7)
    let purpose = Purpose(250, "history")
    func draw(_ number: Int, _ what: UInt64, below bound: UInt64) -> UInt64 {
      choices.choose(purpose, Entities(UInt64(number)), what, below: bound)
    }
    struct Pending {
      let position: Int
      let process: Int
      let effect: Int64
      let end: Int64
      var value: Int32 = 0
      var outcome = History.Completion.ok
    }
    var history = History()
    let processes = (1...8).map { history.process(named: "c\($0)") }
    let keys = (0..<64).map { history.number(of: .text("k\($0)")) }
    var store = [Int32](repeating: 0, count: keys.count)
    var pending: [Pending] = []
    var free = [Int64](repeating: 0, count: processes.count)
    var names = processes
    for number in 0..<count {
      let process = free.indices.min { (free[$0], $0) < (free[$1], $1) }!
      let now = free[process]
      // Applies the operations that have taken effect by now, in that order.
      for next in pending.indices.filter({ pending[$0].effect <= now }).sorted(by: {
        pending[$0].effect < pending[$1].effect
      }) {
        apply(&pending[next])
      }
      pending.removeAll { $0.effect <= now }
      let key = Int(draw(number, 0, below: 64))
      let kind = draw(number, 1, below: 10)
      let isUnknown = draw(number, 2, below: 100) == 0
      let value = history.number(of: .integer(Int64(number)))
      let function: History.Access = kind < 5 ? .read : kind < 9 ? .write : .cas
      let position = history.invoke(
        History.Entry(
          process: names[process], function: function, key: keys[key], value: function == .read ? 0 : value,
          expected: function == .cas ? store[key] : 0, call: now, number: UInt64(number)))
      let effect = now + 1 + Int64(draw(number, 3, below: 1_000_000))
      let end = effect + 1 + Int64(draw(number, 4, below: 1_000_000))
      free[process] = end + 1
      if !isUnknown {
        pending.append(Pending(position: position, process: process, effect: effect, end: end))
      } else {
        if draw(number, 5, below: 2) == 0 {
          pending.append(
            Pending(position: position, process: process, effect: effect, end: .max, outcome: .unknown))
        }
        // After an unknown outcome the client continues as a new process.
        names[process] = history.process(named: "c\(process + 1)-\(number)")
      }
    }
    for next in pending.indices.sorted(by: { pending[$0].effect < pending[$1].effect }) { apply(&pending[next]) }
    return history

    func apply(_ each: inout Pending) {
      let operation = history.operations[each.position]
      let key = keys.firstIndex(of: operation.key)!
      var value: Int32?
      switch operation.function {
      case .read: value = store[key]
      case .cas:
        if store[key] == operation.expected {
          store[key] = operation.value
        } else if each.outcome == .ok {
          each.outcome = .mismatch
        }
      default: store[key] = operation.value
      }
      history.end(each.position, each.outcome, value: value, index: 0, at: each.end)
    }
  }
}
