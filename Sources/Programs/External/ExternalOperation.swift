import KeyValue
import Node
import Primitives
import Processes
import Telemetry

/// What clients do with the nodes. The names and messages are those of Maelstrom's workloads
/// (https://github.com/jepsen-io/maelstrom/blob/main/doc/workloads.md).
package enum ExternalWorkload: String, CaseIterable, Sendable {
  case echo, broadcast, kafka
  case uniqueIDs = "unique-ids"
  case growingSet = "g-set"
  case growingCounter = "g-counter"
  case counter = "pn-counter"
  case store = "lin-kv"

  /// Whether each node has a copy of the same data, so that clients can watch how changes spread.
  var isReplicated: Bool { isCounter || isSet || self == .kafka }
  var isSet: Bool { self == .broadcast || self == .growingSet }
  var isCounter: Bool { self == .growingCounter || self == .counter }
}

/// A request of a client.
package enum ExternalOperation: Hashable, Sendable {
  case echo(String)
  case generate
  /// Adds an element to the set, or an amount to the counter.
  case add(Int64)
  /// Reads the whole set, or the counter.
  case readAll
  case read(key: Int64)
  case write(key: Int64, Int64)
  case compareAndSet(key: Int64, expected: Int64, new: Int64)
  case send(key: String, Int64)
  /// Reads the logs from where the client has read them before.
  case poll([String])
  /// Commits what the client has read.
  case commit
  case listCommitted([String])
}

extension ExternalOperation: RecordedOperation {
  package var name: StaticText {
    switch self {
    case .echo: "echo"
    case .generate: "generate"
    case .add: "add"
    case .readAll, .read: "read"
    case .write: "write"
    case .compareAndSet: "cas"
    case .send: "send"
    case .poll: "poll"
    case .commit: "commit_offsets"
    case .listCommitted: "list_committed_offsets"
    }
  }

  package var arguments: [(name: StaticText, value: HistoryValue)] {
    switch self {
    case .echo(let text): [("value", .text(text))]
    case .generate, .readAll, .commit: []
    case .add(let element): [("value", .integer(element))]
    case .read(let key): [("key", .integer(key))]
    case .write(let key, let value): [("key", .integer(key)), ("value", .integer(value))]
    case .compareAndSet(let key, let expected, let new):
      [("key", .integer(key)), ("expected", .integer(expected)), ("value", .integer(new))]
    case .send(let key, let message): [("key", .text(key)), ("value", .integer(message))]
    case .poll(let keys), .listCommitted(let keys): [("keys", .list(keys.map { .text($0) }))]
    }
  }

  package func fold(into digest: inout Digest) { digest.fold(bytes: Array("\(self)".utf8)) }
}

/// How a request ended.
package struct ExternalOutcome: RecordedOutcome {
  package let kind: OutcomeKind
  /// What the node has answered, such as the value that was read; `null` if nothing.
  let value: JSON
  /// Why the request has failed, or why its outcome is unknown.
  let error: String?
  /// The node to which the request was sent.
  let node: Int
  let server: String
  /// Where a poll began to read each log.
  let offsets: [String: Int64]

  package var results: [(name: StaticText, value: HistoryValue)] { answer + [("server", .text(server))] }

  private var answer: [(name: StaticText, value: HistoryValue)] {
    if let error { return [("error", .text(error))] }
    guard value != .null else { return [] }
    if value == "mismatch" { return [("result", .text("mismatch"))] }
    return [("value", HistoryValue(value))]
  }

  package func fold(into digest: inout Digest) { digest.fold(bytes: Array(kind.rawValue.utf8) + value.bytes) }
}

/// Makes the requests of a workload.
package struct ExternalRequests: RequestSource {
  package typealias Request = ExternalOperation
  package typealias Response = ExternalOutcome

  let workload: ExternalWorkload
  /// The operations of the workload `lin-kv`, and the number of keys of `kafka`.
  let store: KVWorkload

  package func request(number: UInt64, choices: Choices) -> ExternalOperation {
    let value = Int64(number)
    func choose(_ occurrence: UInt64, below bound: UInt64) -> UInt64 {
      choices.choose(.externalOperation, Entities(number), occurrence, below: bound)
    }
    switch workload {
    case .echo: return .echo("please echo \(number)")
    case .uniqueIDs: return .generate
    case .store: return ExternalOperation(store.request(number: number, choices: choices))
    case .broadcast, .growingSet: return choose(0, below: 2) == 0 ? .add(value) : .readAll
    case .growingCounter: return choose(0, below: 2) == 0 ? .add(Int64(choose(1, below: 5))) : .readAll
    case .counter: return choose(0, below: 2) == 0 ? .add(Int64(choose(1, below: 10)) - 5) : .readAll
    case .kafka:
      let keys = (0..<store.keys.count).map(ExternalPlan.log)
      switch choose(0, below: 20) {
      case 0..<10: return .send(key: keys[Int(choose(1, below: UInt64(keys.count)))], value)
      case 10..<17: return .poll(keys)
      case 17..<19: return .commit
      default: return .listCommitted(keys)
      }
    }
  }
}

extension ExternalOperation {
  /// The same operation with numbers as keys and values.
  fileprivate init(_ operation: KVOperation) {
    func number(_ value: [UInt8]?) -> Int64 {
      value.map { $0.prefix(8).reversed().reduce(0) { $0 << 8 | Int64($1) } } ?? 0
    }
    let key = Int64(String(decoding: operation.key.bytes.dropFirst(), as: UTF8.self)) ?? 0
    switch operation {
    case .get: self = .read(key: key)
    case .compareAndSet(_, let expected, let new):
      self = .compareAndSet(key: key, expected: number(expected), new: number(new))
    case .put(_, let value): self = .write(key: key, number(value))
    case .append, .add, .delete: preconditionFailure("a scenario has only operations that its workload can send")
    }
  }
}

extension Purpose {
  static let externalOperation = Purpose(81, "external-operation")
}
