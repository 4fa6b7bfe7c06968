import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

// For both functions, the value is the client's current lock token, or `null` if it does not hold the lock.
extension Function {
  /// Acquires the lock and returns its fencing token, or confirms ownership if the client already holds it. Fails
  /// if the lock cannot be acquired or was lost.
  public static let acquire = Function("acquire", of: "lock")
  /// Releases the lock if the client holds it.
  public static let release = Function("release", of: "lock")
}

/// A workload in which clients compete for one lock. A client holds the lock from the completion of a successful
/// `acquire` until it invokes `release` or fails to confirm its ownership.
///
/// A lease-based lock cannot guarantee mutual exclusion if a client pauses. With fencing, it only needs to issue
/// increasing tokens, so that a resource can reject the earlier holder (Kleppmann, "How to do distributed locking",
/// 2016).
package struct Lock: Workload {
  static let plain = Lock(name: "lock", isFenced: false)
  static let fenced = Lock(name: "fenced-lock", isFenced: true)

  package let name: String
  private let isFenced: Bool

  package var functions: [Function] { [.acquire, .release] }
  package var probedFunctions: [Function] { [.acquire] }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    Operation(choices.draw(for: number, 0, below: 2) == 0 ? .acquire : .release)
  }

  package func argument(of operation: Operation, remembering memory: [String: Value]) -> Value? {
    memory["token"] ?? .null
  }

  package func remember(_ operation: Operation, _ outcome: Outcome, in memory: inout [String: Value]) {
    let token = outcome.value == .null ? nil : outcome.value
    memory["token"] = operation.function == .acquire && outcome.kind == .ok ? token ?? .truth(true) : nil
  }

  private static let searchBudget = 5_000_000

  package func check(_ history: History) -> WorkloadVerdict {
    let grants = history.calls.filter { $0.operation.function == .acquire && $0.isOK }
    if isFenced, let anomaly = Self.checkTokens(grants.filter { !$0.wasHolding }) { return .violated(anomaly) }
    if !history.calls.contains(where: { $0.outcome?.argument != nil }) {
      // Jepsen's clients do not report whether they hold the lock.
      switch Mutex(hasOwner: isFenced).search(history, budget: Self.searchBudget) {
      case .linearizable: break
      case .unexplained(let call): return .violated(Self.explain(call, grants))
      case .inconclusive: return .inconclusive("the linearizability search used up its budget")
      }
    } else if !isFenced, let anomaly = Self.checkHolders(history) {
      return .violated(anomaly)
    }
    guard Set(grants.map(\.client)).count > 1, Self.isContended(history) else {
      return .inconclusive(
        "the lock was not contended: no client acquired it after requesting it while another client held it")
    }
    if let refusal = Self.lastingRefusal(in: history, grants) {
      return .inconclusive(
        "the lock may be stuck: \(refusal.client) was refused after the holder had given it up, "
          + "and it never changed hands again")
    }
    return .passed("the lock was granted \(HumanFormat.count(UInt64(grants.count { !$0.wasHolding }), "time"))")
  }

  /// Whether the server reported that another client holds the lock. Such a response proves that the server is up,
  /// but not that the lock can be acquired.
  package static func isTaken(_ operation: Operation, _ outcome: Outcome) -> Bool {
    operation.function == .acquire && outcome.kind == .fail && outcome.error?.hasPrefix("conflict") == true
  }

  /// Returns an `acquire` that found the lock taken although its last holder had tried to release it.
  ///
  /// This is no violation, because the release may have failed, or a client whose request timed out may have held the
  /// lock. But the holder's later grants are no evidence that the lock works, because a server that cannot release
  /// it would give them too.
  private static func lastingRefusal(in history: History, _ grants: [Call]) -> Call? {
    let latestFirst = grants.sorted { $0.end > $1.end }
    let holder = latestFirst.first?.client
    guard let handOver = latestFirst.prefix(while: { $0.client == holder }).last else { return nil }
    var release: Call?
    var refusalAfterFailure: Call?
    for (call, outcome) in history.events where call.call >= handOver.end {
      if call.operation.function == .release {
        // This uses the invocation, because a call with an unknown outcome ends after all others.
        guard outcome == nil, call.client == holder, call.wasHolding else { continue }
        release = call
        // The earlier releases may have failed because of a fault.
        if call.isOK { refusalAfterFailure = nil }
      } else if call.outcome?.kind != .fail {
        release = nil
      } else if let outcome, let release, isTaken(call.operation, outcome), call.call > release.stop {
        if release.isOK { return call }
        refusalAfterFailure = call
      }
    }
    return refusalAfterFailure
  }

  private static func checkHolders(_ history: History) -> Anomaly? {
    // Each grant, with the next operation of its client if the client still held the lock then.
    var holdings: [(grant: Call, next: Call?)] = []
    var last: [String: Int] = [:]
    for call in history.calls where call.outcome?.argument != nil {
      if let position = last.removeValue(forKey: call.client), call.wasHolding { holdings[position].next = call }
      guard call.operation.function == .acquire, call.isOK else { continue }
      last[call.client] = holdings.count
      holdings.append((call, nil))
    }
    func end(_ next: Call) -> Int64 { next.operation.function == .release ? next.call : next.stop }
    var longest: (grant: Call, next: Call)?
    for (grant, next) in holdings.sorted(by: { $0.grant.end < $1.grant.end }) {
      if let longest, grant.end < end(longest.next), grant.client != longest.grant.client {
        let phrase = "gave the lock to \(grant.client) while \(longest.grant.client) held it"
        return Anomaly("one-holder-at-a-time", grant, phrase, related: [longest.grant, longest.next])
      }
      if let next, end(next) > longest.map({ end($0.next) }) ?? .min { longest = (grant, next) }
    }
    return nil
  }

  private static func checkTokens(_ grants: [Call]) -> Anomaly? {
    var tokens: [(token: Int64, grant: Call)] = []
    for grant in grants {
      let value = grant.outcome?.value ?? .null
      guard let token = (value["fence"] ?? value).integer else {
        return Anomaly(
          "replies-are-valid", grant, "returned \(value.brief) for `acquire`; expected a fencing token")
      }
      tokens.append((token, grant))
    }
    var latest: (token: Int64, grant: Call)?
    let sorted = tokens.sorted { $0.token < $1.token }
    for (position, (token, grant)) in sorted.enumerated() {
      if position > 0, sorted[position - 1].token == token {
        let other = sorted[position - 1].grant
        return Anomaly(
          "tokens-increase", grant, "gave the token \(token) to both \(other.client) and \(grant.client)",
          related: [other])
      }
      if let latest, grant.end < latest.grant.call {
        let phrase =
          "gave \(latest.grant.client) the token \(latest.token) after \(grant.client) had received \(token)"
        return Anomaly("tokens-increase", latest.grant, phrase, related: [grant])
      }
      if grant.call > latest?.grant.call ?? .min { latest = (token, grant) }
    }
    return nil
  }

  private static func isContended(_ history: History) -> Bool {
    var interested: Set<String> = []
    for (call, outcome) in history.events {
      if call.operation.function == .acquire, outcome == nil {
        interested.insert(call.client)
        if interested.count > 1 { return true }
      } else if call.operation.function == .release || outcome?.kind != .ok {
        interested.remove(call.client)
      }
    }
    return false
  }

  private static func explain(_ call: Call, _ grants: [Call]) -> Anomaly {
    let holder = grants.filter { $0.end <= call.end && $0.position != call.position }.max { $0.end < $1.end }
    let phrase =
      call.operation.function == .acquire
      ? "gave the lock to \(call.client) while \(holder?.client ?? "another client") held it"
      : "let \(call.client) release a lock that it did not hold"
    return Anomaly(
      "one-holder-at-a-time", call, "\(phrase), so the history is not linearizable",
      related: holder.map { [$0] } ?? [])
  }

  /// The mutex model from Knossos. If `hasOwner` is true, only the holder can release the lock.
  private struct Mutex: SequentialSpecification {
    let hasOwner: Bool
    var holder: String?

    mutating func apply(_ call: Call) -> Bool {
      let client = hasOwner ? call.client : ""
      let acquires = call.operation.function == .acquire
      return exchange(&holder, with: acquires ? client : nil) == (acquires ? nil : client)
    }
  }
}

extension Call {
  /// Whether the client held the lock when it began this operation.
  fileprivate var wasHolding: Bool { outcome?.argument ?? .null != .null }
}
