import FaultlinePrimitives
import FaultlineTelemetry

/// What an operation does. Each workload declares its functions, and each client says which of them it has.
public struct Function: Hashable, Sendable {
  /// The name in histories.
  public let name: StaticText
  /// Tells apart functions with the same name, such as `add` of a set and of a counter.
  private let object: StaticText

  package init(_ name: StaticText, of object: StaticText) {
    self.name = name
    self.object = object
  }
}

/// What a client asks for, in the terms of a workload. A transaction is a function whose value lists its steps.
public struct Operation: Hashable, Sendable {
  public var function: Function
  /// nil if the workload has a single object.
  public var key: Value?
  /// The argument; nil if the function has none.
  public var value: Value?
  /// What a compare-and-set expects; `null` expects that the key is absent.
  public var expected: Value?
  /// The name of the node that is asked; nil if the client chooses it.
  package var server: String?
  /// A client's own name for the thread that waits for the outcome.
  package var thread: Value?

  package init(_ function: Function, key: Value? = nil, value: Value? = nil, expected: Value? = nil) {
    self.function = function
    self.key = key
    self.value = value
    self.expected = expected
  }
}

/// How an operation has ended.
public struct Outcome: Hashable, Sendable {
  public let kind: OutcomeKind
  /// The result; nil if the function has none. A read of an absent key gives `null`.
  public private(set) var value: Value?
  /// Why the operation has failed, or why its outcome is unknown.
  public private(set) var error: String?
  package private(set) var isMismatch = false
  /// The name of the node that the client has chosen.
  package var server: String?
  /// The argument, if the client has taken it from its own state, such as the offsets from which it polls.
  package var argument: Value?

  package init(_ kind: OutcomeKind, value: Value? = nil, error: String? = nil) {
    self.kind = kind
    self.value = value
    self.error = error
  }

  /// The operation has taken effect, and has this result.
  public static func ok(_ value: Value? = nil) -> Outcome { Outcome(.ok, value: value) }
  /// The operation has had no effect, and never will.
  public static func failed(_ error: String) -> Outcome { Outcome(.fail, error: error) }
  /// The operation may have taken effect, or may still.
  public static func unknown(_ error: String) -> Outcome { Outcome(.info, error: error) }
  /// A compare-and-set has found another value than it expected.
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
