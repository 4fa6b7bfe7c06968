import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Adds the operation's integer value to the counter, which starts at 0.
  public static let addAmount = Function("add", of: "counter")
  /// Returns the counter's value.
  public static let readCounter = Function("read", of: "counter")
}

/// A workload in which clients add amounts to a single counter and read its value. As in Jepsen's `counter`
/// checker, each value read must lie between the smallest and the largest sum possible at that time.
package struct Counter: Workload {
  static let strict = Counter(name: "counter", amounts: 1..<5, isEventual: false)
  static let growing = Counter(name: "g-counter", amounts: 0..<5, isEventual: true)
  static let signed = Counter(name: "pn-counter", amounts: -5..<5, isEventual: true)

  package let name: String
  private let amounts: Range<Int64>
  /// Whether a read may lack additions that were acknowledged before it began.
  private let isEventual: Bool

  package var functions: [Function] { [.addAmount, .readCounter] }
  package func finalReads(after operations: UInt64) -> [Operation] { [Operation(.readCounter)] }
  package var model: ConsistencyModel? { isEventual ? nil : .specification(Sum()) }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    guard choices.draw(for: number, 0, below: 2) == 0 else { return Operation(.readCounter) }
    let amount = amounts.lowerBound + Int64(choices.draw(for: number, 1, below: UInt64(amounts.count)))
    return Operation(.addAmount, value: .integer(amount))
  }

  package func check(_ history: History) -> WorkloadVerdict {
    anomaly(in: history, isCurrent: { $0.isCurrent && !isEventual }).map { .violated($0) } ?? .results(of: history)
  }

  package func missingData(in history: History) -> Anomaly? {
    guard isEventual else { return nil }
    let latest = history.latestFinalReads.map(\.number)
    return anomaly(in: history) { latest.contains($0.number) }
  }

  /// Returns an anomaly for the first read that returned a value outside the counter's possible range. `isCurrent`
  /// returns true for reads that must reflect all previously acknowledged additions.
  private func anomaly(in history: History, isCurrent: (Call) -> Bool) -> Anomaly? {
    var possible = Amounts()
    var acknowledged = Amounts()
    // The additions that each pending read must include.
    var requiredAmounts: [Int: Amounts] = [:]
    for (call, outcome) in history.events {
      let amount = Int128(call.operation.value?.integer ?? 0)
      switch (call.operation.function, outcome?.kind) {
      case (.addAmount, nil): possible.add(amount)
      case (.addAmount, .ok): acknowledged.add(amount)
      case (.addAmount, .fail): possible.add(amount, times: -1)
      case (.readCounter, nil): if isCurrent(call) { requiredAmounts[call.position] = acknowledged }
      case (.readCounter, .ok):
        let certain = requiredAmounts.removeValue(forKey: call.position) ?? Amounts()
        let minimum = certain.positive + possible.negative
        let maximum = possible.positive + certain.negative
        let sum = outcome?.value?.integer.map { Int128($0) }
        if let sum, minimum <= sum, sum <= maximum { continue }
        let isPossible = sum.map { possible.negative <= $0 && $0 <= possible.positive } ?? false
        return Anomaly(
          isPossible ? "no-addition-is-lost" : "nothing-invented", call,
          "returned \(outcome?.value ?? .null); the sum of all additions so far is between \(minimum) and \(maximum)"
        )
      default: break
      }
    }
    return nil
  }

  /// The amounts added to the counter, with positive and negative amounts summed separately.
  private struct Amounts {
    var positive: Int128 = 0
    var negative: Int128 = 0

    mutating func add(_ amount: Int128, times: Int128 = 1) {
      if amount > 0 { positive += amount * times } else { negative += amount * times }
    }
  }

  private struct Sum: SequentialSpecification {
    var sum: Int64 = 0

    mutating func apply(_ call: Call) -> Bool {
      guard call.operation.function == .addAmount else { return call.outcome?.value == .integer(sum) }
      sum &+= call.operation.value?.integer ?? 0
      return true
    }
  }
}
