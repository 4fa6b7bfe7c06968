import FaultlineClients
import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineSystem
import FaultlineTelemetry
import FaultlineWorkloads

/// A client of nodes that speak Maelstrom's protocol. It sends each request once and waits for the reply.
final class MaelstromClient: Client {
  /// The request format for a function (https://github.com/jepsen-io/maelstrom/blob/main/doc/workloads.md).
  private struct Request: Sendable {
    let function: Function
    let type: String
    /// The request field that holds the operation's value.
    let argument: String?
    /// The reply field that holds the result.
    let result: String?

    init(_ function: Function, _ type: String, argument: String? = nil, result: String? = nil) {
      self.function = function
      self.type = type
      self.argument = argument
      self.result = result
    }
  }

  private static let requests = [
    Request(.echo, "echo", argument: "echo", result: "echo"),
    Request(.generate, "generate", result: "id"),
    Request(.broadcast, "broadcast", argument: "message"),
    Request(.readMessages, "read", result: "messages"),
    Request(.addElement, "add", argument: "element"),
    Request(.readSet, "read", result: "value"),
    Request(.addAmount, "add", argument: "delta"),
    Request(.readCounter, "read", result: "value"),
    Request(.get, "read", result: "value"),
    Request(.put, "write", argument: "value"),
    Request(.cas, "cas", argument: "to"),
    Request(.send, "send", argument: "msg", result: "offset"),
    Request(.poll, "poll", result: "msgs"),
    Request(.commitOffsets, "commit_offsets"),
    Request(.listOffsets, "list_committed_offsets", argument: "keys", result: "offsets"),
    Request(.listTransaction, "txn", argument: "txn", result: "txn"),
    Request(.registerTransaction, "txn", argument: "txn", result: "txn"),
  ]

  static let functions = requests.map(\.function)

  /// A node's response to a read of its replica.
  struct ReplicaRead: Sendable {
    let value: Value
    let requestedAt: Instant
    /// The operation and outcome of a monitoring read, or nil for a workload operation.
    var monitoringRead: (operation: Operation, outcome: Outcome)?
  }

  private struct PendingCall {
    let number: Int64
    /// The request ID, or nil for a read that only monitors propagation.
    let id: RequestID?
    let operation: Operation
    let request: Request
    let node: Int
    let sentAt: Instant
    let deadline: Instant
    /// The log offsets sent with the request.
    let offsets: Value?
  }

  /// The interval between the reads that monitor the propagation of changes to each node.
  private static let readInterval = Nanoseconds.milliseconds(500)
  /// The error codes that guarantee that the request had no effect.
  private static let definiteErrors: Set<Int64> = [1, 10, 11, 12, 14, 20, 21, 22, 30]

  private let plan: MaelstromPlan
  private let servers: [Int]
  private var lastCall: Int64 = 0
  private var turn = 0
  /// The pending calls, sorted by deadline.
  private var calls: [PendingCall] = []
  /// The time of the next round of reads that monitor propagation, or nil before the client's first step.
  private var nextMonitoringReadAt: Instant?
  /// The log offsets from which to continue reading. Reads that monitor propagation keep separate offsets for each
  /// node, keyed by node index. Workload operations share the entry whose key is nil.
  private var memories: [Int?: ClientMemory] = [:]
  // The results of the most recently received message.
  private(set) var reading: ReplicaRead?
  private(set) var problem: String?

  init(number: Int, _ plan: MaelstromPlan) {
    self.plan = plan
    servers = plan.servers(attributedToClient: number)
  }

  var details: [(name: StaticText, value: Detail)] { [("open calls", .number(UInt64(calls.count)))] }

