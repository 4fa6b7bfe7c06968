import FaultlinePrimitives
import FaultlineTelemetry

/// Generates a workload's requests. Each request depends only on `number` and `choices`, so runs that differ in
/// anything else still issue the same requests.
public protocol RequestSource: Sendable {
  associatedtype Request: RecordedOperation
  associatedtype Response: RecordedOutcome

  func request(number: UInt64, choices: Choices) -> Request
}

/// A request source that encodes higher-level operations, such as a counter implemented as a list of increments.
package protocol HistoryRewritingSource {
  /// Rewrites the request events in `history` as events of the higher-level operations.
  func rewriteHistory(_ history: inout [HistoryEvent])
}

/// How an operation ended, in Jepsen's terms: `ok` if it took effect, `fail` if it did not and never will, and `info`
/// if this is unknown.
public enum OutcomeKind: String, Sendable, CaseIterable {
  case ok, fail, info
}

public protocol RecordedOperation: Sendable {
  /// The operation's name and its arguments, as shown in a history.
  var name: StaticText { get }
  var arguments: [(name: StaticText, value: Value)] { get }
  func fold(into digest: inout Digest)
}

public protocol RecordedOutcome: Sendable {
  var kind: OutcomeKind { get }
  /// The returned values, as shown in a history.
  var results: [(name: StaticText, value: Value)] { get }
  func fold(into digest: inout Digest)
}
