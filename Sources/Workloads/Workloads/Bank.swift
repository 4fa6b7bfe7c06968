import FaultlineHistories
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

// An account that was never written has the balance `initial`, so a bank needs no setup.
extension Function {
  /// Moves money as its value says: `{"from": 0, "to": 1, "amount": 3, "initial": 10}`. Returns `false`, and changes nothing, if the
  /// balance does not suffice.
  public static let transfer = Function("transfer", of: "bank")
  /// Has the value `{"accounts": 8, "initial": 10}`, and returns the list of all balances, from account 0 on.
  public static let readBalances = Function("read", of: "bank")
}

/// Clients move money between accounts, and read all of them in one transaction, as in Jepsen's test of this name.
package struct Bank: Workload {
  private static let initial: Int64 = 10

  private var accounts: UInt64 = 8
  /// Whether a balance may be below zero.
  package var allowsDebts = false
  /// The money in all accounts; nil if the history tells.
  package var total: Int64?

  package var name: String { "bank" }
  package var keys: [Key<Self>] {
    [
      Key(
        "accounts", \.accounts, .integer(2...1_000),
        "For the workload `bank`: the number of accounts. Each begins with 10.")
    ]
  }
  package var functions: [Function] { [.transfer, .readBalances] }
  package var needsFinalReads: Bool { true }

  package func finalReads(after operations: UInt64) -> [Operation] {
    [
      Operation(
        .readBalances, value: .map(["accounts": .integer(Int64(accounts)), "initial": .integer(Self.initial)]))
    ]
  }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    guard choices.draw(for: number, 0, below: 2) == 0 else { return finalReads[0] }
    let from = choices.draw(for: number, 1, below: accounts)
    let to = (from + 1 + choices.draw(for: number, 2, below: accounts - 1)) % accounts
    let amount = 1 + choices.draw(for: number, 3, below: 5)
    let members = ["from": from, "to": to, "amount": amount, "initial": UInt64(Self.initial)]
    return Operation(.transfer, value: .map(members.mapValues { .integer(Int64($0)) }))
  }

  /// The balances in the order of their accounts' names. Jepsen's histories have a map.
  private static func balances(_ call: Call) -> [(key: String, value: Value)] {
    let value = call.outcome?.value ?? .null
    return value.list?.enumerated().map { ("\($0)", $1) } ?? value.members
  }

  package func check(_ history: History) -> WorkloadVerdict {
    let reads = history.calls.filter { $0.operation.function == .readBalances && $0.isOK }
    let transfers = history.calls.filter { $0.operation.function == .transfer && $0.outcome?.kind != .fail }
    guard let first = reads.first else { return .inconclusive("not checked: no read has succeeded") }
    // Jepsen's histories do not say what the bank began with, so their first read does.
    let initial = first.operation.value?["initial"]?.integer
    let count = initial == nil ? nil : first.operation.value?["accounts"]?.integer.map { min(max($0, 0), 1_000) }
    let start =
      count.map { (0..<$0).map { (key: "\($0)", value: Value.integer(initial ?? 0)) } } ?? Self.balances(first)
    // A read may leave out empty accounts.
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
        let words =
          names.contains(name) ? "\(value.brief) as the balance of account \(name)" : "the unknown account \(name)"
        return .violated(Anomaly("replies-are-valid", read, "returned \(words)"))
      }
      guard sum == total else {
        let concurrent = transfers.filter { $0.isOK && $0.call <= read.end && read.call <= $0.end }.prefix(3)
        let words = "returned balances with the total \(sum), but the bank has \(total)"
        return .violated(
          Anomaly("total-is-constant", read, words, besides: (count == nil ? [first] : []) + concurrent))
      }
      if !allowsDebts, let (name, value) = balances.first(where: { $0.value.integer ?? 0 < 0 }) {
        return .violated(
          Anomaly("no-balance-is-negative", read, "returned the balance \(value) for account \(name)"))
      }
      if read.isFinal, let initial, let anomaly = lostTransfer(read, transfers, initial: initial) {
        return .violated(anomaly)
      }
    }
    let done = transfers.filter { $0.isOK && $0.outcome?.value != .truth(false) }
    // Some transfer has to be under way during another operation.
    var end = (transfer: Int64.min, any: Int64.min)
    let overlaps = (done + reads).sorted { $0.call < $1.call }.contains { call in
      let isTransfer = call.operation.function == .transfer
      defer { end = (isTransfer ? max(end.transfer, call.end) : end.transfer, max(end.any, call.end)) }
      return call.call < (isTransfer ? end.any : end.transfer)
    }
    guard overlaps || count == nil else {
      return .inconclusive("no transfer overlapped another operation; use more clients or a higher rate")
    }
    return .held("\(HumanFormat.count(UInt64(reads.count), "read")) had the total \(total)")
  }

  /// A transfer that is lost as a whole leaves the total as it is.
  private func lostTransfer(_ read: Call, _ transfers: [Call], initial: Int64) -> Anomaly? {
    var bounds: [String: (least: Int128, most: Int128)] = [:]
    for transfer in transfers where transfer.outcome?.value != .truth(false) && transfer.call <= read.end {
      let amount = Int128(transfer.operation.value?["amount"]?.integer ?? 0)
      for (side, change) in [("from", -amount), ("to", amount)] {
        let name = "\(transfer.operation.value?[side] ?? .null)"
        let isCertain = transfer.end < read.call
        bounds[name, default: (0, 0)].least += isCertain ? change : min(change, 0)
        bounds[name, default: (0, 0)].most += isCertain ? change : max(change, 0)
      }
    }
    for (name, value) in Self.balances(read) {
      let (least, most) = (
        Int128(initial) + (bounds[name]?.least ?? 0), Int128(initial) + (bounds[name]?.most ?? 0)
      )
      guard !(least...most).contains(Int128(value.integer ?? 0)) else { continue }
      let expected = least == most ? "\(least)" : "between \(least) and \(most)"
      return Anomaly(
        "no-transfer-is-lost", read,
        "has \(value) in account \(name) at the end, but the transfers leave \(expected)")
    }
    return nil
  }
}
