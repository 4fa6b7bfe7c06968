import FaultlineHistories
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

// The value of a transaction is a list of steps, and its result is the same list with the results of the reads.
extension Function {
  /// Runs steps `["append", key, element]` and `["r", key, null]` as one transaction. A read returns the key's list.
  public static let listTransaction = Function("txn", of: "lists")
  /// Runs steps `["w", key, value]` and `["r", key, null]` as one transaction. A read of an absent key returns `null`.
  public static let registerTransaction = Function("txn", of: "registers")
}

/// Transactions of random reads and writes, as Elle generates them. `Isolation` judges them, by the model that the scenario expects.
package struct RandomTransactions: Workload {
  static let lists = RandomTransactions(name: "list-append", function: .listTransaction)
  static let registers = RandomTransactions(name: "rw-register", function: .registerTransaction)

  /// Each step has a number of its own, which it writes.
  private static let mostSteps: UInt64 = 10

  package let name: String
  private let function: Function
  private var activeKeys: UInt64 = 5
  private var steps: UInt64 = 4
  private var writesPerKey: UInt64 = 16

  private init(name: String, function: Function) {
    self.name = name
    self.function = function
  }

  package var keys: [Key<Self>] {
    [
      Key(
        "active_keys", \.activeKeys, .integer(1...20),
        "For transactions: the number of keys that are in use at a time. Each is twice as likely as the one before."
      ),
      Key(
        "steps", \.steps, .integer(1...Self.mostSteps),
        "For transactions: the greatest number of reads and writes in one."),
      Key(
        "writes_per_key", \.writesPerKey, .integer(1...100_000),
        "For transactions: after about this many writes, a key is replaced by a new one."),
    ]
  }

  package var functions: [Function] { [function] }
  package var needsFinalReads: Bool { true }

  /// Of the active keys, the one in `slot` has the weight 2^slot, and is replaced at a rate in that proportion.
  private func key(in slot: UInt64, at number: UInt64) -> Int64 {
    // A transaction has (steps + 1) / 4 writes on average.
    let writes = UInt128(number) * UInt128(steps + 1) << slot / UInt128(4 * totalWeight)
    return Int64(truncatingIfNeeded: writes / UInt128(writesPerKey) * UInt128(activeKeys) + UInt128(slot))
  }

  private var totalWeight: UInt64 { 1 << activeKeys - 1 }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    let steps = (0...choices.draw(for: number, 0, below: steps)).map { step -> Value in
      let ticket = choices.draw(for: number, 2 * step + 1, below: totalWeight) + 1
      let key = Value.integer(key(in: UInt64(63 - ticket.leadingZeroBitCount), at: number))
      guard choices.draw(for: number, 2 * step + 2, below: 2) == 0 else { return .list(["r", key, .null]) }
      return .list([
        function == .listTransaction ? "append" : "w", key, .integer(Int64(number * Self.mostSteps + step)),
      ])
    }
    return Operation(function, value: .list(steps))
  }

  package func finalReads(after operations: UInt64) -> [Operation] {
    let keys = (0..<activeKeys).flatMap { slot in
      stride(from: Int64(slot), through: key(in: slot, at: operations), by: Int(activeKeys))
    }
    return Operation.reads(of: keys.sorted(), by: function)
  }

  /// Checks only that each result has the steps of its transaction.
  package func check(_ history: History) -> WorkloadVerdict {
    func requests(_ steps: Value?) -> [[Value]] {
      (steps?.elements ?? []).map {
        $0.elements.count == 3 && $0.elements[0] == "r" ? $0.elements.dropLast() : $0.elements
      }
    }
    guard
      let call = history.calls.first(where: {
        $0.isOK && requests($0.outcome?.value) != requests($0.operation.value)
      })
    else {
      return .held("")
    }
    let words =
      "returned \(call.outcome?.value?.brief ?? "nothing"); expected the steps of the transaction, with the results of its reads"
    return .violated(Anomaly("replies-are-valid", call, words))
  }
}

extension Operation {
  /// Transactions that together read these keys. Each has few steps, so that it ends within the usual timeout.
  static func reads(of keys: [Int64], by function: Function, each size: Int = 50) -> [Operation] {
    stride(from: 0, to: keys.count, by: size).map { first in
      Operation(function, value: .list(keys[first...].prefix(size).map { .list(["r", .integer($0), .null]) }))
    }
  }
}