  var deadline: Instant { min(nextMonitoringReadAt ?? .zero, calls.first?.deadline ?? .never) }

  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: HostContext) {
    turn += 1
    let node = operation.server.flatMap(plan.names.firstIndex) ?? servers[turn % servers.count]
    send(operation, to: node, for: request, timeout: probe?.timeout, on: host)
  }

  func advance(on host: HostContext) {
    while let first = calls.first, first.deadline <= host.clock {
      end(calls.removeFirst(), .timedOut, on: host)
    }
    guard nextMonitoringReadAt ?? .zero <= host.clock else { return }
    for read in nextMonitoringReadAt == nil ? [] : plan.monitoringReads {
      for server in servers { send(read, to: server, for: nil, on: host) }
    }
    nextMonitoringReadAt = plan.isReplicated ? host.clock + Self.readInterval : .never
  }

  private func send(
    _ operation: Operation, to node: Int, for id: RequestID?, timeout: Nanoseconds? = nil, on host: HostContext
  ) {
    guard let request = Self.requests.first(where: { $0.function == operation.function }) else {
      preconditionFailure("a scenario must use only functions that its client supports")
    }
    lastCall += 1
    var body: [String: Value] = ["type": .text(request.type), "msg_id": .integer(lastCall)]
    body["key"] = operation.key
    body["from"] = operation.expected
    body["offsets"] = memories[id == nil ? node : nil, default: plan.memory].argument(of: operation)
    if let argument = request.argument { body[argument] = operation.value }
    let deadline = host.clock + (timeout ?? plan.timeout)
    calls.insert(
      PendingCall(
        number: lastCall, id: id, operation: operation, request: request, node: node, sentAt: host.clock,
        deadline: deadline, offsets: body["offsets"]),
      at: calls.indices.partitioningIndex { calls[$0].deadline > deadline })
    host.send(
      LineMessage(.request, from: host.name, to: plan.names[node], body), to: Endpoint(NodeID(UInt32(node))))
  }

  // MARK: Replies

  func receive(_ line: LineMessage, on host: HostContext) {
    reading = nil
    problem = nil
    // Ignore a reply that arrives after the timeout. Its request already ended with an unknown outcome.
    guard let position = calls.firstIndex(where: { $0.number == line.body["in_reply_to"]?.integer }) else { return }
    let call = calls.remove(at: position)
    guard line.type != "error" else {
      return end(call, Self.outcome(ofError: line.body, call.request.function), on: host)
    }
    let result = call.request.result
    let value = result.flatMap { line.body[$0] }
    let shape = ResultShape(of: call.request.function)
    guard line.type == "\(call.request.type)_ok", result == nil || value.map(shape.fits) == true else {
      let member = result.map { ", and \(shape.rawValue) in `\($0)`" } ?? ""
      problem =
        "responded to `\(call.request.type)` with \(line.body.json); "
        + "expected the type `\(call.request.type)_ok`\(member)"
      return end(call, Outcome(.info, because: .init("malformed reply", code: "malformed-reply")), on: host)
    }
    if let value, plan.monitoringReads.contains(where: { $0.function == call.request.function }) {
      reading = ReplicaRead(value: value, requestedAt: call.sentAt)
    }
    memories[call.id == nil ? call.node : nil, default: plan.memory].remember(call.operation, .ok(value))
    end(call, .ok(value), on: host)
  }

  private static func outcome(ofError body: Value, _ function: Function) -> Outcome {
    let code = body["code"]?.integer ?? 13
    // A key that does not exist has no value.
    if function == .get, code == 20 { return .ok(.null) }
    // The comparison failed: the key is missing or has another value.
    if function == .cas, code == 20 || code == 22 { return .mismatch }
    let error = (code == 30 ? "conflict: " : "") + "\(code)" + (body["text"]?.text.map { " \($0)" } ?? "")
    return definiteErrors.contains(code) ? .failed(error) : .unknown(error)
  }

  private func end(_ call: PendingCall, _ outcome: Outcome, on host: HostContext) {
    var outcome = outcome
    outcome.server = plan.names[call.node]
    outcome.argument = call.offsets
    if let id = call.id {
      host.outbox.effects.append(.reply(id, outcome))
    } else if outcome.kind == .ok {
      reading?.monitoringRead = (call.operation, outcome)
    }
  }
}
