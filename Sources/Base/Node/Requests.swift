import FaultlinePrimitives
import FaultlineTelemetry

/// The source of a workload's requests. Each request depends only on its `number` and on the choices, so that two runs
/// have the same requests whatever else differs.
public protocol RequestSource: Sendable {
  associatedtype Request: RecordedOperation
  associatedtype Response: RecordedOutcome

  func request(number: UInt64, choices: Choices) -> Request
}

/// A source whose requests stand for other operations, as a list of amounts can stand for a counter.
package protocol RestatingSource {
  /// Changes the events of the requests into those of the operations.
  func restate(_ history: inout [HistoryEvent])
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
