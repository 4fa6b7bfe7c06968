import KeyValue
import Node
import Primitives
import Processes
import Telemetry

/// An operation of a key-value store, and the node to which a client's command sends it.
package struct ServerOperation: RecordedOperation {
  fileprivate let operation: KVOperation
  /// nil if the command does not use it.
  fileprivate let server: String?

  var kind: KVOperation.Kind { operation.kind }
  package var name: StaticText { operation.name }

  package var arguments: [(name: StaticText, value: HistoryValue)] {
    operation.arguments.filter { $0.name != "consistency" } + (server.map { [("server", .text($0))] } ?? [])
  }

  /// The arguments as they stand in a command. The absence of a key is an empty text.
  var placeholders: [String: String] {
    arguments.reduce(into: [:]) { values, argument in
      values["\(argument.name)"] =
        switch argument.value {
        case .text(let text): text
        case .integer(let number): "\(number)"
        case .list, .none: ""
        }
    }
  }

  package func fold(into digest: inout Digest) { operation.fold(into: &digest) }
}

package struct ServerRequests: RequestSource {
  package typealias Response = ServerOutcome

  let store: KVWorkload
  let client: ServerSettings.Client
  let servers: [String]

  package func request(number: UInt64, choices: Choices) -> ServerOperation {
    let operation = store.request(number: number, choices: choices)
    let server = servers[Int(choices.choose(.clientServer, Entities(number), 0, below: UInt64(servers.count)))]
    let isUsed = client.operations[operation.kind]?.command.line.contains("${server}") ?? false
    return ServerOperation(operation: operation, server: isUsed ? server : nil)
  }
}

package struct ServerOutcome: RecordedOutcome {
  package let kind: OutcomeKind
  package let results: [(name: StaticText, value: HistoryValue)]

  /// The results follow from the command's output, which is in the digest already.
  package func fold(into digest: inout Digest) { digest.fold(bytes: Array(kind.rawValue.utf8)) }
}

extension ServerOutcome {
  init(_ kind: OutcomeKind, error: String) { self.init(kind: kind, results: [("error", .text(error))]) }
}

/// The command for one kind of operation, and how its output tells the outcome.
struct OperationCommand: Hashable, Sendable {
  var command = ServerCommand.text("")
  var ok: TextPattern?
  var fail: TextPattern?
  /// A `get` has found no key, or a `cas` another value.
  var miss: TextPattern?

  /// - Parameter readsLists: whether a `get` returns a list or a set.
  func outcome(
    of kind: KVOperation.Kind, _ end: ProcessEnd, _ output: [String], _ errors: [String], readsLists: Bool
  ) throws -> ServerOutcome {
    let (text, all) = (output.joined(separator: "\n"), (output + errors).joined(separator: "\n"))
    if miss?.find(in: all) != nil {
      return ServerOutcome(kind: .ok, results: [kind == .get ? ("value", .none) : ("result", .text("mismatch"))])
    }
    let isFailed = fail?.find(in: all) != nil
    guard !isFailed, end == .exited(0), let answer = ok.map({ $0.find(in: text) }) ?? text else {
      let reason = (output + errors).last { !$0.isEmpty }.map { String($0.prefix(200)) }
      return ServerOutcome(isFailed ? .fail : .info, error: reason ?? "the command \(end)")
    }
    guard kind == .get else { return ServerOutcome(kind: .ok, results: []) }
    let words = answer.split { $0.isWhitespace || $0 == "," }
    let values = words.compactMap { Int64($0).map(HistoryValue.integer) }
    guard values.count == words.count, readsLists || values.count <= 1 else {
      throw ProcessFailure(
        violating: "output-is-valid",
        "ran `get`, which printed '\(answer.prefix(200))'; expected \(readsLists ? "integers" : "an integer") or nothing. "
          + "Unless the server has damaged the value, give `get` a pattern for `ok`, `absent` or `fail`")
    }
    let value: HistoryValue = values.isEmpty ? .none : readsLists ? .list(values) : values[0]
    return ServerOutcome(kind: .ok, results: [("value", value)])
  }
}

extension Purpose {
  static let clientServer = Purpose(83, "client-server")
}
