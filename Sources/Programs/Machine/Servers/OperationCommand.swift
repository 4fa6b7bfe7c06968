import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineWorkloads

/// The command for one function, and how its output tells the outcome.
struct OperationCommand: Hashable, Sendable {
  /// The functions that can have a command, with what it has to do. It has the placeholders that these words name.
  static let purposes: [(function: Function, words: String)] = [
    (.get, "prints the value of `${key}`"),
    (.put, "sets `${key}` to `${value}`"),
    (.delete, "removes `${key}`"),
    (.cas, "sets `${key}` to `${value}` if it is `${expected}`. It also needs `mismatch`"),
    (.append, "appends `${value}` to the list `${key}`"),
    (.add, "adds `${value}` to the set `${key}`"),
    (.generate, "prints a new identifier"),
    (.test, "runs tests, and has to exit with 0"),
  ]
  static let functions = purposes.map(\.function)

  var command = ServerCommand.text("")
  var ok: TextPattern?
  var fail: TextPattern?
  /// A `get` has found no key, or a `cas` another value.
  var miss: TextPattern?

  var namesServer: Bool { command.line.contains("${server}") }

  /// Test runners end with a count, and name the failures before it.
  private static func reason(ofFailedTest output: [String]) -> String {
    let lines = output.map { $0.split(whereSeparator: \.isWhitespace).joined(separator: " ") }.filter {
      !$0.isEmpty
    }
    // Go has the message in the next line.
    if let place = lines.firstIndex(where: { $0.hasPrefix("--- FAIL") }) {
      return lines[place...].prefix(2).joined(separator: " ")
    }
    guard let summary = lines.first(where: { $0.hasPrefix("FAILED ") }) else { return lines.last ?? "" }
    // pytest cuts its summary at the width of a terminal.
    guard let message = lines.first(where: { $0.hasPrefix("E ") }) else { return summary }
    return "\(summary.split(separator: " - ")[0]) -\(message.dropFirst())"
  }

  /// - Parameter readsLists: whether a `get` returns a list or a set.
  func outcome(of operation: Operation, _ end: ProcessEnd, _ output: [String], _ errors: [String], readsLists: Bool)
    throws
    -> Outcome
  {
    let text = output.joined(separator: "\n")
    let all = (output + errors).joined(separator: "\n")
    if operation.function == .test {
      guard end != .exited(0) else { return .ok() }
      let reason = Self.reason(ofFailedTest: output + errors)
      throw ProcessFailure(violating: "test-passes", "failed a test with “\(reason.prefix(300))”: it \(end)")
    }
    if miss?.find(in: all) != nil { return operation.function == .get ? .ok(.null) : .mismatch }
    let isFailed = fail?.find(in: all) != nil
    guard !isFailed, end == .exited(0), let answer = ok.map({ $0.find(in: text) }) ?? text else {
      let reason = (output + errors).last { !$0.isEmpty }.map { String($0.prefix(200)) }
      return Outcome(isFailed ? .fail : .info, error: reason ?? "the command \(end)")
    }
    if operation.function == .get { return .ok(try Self.integers(in: answer, readsLists: readsLists)) }
    // The other functions of a store have no result. That of any other function is the text.
    guard !Register.functions.contains(operation.function) else { return .ok() }
    guard !answer.isEmpty else { return .unknown("the command printed nothing") }
    // `07` and `7` are different identifiers.
    guard let number = Int64(answer), String(number) == answer else { return .ok(.text(answer)) }
    return .ok(.integer(number))
  }

  private static func integers(in answer: String, readsLists: Bool) throws -> Value {
    let words = answer.split { $0.isWhitespace || $0 == "," }
    let values = words.compactMap { Int64($0).map(Value.integer) }
    guard values.count == words.count, readsLists || values.count <= 1 else {
      throw ProcessFailure(
        violating: "output-is-valid",
        "ran `get`, which printed '\(answer.prefix(200))'; expected \(readsLists ? "integers" : "an integer") or nothing. "
          + "Unless the server has damaged the value, give `get` a pattern for `ok`, `absent` or `fail`")
    }
    return values.isEmpty ? .null : readsLists ? .list(values) : values[0]
  }
}

extension Purpose {
  static let clientServer = Purpose(83, "client-server")
}
