import FaultlinePrimitives
import FaultlineTelemetry

/// The type of an operation, such as read or write. Each workload declares its functions, and each client declares
/// which ones it supports.
public struct Function: Hashable, Sendable {
  /// The function's name as recorded in histories.
  public let name: StaticText
  /// The data type that the function applies to, which distinguishes a set's `add` from a counter's.
  private let object: StaticText

  package init(_ name: StaticText, of object: StaticText) {
    self.name = name
    self.object = object
  }
}

/// A workload-level client request. A transaction is an operation whose value lists its steps.
public struct Operation: Hashable, Sendable {
  public var function: Function
  /// The key to operate on; nil if the workload has a single object.
  public var key: Value?
  /// The operation's argument; nil if its function takes no argument.
  public var value: Value?
  /// The expected value of a compare-and-set; `null` means that the key must be absent.
  public var expected: Value?
  /// The name of the node to send the request to; nil if the client chooses.
  package var server: String?
  /// The client's identifier for the thread that waits for the outcome.
  package var thread: Value?

  package init(_ function: Function, key: Value? = nil, value: Value? = nil, expected: Value? = nil) {
    self.function = function
    self.key = key
    self.value = value
    self.expected = expected
  }
}

/// The result of an operation: success, failure or unknown.
public struct Outcome: Hashable, Sendable {
  public let kind: OutcomeKind
  /// The value that the operation returned; nil if its function returns nothing. Reading a missing key returns
  /// `null`.
  public private(set) var value: Value?
  /// The reason why the operation failed or its outcome is unknown.
  public private(set) var error: String?
  /// What identifies the error regardless of its wording; nil if only the message in `error` does.
  package var errorClues: [Clue]?
  package private(set) var isMismatch = false
  /// The name of the node to which the client chose to send the request.
  package var server: String?
  /// The operation's argument, if the client derived it from client-side state, such as the offsets to poll from.
  package var argument: Value?

  package init(_ kind: OutcomeKind, value: Value? = nil, error: String? = nil) {
    self.kind = kind
    self.value = value
    self.error = error
  }

  package init(_ kind: OutcomeKind, because reason: FailureReason) {
    self.init(kind, error: reason.description)
    errorClues = reason.clues
  }

  /// The clues that tell the error from other errors.
  package var clues: [Clue] { errorClues ?? [.message(error ?? "")] }

  package static var timedOut: Outcome { Outcome(.info, because: .timeout) }

  /// The operation took effect and returned `value`.
  public static func ok(_ value: Value? = nil) -> Outcome { Outcome(.ok, value: value) }
  /// The operation did not take effect and never will.
  public static func failed(_ error: String) -> Outcome { Outcome(.fail, error: error) }
  /// The operation may have taken effect or may take effect later.
  public static func unknown(_ error: String) -> Outcome { Outcome(.info, error: error) }
  /// A compare-and-set found a value other than the expected one.
  public static var mismatch: Outcome {
    var outcome = Outcome(.ok)
    outcome.isMismatch = true
    return outcome
  }
}

extension Operation: RecordedOperation {
  public var name: StaticText { function.name }

  public var arguments: [(name: StaticText, value: Value)] {
    present(["key": key, "expected": expected, "value": value, "server": server.map(Value.text), "thread": thread])
  }

  public func fold(into digest: inout Digest) { digest.fold(name.description, arguments) }
}

extension Outcome: RecordedOutcome {
  public var results: [(name: StaticText, value: Value)] {
    present([
      "value": value, "result": isMismatch ? .text("mismatch") : nil, "error": error.map(Value.text),
      "argument": argument, "server": server.map(Value.text),
    ])
  }

  public func fold(into digest: inout Digest) { digest.fold(kind.rawValue, results) }
}

private func present(_ fields: KeyValuePairs<StaticText, Value?>) -> [(name: StaticText, value: Value)] {
  fields.compactMap { name, value in value.map { (name, $0) } }
}

extension Digest {
  fileprivate mutating func fold(_ word: String, _ fields: [(name: StaticText, value: Value)]) {
    fold(bytes: Array(word.utf8))
    for field in fields { fold(bytes: Array("\(field.name) \(field.value)".utf8)) }
  }
}
