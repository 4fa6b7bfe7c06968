import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSystem
import FaultlineTelemetry

/// Runs a program that speaks Maelstrom's protocol on its standard input and output.
final class MaelstromNode: HostRole {
  /// The timeout for the program's response to an `init` or `topology` request.
  private static let responseTimeout = Nanoseconds.seconds(10)
  /// The maximum number of messages that the program may write at one instant.
  private static let maxMessages = 100_000
  /// The sender name that the simulator uses to initialize nodes. Clients are numbered from 1.
  private static let simulator = "c0"

  private let plan: MaelstromPlan
  private unowned let node: ClusterHost
  private let program: MaelstromSettings.Program
  private var process: HostedProcess?
  private var isInitialized = false
  /// The `init` or `topology` request that the program has not responded to yet.
  private(set) var pendingRequest: (type: String, number: Int64, until: Instant)?
  /// Whether the program has sent a message to another node.
  private var hasContactedNodes = false
  /// The messages queued until the program is initialized.
  private var waiting: [[UInt8]] = []
  private var sent: UInt64 = 0
  private var received: UInt64 = 0

  init(_ program: MaelstromSettings.Program, _ plan: MaelstromPlan, of node: ClusterHost) {
    self.node = node
    self.program = program
    self.plan = plan
  }

  func details(on host: HostContext) -> [(name: StaticText, value: Detail)] {
    [
      ("process", .word(isInitialized ? "runs" : "starts")), ("sent", .number(sent)),
      ("received", .number(received)),
    ]
      + (host.log.output.recent.last.map { [("last output", .text($0))] } ?? [])
  }

  var deadline: Instant { process == nil ? .zero : pendingRequest?.until ?? .never }

  func receive(_ line: LineMessage, on host: HostContext) {
    received += 1
    // A program may send requests to services or other nodes before it responds to `init`.
    let mayArrive = isInitialized || line.route == .service || line.route == .message && hasContactedNodes
    guard let process, mayArrive else { return waiting.append(line.line) }
    host.processes.write(line.line, to: process)
  }

  func advance(on host: HostContext) throws {
    guard let process else { return try start(on: host) }
    let errors = process.takeErrors()
    for line in errors {
      try host.log.write(line)
      host.log.takeAssertion(in: line)
    }
    let lines = process.takeLines()
    guard lines.count <= Self.maxMessages else {
      let type = (try? Value(json: lines[lines.count / 2]))?["body"]?["type"]?.text ?? ""
      throw ProcessFailure(
        violating: MessageBudget.invariant,
        "wrote \(lines.count) messages, such as `\(type)`, at a single instant of virtual time")
    }
    for line in lines where !line.isEmpty { try pass(line, on: host) }
    let hasCrashed = try node.checkCrashes(of: process, errors, allowed: [])
    if let end = process.end { try node.exit(after: end, of: process, isAllowed: hasCrashed) }
    guard let pendingRequest, pendingRequest.until <= host.clock else { return }
    let seconds = Self.responseTimeout.count / 1_000_000_000
    throw failure(
      "process-answers", "did not respond to `\(pendingRequest.type)` within \(seconds) s",
      .name(pendingRequest.type), on: host)
  }

  private func failure(_ invariant: StaticString, _ what: String, _ clue: Clue, on host: HostContext)
    -> ProcessFailure
  {
    let suffix =
      host.log.output.recent.last.map { ". Its last line on standard error is “\($0.prefix(300))”" } ?? ""
    return ProcessFailure(violating: invariant, what + suffix, clues: [clue])
  }

  // MARK: Simulator requests

  private func start(on host: HostContext) throws {
    var command = program.effectiveCommand
    command.isCovered = true
    process = try host.processes.launch(command, number: 0, hasInput: true, mergesOutput: false)
    let nodes = plan.names.prefix(plan.nodes).map(Value.text)
    sendRequest("init", number: 1, ["node_id": .text(host.name), "node_ids": .list(nodes)], on: host)
  }

  private func sendRequest(_ type: String, number: Int64, _ members: [String: Value], on host: HostContext) {
    guard let process else { preconditionFailure("a program must start before it receives requests") }
    pendingRequest = (type, number, host.clock + Self.responseTimeout)
    let body = members.merging(["type": .text(type), "msg_id": .integer(number)]) { $1 }
    host.processes.write(LineMessage(.request, from: Self.simulator, to: host.name, body).line, to: process)
  }

  private func handleResponse(_ body: Value, _ text: String, on host: HostContext) throws {
    guard let process, let request = pendingRequest, body["in_reply_to"]?.integer == request.number else { return }
    guard body["type"]?.text == "\(request.type)_ok" else {
      throw failure(
        "messages-are-valid",
        "responded to `\(request.type)` with '\(text)'; expected the type `\(request.type)_ok`",
        .name(request.type), on: host)
    }
    pendingRequest = nil
    guard !isInitialized else { return }
    isInitialized = true
    if let topology = plan.topology {
      let neighbors = (0..<plan.nodes).map { node in
        (
          plan.names[node],
          Value.list(topology.neighbors(of: node, among: plan.nodes).map { .text(plan.names[$0]) })
        )
      }
      sendRequest("topology", number: 2, ["topology": .map(Dictionary(uniqueKeysWithValues: neighbors))], on: host)
    }
    for line in exchange(&waiting, with: []) { host.processes.write(line, to: process) }
  }

  // MARK: Messages

  /// Validates a line written by the program and forwards it to its destination.
  private func pass(_ line: [UInt8], on host: HostContext) throws {
    let text = String(decoding: line.prefix(200), as: UTF8.self)
    func invalid(_ clue: Clue, _ what: String) -> ProcessFailure {
      failure("messages-are-valid", what, clue, on: host)
    }
    guard let message = try? Value(json: line) else {
      throw invalid(
        .kind("not-json"),
        "wrote a line to standard output that is not JSON: '\(text)'; log to standard error instead")
    }
    guard let receiver = message["dest"]?.text, let body = message["body"], body["type"]?.text != nil else {
      throw invalid(
        .kind("incomplete"), "wrote a message without `dest`, or without a `type` in its `body`: '\(text)'")
    }
    guard receiver != Self.simulator else { return try handleResponse(body, text, on: host) }
    guard let endpoint = plan.endpoint(named: receiver) else {
      throw invalid(.kind("unknown-receiver"), "wrote a message to '\(receiver)', which does not exist: '\(text)'")
    }
    let index = endpoint.host.index
    let route: LineMessage.Route =
      index < plan.nodes ? .message : index < plan.nodes + plan.clients ? .reply : .service
    sent += 1
    if route == .message { hasContactedNodes = true }
    host.send(LineMessage(route, line: line, body: body), to: endpoint)
  }
}
