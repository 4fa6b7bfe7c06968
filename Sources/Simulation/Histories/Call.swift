import FaultlineNode

/// An operation in a history, from its invocation to its outcome.
package struct Call: Sendable {
  /// The operation's index in the history.
  package let position: Int
  package let number: UInt64
  package let client: String
  package let operation: Operation
  /// Whether the operation is guaranteed to observe the current state, unlike a session or stale read.
  package let isCurrent: Bool
  /// The operation's outcome, or nil if the history records none.
  package internal(set) var outcome: Outcome?
  /// The invocation time, in the same units as `History.Entry.call`.
  package let call: Int64
  package var end: Int64 { outcome?.kind == .info ? .max : stop }
  /// The time at which the client stopped waiting, regardless of the outcome.
  package internal(set) var stop = Int64.max

  package var isOK: Bool { outcome?.kind == .ok }
  /// Whether the operation is one of the run's final reads, which use a reserved range of request numbers. Reads
  /// that monitor propagation are numbered above that range and do not count.
  package var isFinal: Bool { (RequestID.firstFinal..<2 * RequestID.firstFinal).contains(number) }
  /// The node that the request was sent to, or nil if the history does not record it.
  package var server: String? { outcome?.server ?? operation.server }
}

extension History {
  /// The invocations and outcomes of `calls` in chronological order. An invocation has no `outcome`. At equal
  /// times, invocations come first, because operations whose intervals touch are concurrent.
  package var events: some Sequence<(call: Call, outcome: Outcome?)> {
    let invocations = calls.indices.map { (order: (operations[$0].call, 0, $0), position: $0, isEnd: false) }
    let ends = calls.indices.filter { calls[$0].outcome != nil }.map {
      (order: (operations[$0].end, 1, operations[$0].endPosition), position: $0, isEnd: true)
    }
    return (invocations + ends).sorted { $0.order < $1.order }.lazy.map { [calls] in
      (call: calls[$0.position], outcome: $0.isEnd ? calls[$0.position].outcome : nil)
    }
  }
}
