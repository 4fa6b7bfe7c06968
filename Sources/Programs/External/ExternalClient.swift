import Node
import Primitives
import Processes
import Telemetry

/// A client of external nodes. It sends each request once and waits for the reply.
package struct ExternalClient: Sendable {
  /// What a node answered when the client read its copy of the data.
  struct Reading: Sendable {
    let node: Int
    let value: JSON
    let askedAt: Instant
    /// Where it began to read each log.
    let offsets: [String: Int64]
  }

  private struct Call: Sendable {
    let number: Int64
    /// nil for a reading that no request has asked for.
    let request: RequestID?
    let operation: ExternalOperation
    let node: Int
    let sentAt: Instant
    var offsets: [String: Int64] = [:]
  }

  private static let callTimer = TimerID(0)
  private static let readTimer = TimerID(1)
  /// The time between two readings of each node.
  private static let readInterval = Nanoseconds.milliseconds(500)

  private let name: String
  private let plan: ExternalPlan
  private let servers: [Int]
  private var lastCall: Int64 = 0
  private var turn = 0
  /// In the order of their ends.
  private var calls: [Call] = []
  /// For each log, where the client goes on to read it, and the same for the copy of each node.
  private var offsets: [String: Int64] = [:]
  private var copiedOffsets: [Int: [String: Int64]] = [:]
  private(set) var reading: Reading?
  private(set) var problem: ExternalProblem?

  init(number: Int, _ plan: ExternalPlan) {
    name = plan.names[plan.nodes + number]
    self.plan = plan
    servers = plan.servers(ofClient: number)
  }

  var openCalls: Int { calls.count }

  mutating func step(_ input: Input<External>, _ context: StepContext, _ effects: inout Effects<External>) {
    (reading, problem) = (nil, nil)
    switch input {
    case .started:
      calls = []
      if plan.workload.isReplicated { effects.append(.setTimer(Self.readTimer, after: Self.readInterval)) }
    case .request(let request, let operation):
      turn += 1
      call(servers[turn % servers.count], operation, for: request, context, &effects)
    case .message(let message, let sender): take(message.body, from: sender.host.index, &effects)
    case .timerFired(Self.readTimer):
      let reading = plan.workload == .kafka ? ExternalOperation.poll(plan.logs) : .readAll
      for server in servers { call(server, reading, for: nil, context, &effects) }
      effects.append(.setTimer(Self.readTimer, after: Self.readInterval))
    case .timerFired:
      while let first = calls.first, first.sentAt + plan.timeout <= context.monotonic {
        calls.removeFirst()
        reply(to: first, .info, .null, error: "timeout", &effects)
      }
      setTimer(context, &effects)
    default: break
    }
  }

  private mutating func call(
    _ node: Int, _ operation: ExternalOperation, for request: RequestID?, _ context: StepContext,
    _ effects: inout Effects<External>
  ) {
    lastCall += 1
    var call = Call(
      number: lastCall, request: request, operation: operation, node: node, sentAt: context.monotonic)
    var body = body(of: operation, &call)
    body["msg_id"] = .integer(lastCall)
    calls.append(call)
    effects.send(
      ExternalMessage(.request, from: name, to: plan.names[node], body), to: Endpoint(NodeID(UInt32(node))))
    if calls.count == 1 { setTimer(context, &effects) }
  }

  private func setTimer(_ context: StepContext, _ effects: inout Effects<External>) {
    guard let first = calls.first else { return }
    effects.append(.setTimer(Self.callTimer, after: first.sentAt + plan.timeout - context.monotonic))
  }

  private func body(of operation: ExternalOperation, _ call: inout Call) -> [String: JSON] {
    switch operation {
    case .echo(let text): return ["type": "echo", "echo": .text(text)]
    case .generate: return ["type": "generate"]
    case .add(let value):
      switch plan.workload {
      case .broadcast: return ["type": "broadcast", "message": .integer(value)]
      case .growingSet: return ["type": "add", "element": .integer(value)]
      default: return ["type": "add", "delta": .integer(value)]
      }
    case .readAll: return ["type": "read"]
    case .read(let key): return ["type": "read", "key": .integer(key)]
    case .write(let key, let value): return ["type": "write", "key": .integer(key), "value": .integer(value)]
    case .compareAndSet(let key, let expected, let new):
      return ["type": "cas", "key": .integer(key), "from": .integer(expected), "to": .integer(new)]
    case .send(let key, let message): return ["type": "send", "key": .text(key), "msg": .integer(message)]
    case .poll(let keys):
      let read = call.request == nil ? copiedOffsets[call.node] ?? [:] : offsets
      call.offsets = Dictionary(uniqueKeysWithValues: keys.map { ($0, read[$0] ?? 0) })
      return ["type": "poll", "offsets": .object(call.offsets.mapValues { .integer($0) })]
    case .commit:
      let read = offsets.filter { $0.value > 0 }
      return ["type": "commit_offsets", "offsets": .object(read.mapValues { .integer($0 - 1) })]
    case .listCommitted(let keys):
      return ["type": "list_committed_offsets", "keys": .list(keys.map { .text($0) })]
    }
  }

  // MARK: Replies

  private mutating func take(_ body: JSON, from node: Int, _ effects: inout Effects<External>) {
    // A reply after the timeout is too late. Its request has ended with an unknown outcome.
    guard let number = body["in_reply_to"]?.integer, let place = calls.firstIndex(where: { $0.number == number })
    else { return }
    let call = calls.remove(at: place)
    if body["type"] == "error" { return takeError(body, for: call, &effects) }
    guard let value = value(in: body, for: call.operation) else {
      problem = ExternalProblem(
        node: node,
        failure: ProcessFailure(
          violating: "replies-are-valid",
          "answered a request `\(call.operation.name)` with \(body.description); "
            + "expected \(expectation(for: call.operation))"))
      return reply(to: call, .info, .null, error: "malformed reply", &effects)
    }
    switch call.operation {
    case .poll where call.request == nil:
      Self.advance(&copiedOffsets[call.node, default: [:]], by: value)
      fallthrough
    case .readAll: reading = Reading(node: node, value: value, askedAt: call.sentAt, offsets: call.offsets)
    case .poll: Self.advance(&offsets, by: value)
    default: break
    }
    reply(to: call, .ok, value, &effects)
  }

  private func takeError(_ body: JSON, for call: Call, _ effects: inout Effects<External>) {
    let code = body["code"]?.integer ?? 13
    switch call.operation {
    // A key that does not exist has no value.
    case .read where code == 20: return reply(to: call, .ok, .null, &effects)
    // The node has compared, and found another value.
    case .compareAndSet where code == 20 || code == 22: return reply(to: call, .ok, .text("mismatch"), &effects)
    default: break
    }
    let error = "\(code)" + (body["text"]?.text.map { " \($0)" } ?? "")
    reply(to: call, Self.definiteErrors.contains(code) ? .fail : .info, .null, error: error, &effects)
  }

  /// The errors after which the request has certainly had no effect.
  private static let definiteErrors: Set<Int64> = [1, 10, 11, 12, 14, 20, 21, 22, 30]

  private func reply(
    to call: Call, _ kind: OutcomeKind, _ value: JSON, error: String? = nil,
    _ effects: inout Effects<External>
  ) {
    guard let request = call.request else { return }
    effects.append(
      .reply(
        request,
        ExternalOutcome(
          kind: kind, value: value, error: error, node: call.node, server: plan.names[call.node],
          offsets: call.offsets)))
  }

  /// The field of a reply that has its result, and what the field must be; nil if the reply only has a type.
  private func field(of operation: ExternalOperation) -> (name: String, kind: String)? {
    switch operation {
    case .echo: ("echo", "a string")
    case .generate: ("id", "any value")
    case .readAll:
      plan.workload == .broadcast
        ? ("messages", "an array") : ("value", plan.workload.isSet ? "an array" : "a number")
    case .read: ("value", "any value")
    case .send: ("offset", "a number")
    case .poll: ("msgs", "an object")
    case .listCommitted: ("offsets", "an object")
    case .add, .write, .compareAndSet, .commit: nil
    }
  }

  private func replyType(to operation: ExternalOperation) -> String {
    if case .add = operation, plan.workload == .broadcast { return "broadcast_ok" }
    return "\(operation.name)_ok"
  }

  private func expectation(for operation: ExternalOperation) -> String {
    "the type `\(replyType(to: operation))`"
      + (field(of: operation).map { ", and \($0.kind) in `\($0.name)`" } ?? "")
  }

  /// The result in a reply; nil if the reply is malformed.
  private func value(in body: JSON, for operation: ExternalOperation) -> JSON? {
    guard body["type"]?.text == replyType(to: operation) else { return nil }
    guard let field = field(of: operation) else { return .null }
    guard let value = body[field.name] else { return nil }
    switch field.kind {
    case "an array": return value.list.map { _ in value }
    case "a number": return value.integer.map { _ in value }
    case "an object": return value.object.map { _ in value }
    default: return value
    }
  }

  private static func advance(_ offsets: inout [String: Int64], by logs: JSON) {
    for (key, messages) in logs.object ?? [:] {
      let last = messages.list?.last?.list?.first?.integer
      if let last { offsets[key] = max(offsets[key] ?? 0, last == .max ? last : last + 1) }
    }
  }
}
