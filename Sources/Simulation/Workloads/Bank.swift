import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

// An account that was never written has the balance `initial`, so a bank needs no setup.
extension Function {
  /// Transfers money as specified by the operation's value: `{"from": 0, "to": 1, "amount": 3, "initial": 10}`.
  /// Returns `false` and changes nothing if the balance is insufficient.
  public static let transfer = Function("transfer", of: "bank")
  /// Returns all balances as a list, starting with account 0. The operation's value has the form `{"accounts": 8,
  /// "initial": 10}`.
  public static let readBalances = Function("read", of: "bank")
}

/// A workload that transfers money between accounts and reads all balances in one transaction, as in Jepsen's bank
/// test.
package struct Bank: Workload {
  private static let initial: Int64 = 10
  private static let accounts: UInt64 = 8

  /// Whether a balance may be below zero.
  package var allowsNegativeBalances = false
  /// The expected sum of all balances, or nil to derive it from the history.
  package var total: Int64?

  package var name: String { "bank" }
  package var functions: [Function] { [.transfer, .readBalances] }
  package var needsFinalReads: Bool { true }

  package func finalReads(after operations: UInt64) -> [Operation] {
    [
      Operation(
        .readBalances, value: .map(["accounts": .integer(Int64(Self.accounts)), "initial": .integer(Self.initial)]))
    ]
  }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    guard choices.draw(for: number, 0, below: 2) == 0 else { return finalReads[0] }
    let from = choices.draw(for: number, 1, below: Self.accounts)
    let to = (from + 1 + choices.draw(for: number, 2, below: Self.accounts - 1)) % Self.accounts
    let amount = 1 + choices.draw(for: number, 3, below: 5)
    let members = ["from": from, "to": to, "amount": amount, "initial": UInt64(Self.initial)]
    return Operation(.transfer, value: .map(members.mapValues { .integer(Int64($0)) }))
  }

  /// Extracts the account balances from the result of a read, in account order. Accepts a list, or a map as used in
  /// Jepsen histories.
  private static func balances(_ call: Call) -> [(key: String, value: Value)] {
    let value = call.outcome?.value ?? .null
    return value.list?.enumerated().map { ("\($0)", $1) } ?? value.members
  }

  package func check(_ history: History) -> WorkloadVerdict {
    let reads = history.calls.filter { $0.operation.function == .readBalances && $0.isOK }
    let transfers = history.calls.filter { $0.operation.function == .transfer && $0.outcome?.kind != .fail }
    guard let first = reads.first else { return .inconclusive("not checked: no read succeeded") }
    // Jepsen histories do not record the initial balances, so use the first read.
    let initial = first.operation.value?["initial"]?.integer
    let count = initial == nil ? nil : first.operation.value?["accounts"]?.integer.map { min(max($0, 0), 1_000) }
    let start =
      count.map { (0..<$0).map { (key: "\($0)", value: Value.integer(initial ?? 0)) } } ?? Self.balances(first)
    // A read may omit empty accounts.
    let named = transfers.flatMap { [$0.operation.value?["from"], $0.operation.value?["to"]] }.compactMap {
      $0?.description
    }
    let names = Set(start.map(\.key) + named)
    let total = total.map { Int128($0) } ?? start.reduce(0) { $0 + Int128($1.value.integer ?? 0) }
    for read in reads {
      guard !Self.balances(read).isEmpty else {
        return .violated(
          Anomaly(
            "replies-are-valid", read, "returned \(read.outcome?.value?.brief ?? "nothing"); expected balances"))
      }
      let balances = Self.balances(read)
      let sum = balances.reduce(Int128(0)) { $0 + Int128($1.value.integer ?? 0) }
      if let (name, value) = balances.first(where: { !names.contains($0.key) || $0.value.integer == nil }) {
        let phrase =
          names.contains(name) ? "\(value.brief) as the balance of account \(name)" : "the unknown account \(name)"
        return .violated(Anomaly("replies-are-valid", read, "returned \(phrase)"))
      }
      guard sum == total else {
        let concurrent = transfers.filter { $0.isOK && $0.call <= read.end && read.call <= $0.end }.prefix(3)
        let phrase = "returned balances that add up to \(sum), but the bank has \(total)"
        return .violated(
          Anomaly("total-is-constant", read, phrase, related: (count == nil ? [first] : []) + concurrent))
      }
      if !allowsNegativeBalances, let (name, value) = balances.first(where: { $0.value.integer ?? 0 < 0 }) {
        return .violated(
          Anomaly("no-balance-is-negative", read, "returned the balance \(value) for account \(name)"))
      }
      if read.isFinal, let initial, let anomaly = lostTransfer(read, transfers, initial: initial) {
        return .violated(anomaly)
      }
    }
    let done = transfers.filter { $0.isOK && $0.outcome?.value != .truth(false) }
    // At least one transfer must overlap another operation.
    var end = (transfer: Int64.min, any: Int64.min)
    let overlaps = (done + reads).sorted { $0.call < $1.call }.contains { call in
      let isTransfer = call.operation.function == .transfer
      defer { end = (isTransfer ? max(end.transfer, call.end) : end.transfer, max(end.any, call.end)) }
      return call.call < (isTransfer ? end.any : end.transfer)
    }
    guard overlaps || count == nil else {
      return .inconclusive("no transfer overlapped another operation; use more clients or a higher rate")
    }
    return .passed("\(HumanFormat.count(UInt64(reads.count), "read")) had the total \(total)")
  }

  /// Checks the final balances for a transfer whose debit and credit were both lost. Checking the total alone would
  /// miss this, because the total stays the same.
  private func lostTransfer(_ read: Call, _ transfers: [Call], initial: Int64) -> Anomaly? {
    var bounds: [String: (minimum: Int128, maximum: Int128)] = [:]
    for transfer in transfers where transfer.outcome?.value != .truth(false) && transfer.call <= read.end {
      let amount = Int128(transfer.operation.value?["amount"]?.integer ?? 0)
      for (side, change) in [("from", -amount), ("to", amount)] {
        let name = "\(transfer.operation.value?[side] ?? .null)"
        let isCertain = transfer.end < read.call
        bounds[name, default: (0, 0)].minimum += isCertain ? change : min(change, 0)
        bounds[name, default: (0, 0)].maximum += isCertain ? change : max(change, 0)
      }
    }
    for (name, value) in Self.balances(read) {
      let minimum = Int128(initial) + (bounds[name]?.minimum ?? 0)
      let maximum = Int128(initial) + (bounds[name]?.maximum ?? 0)
      guard !(minimum...maximum).contains(Int128(value.integer ?? 0)) else { continue }
      let expected = minimum == maximum ? "\(minimum)" : "between \(minimum) and \(maximum)"
      return Anomaly(
        "no-transfer-is-lost", read,
        "has \(value) in account \(name) at the end, but the transfers imply a balance of \(expected)")
    }
    return nil
  }
}
