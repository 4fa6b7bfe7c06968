import FaultlineHistories
import FaultlineNode
import FaultlineProcesses
import FaultlineRuntime
import FaultlineWorkloads

/// A JSON line from a long-running or self-reporting client. See docs/reference/client-protocol.md.
package struct ClientMessage {
  /// The party that chose an operation.
  package enum Chooser: Sendable {
    /// The workload knows what the operation can return, so the result is validated.
    case workload
    /// A self-reporting client may store any JSON value.
    case client
  }

  package enum Kind: String { case invoke, ok, fail, info, malformed, violation, store }

  /// The operations that a client can choose. `read` and `write` are Jepsen's names.
  private static let functions: [String: Function] = [
    "get": .get, "get_list": .get, "read": .get, "put": .put, "write": .put, "delete": .delete, "append": .append,
    "cas": .cas, "txn": .listTransaction,
  ]
  private static let maxQuotedLength = 200

  package let line: String
  private let fields: Value
  private let kind: Kind

  /// Parses a line.
  ///
  /// - Throws: `ProcessFailure` if the line has no known type, or reports that one of the client's checks failed.
  package init(_ line: String) throws(ProcessFailure) {
    guard let fields = Value(line: line), let kind = fields["type"]?.text.flatMap(Kind.init) else {
      throw Self.unexpected(line, "a JSON object with the `type` invoke, ok, fail, info, malformed or violation")
    }
    if kind == .violation { throw Self.failedAssertion(fields["error"]?.description) }
    self.line = line
    self.fields = fields
    self.kind = kind
  }

  /// Creates the message that a program would write.
  package init(_ kind: Kind, _ field: String, _ value: Value) {
    self.kind = kind
    fields = .map(["type": .text(kind.rawValue), field: value])
    line = fields.json
  }

  /// The methods of a program that leaves the workloads to Faultline; nil for any other message.
  var storeMethods: [String]? { kind == .store ? fields["methods"]?.elements.map(\.description) ?? [] : nil }
  package var isInvocation: Bool { kind == .invoke }
  /// The client's identifier for the thread that performs the operation.
  package var thread: Value? { fields["process"] }
  /// Whether the client replaced its connection after the operation.
  package var hasReconnected: Bool { fields["replaced"] == .truth(true) }

  /// Throws if the message says that a response could not be parsed. That counts even after a timeout.
  func requireValidReply(from server: String) throws(ProcessFailure) {
    guard kind == .malformed else { return }
    throw ProcessFailure(
      violating: "replies-are-valid",
      "got a late response from \(server) that cannot be parsed: \(fields["error"]?.description ?? "")", clues: [])
  }

  var isConflict: Bool { kind == .fail && fields["error"]?.text?.hasPrefix("conflict") == true }

  /// Returns the failure of a client that wrote this message instead of what was expected.
  func unexpected(_ expected: String) -> ProcessFailure { Self.unexpected(line, expected) }

  private static func unexpected(_ line: String, _ expected: String) -> ProcessFailure {
    ProcessFailure(brokenClient: "wrote '\(line.prefix(maxQuotedLength))'; expected \(expected)")
  }

  fileprivate static func failedAssertion(_ reason: String?) -> ProcessFailure {
    ProcessFailure(
      violating: "client-assertion", "reported: \(reason ?? "an assertion failed")", clues: [.message(reason ?? "")]
    )
  }

  /// Converts an empty list to null, because a key with an empty list is equivalent to an absent key.
  private static func normalized(_ value: Value) -> Value { value == .list([]) ? .null : value }

  // MARK: Invocations

  /// Decodes the operation that an `invoke` message starts.
  package func operation() throws(ProcessFailure) -> Operation {
    precondition(isInvocation, "only an invocation describes an operation")
    guard let function = fields["f"]?.text.flatMap({ Self.functions[$0] }) else {
      throw unexpected("get, put, delete, append, cas or txn in `f`")
    }
    var operation = Operation(function, key: function == .listTransaction ? nil : fields["key"] ?? .null)
    operation.server = fields["server"]?.description
    operation.thread = thread
    if function == .cas {
      let (old, new) = try comparison()
      operation.expected = Self.normalized(old)
      operation.value = Self.normalized(new)
    } else if function != .get, function != .delete {
      guard let written = fields["value"] else { throw unexpected("a `value`") }
      operation.value = Self.normalized(written)
    }
    return operation
  }

  /// Decodes the arguments of a `cas`, which are either in `expected` and `value`, or a pair in `value`.
  private func comparison() throws(ProcessFailure) -> (old: Value, new: Value) {
    let expected = fields["expected"]
    if let pair = fields["value"]?.list, pair.count == 2, expected == nil || expected == pair[0] {
      return (pair[0], pair[1])
    }
    guard let expected, let new = fields["value"] else {
      throw unexpected("the old value in `expected` and the new value in `value`")
    }
    return (expected, new)
  }

  // MARK: Outcomes

  /// Decodes the outcome of `operation`, which the client sent to `operation.server`.
  package func outcome(of operation: Operation, chosenBy chooser: Chooser) throws(ProcessFailure) -> Outcome {
    let error = fields["error"]?.description
    switch kind {
    case .ok:
      if chooser == .workload { try validateResult(of: operation) }
      return try success(of: operation, chosenBy: chooser)
    case .fail, .info:
      var outcome = Outcome(kind == .fail ? .fail : .info, error: error)
      outcome.errorClues = errorClues
      return outcome
    case .malformed: throw Self.malformed(operation, error ?? "")
    case .invoke, .violation, .store: throw unexpected("the outcome of the last operation")
    }
  }

  private var errorClues: [Clue]? {
    guard let code = fields["code"], code != .null, code != "" else { return nil }
    return [.name("\(code)")]
  }

  /// Returns the result of a store's method, or throws its error as a `ClientError`.
  package func result() throws -> Value {
    let error = fields["error"]?.description ?? ""
    let reason = FailureReason(error, errorClues ?? [.message(error)])
    switch kind {
    case .ok: return fields["value"] ?? .null
    case .fail: throw ClientError.failed(reason)
    case .info: throw ClientError.unknown(reason)
    case .malformed: throw ClientError.malformed(error)
    case .invoke, .violation, .store: throw unexpected("the outcome of the last call")
    }
  }

  private func success(of operation: Operation, chosenBy chooser: Chooser) throws(ProcessFailure) -> Outcome {
    let result = fields["value"]
    switch operation.function {
    case .cas:
      // A client that stores Booleans may be repeating one of its arguments, as Jepsen's clients do.
      let mayBeArgument = result == operation.expected || result == operation.value
      return result == .truth(false) && !mayBeArgument ? .mismatch : .ok()
    case .get,
      .listTransaction where chooser == .client:
      guard let result else { throw unexpected("the `value` that was read, or null") }
      return .ok(Self.normalized(result))
    default: return .ok(Register.functions.contains(operation.function) ? nil : result)
    }
  }

  /// Rejects a result that the workload cannot have caused, and blames either the server or the client.
  private func validateResult(of operation: Operation) throws(ProcessFailure) {
    let result = fields["value"]
    let shape = ResultShape(of: operation.function)
    // Go encodes an empty slice or map as null.
    if let result, result != .null || shape == .number, !shape.fits(result) {
      throw Self.malformed(
        operation, "found \(result.json.prefix(Self.maxQuotedLength)); expected \(shape.rawValue)")
    }
    if operation.function == .cas, result != .truth(true), result != .truth(false) {
      throw unexpected("`value` to be true, or false if the key had another value")
    }
    guard operation.function == .get, let text = result?.text else { return }
    guard Int64(text) != nil else {
      throw Self.malformed(operation, "found '\(text.prefix(Self.maxQuotedLength))'; expected an integer")
    }
    throw unexpected("a JSON number in `value`, not a string")
  }

  private static func malformed(_ operation: Operation, _ reason: String) -> ProcessFailure {
    let server = operation.server ?? "a server"
    return ProcessFailure(
      violating: "replies-are-valid",
      "got a successful response to `\(operation.name)` from \(server) that cannot be parsed: \(reason)",
      clues: [.name(operation.name.description)])
  }
}

extension HostContext {
  /// Logs the output of a client program, and calls `take` for each line that looks like JSON and is not an
  /// assertion.
  ///
  /// - Throws: `ProcessFailure` if the client violated the protocol, or one of its own assertions failed.
  func readClient(_ process: HostedProcess, _ take: (ClientMessage) throws -> Void) throws {
    for line in process.takeText() {
      try log.write(line)
      guard line.hasPrefix("{"), !log.takeAssertion(in: line) else { continue }
      try take(ClientMessage(line))
    }
    let errors = process.takeErrors()
    for line in errors {
      try log.write("(standard error) \(line)")
      log.takeAssertion(in: line)
    }
    // Python and Node.js end their output with this line after a failed `assert`.
    guard let end = process.end, end != .exited(0), let last = errors.last, last.hasPrefix("AssertionError") else {
      return
    }
    let message = last.drop { $0 != ":" }.dropFirst(2)
    throw ClientMessage.failedAssertion(message.isEmpty ? last : String(message))
  }
}

extension Workload {
  /// Whether `get` returns a list or a set, and not a single value.
  var readsLists: Bool { functions.contains { $0 == .append || $0 == .add } }
}
