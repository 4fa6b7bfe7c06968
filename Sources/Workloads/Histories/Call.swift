import FaultlineNode

/// An operation in a history, from its invocation to its outcome.
package struct Call: Sendable {
  /// Its index in the history.
  package let place: Int
  package let number: UInt64
  package let client: String
  package let operation: Operation
  /// Whether a read was promised the current state.
  package let isCurrent: Bool
  /// nil if the history has none.
  package internal(set) var outcome: Outcome?
  /// When it began and ended, as in `History.Entry`.
  package let call: Int64
  package var end: Int64 { outcome?.kind == .info ? .max : stop }
  /// When its client stopped waiting, whatever the outcome.
  package internal(set) var stop = Int64.max

  package var isOK: Bool { outcome?.kind == .ok }
  /// Whether it is one of a run's final reads. The reads with which clients watch changes spread have far greater numbers.
  package var isFinal: Bool { (RequestID.firstFinal..<2 * RequestID.firstFinal).contains(number) }
  /// The node that was asked; nil if the history does not say.
  package var server: String? { outcome?.server ?? operation.server }
}

extension History {
  /// The invocations and outcomes of `calls`, in the order in which they happened. An invocation has no `outcome`. At one
  /// time, invocations come first, because operations that touch are concurrent.
  package var events: some Sequence<(call: Call, outcome: Outcome?)> {
    let invocations = calls.indices.map { (order: (operations[$0].call, 0, $0), place: $0, isEnd: false) }
    let ends = calls.indices.filter { calls[$0].outcome != nil }.map {
      (order: (operations[$0].end, 1, operations[$0].endPlace), place: $0, isEnd: true)
    }
    return (invocations + ends).sorted { $0.order < $1.order }.lazy.map { [calls] in
      (call: calls[$0.place], outcome: $0.isEnd ? calls[$0.place].outcome : nil)
    }
  }
}
