import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineTelemetry
import FaultlineWorkloads

/// A client that is one program. It reads an operation as a JSON line, and answers with the outcome before it gets the next one:
///
///     {"f": "put", "key": "k1", "value": 3, "server": "n1", "workload": "register"}
///     {"type": "ok"}
///
/// A program that does not answer in time is killed, so that nothing of the operation is left in it, and starts again for the next one.
final class LineClient: HostRole {
  private struct Call {
    let request: RequestID
    let operation: Operation
    /// Until it is sent, when it fails for having waited too long. A final read waits as long as it takes.
    var deadline: Instant
    var argument: Value?
    var attempts = 0
  }

  /// A final read often finds a connection that a fault has broken.
  private static let attemptsOfFinalRead = 3

  private let settings: ServerSettings
  private let plan: Scenario.WorkloadPlan
  /// The server that it asks, except in final reads.
  private let server: String
  private var memory: ClientMemory
  private var process: (any HostedProcess)?
  private var starts: UInt64 = 0
  private var current: Call?
  private var waiting: ArraySlice<Call> = []

  /// - Parameter number: that of the client, from 0.
  init(_ settings: ServerSettings, _ plan: Scenario.WorkloadPlan, number: Int) {
    let servers = settings.client.servers ?? settings.nodes
    self.settings = settings
    self.plan = plan
    server = servers[number % servers.count]
    memory = ClientMemory(plan.operations.base)
  }

  /// The program starts a little before its first operation, so that connecting delays none. Leaving operations out then does not
  /// change the timing of the others.
  private var startAt: Instant { plan.start - min(.milliseconds(100), plan.start - .zero) }

  var deadline: Instant {
    starts == 0 ? startAt : min(current?.deadline ?? .never, waiting.first?.deadline ?? .never)
  }

  func begin(_ operation: Operation, _ request: RequestID, on host: MachineHost) throws {
    let isFinal = request.rawValue >= RequestID.firstFinal
    waiting.append(
      Call(request: request, operation: operation, deadline: isFinal ? .never : host.clock + plan.timeout))
    try advance(on: host)
  }

  func advance(on host: MachineHost) throws {
    if starts == 0 { try start(on: host) }
    try takeOutput(on: host)
    if current?.deadline ?? .never <= host.clock {
      try host.log("(killed at the timeout)")
      process = nil
      end(with: .unknown("timeout"), on: host)
    }
    while let first = waiting.first, first.deadline <= host.clock {
      host.effects.append(.reply(waiting.removeFirst().request, .failed("the client was busy until the timeout")))
    }
    guard current == nil, let next = waiting.popFirst() else { return }
    try send(next, on: host)
  }

  private func start(on host: MachineHost) throws {
    var (program, command) = (settings.program, settings.client.command ?? .list([]))
    program.environment.merge(["PYTHONPATH": MachineImage.workingFolder, "FAULTLINE_SERVER": server]) { own, _ in
      own
    }
    program.environment["FAULTLINE_OPTIONS"] = Value.map(settings.client.options.mapValues(Value.text)).json
    if starts == 0 { try host.disk?.create("faultline_client.py", ReadyClient.library) }
    if let ready = settings.client.ready {
      if starts == 0 { try host.disk?.create("client.py", ready.source) }
      command = ready.command
    }
    process = try program.launch(command, number: starts, hasInput: true, mergesOutput: false, on: host)
    starts += 1
  }

  private func send(_ call: Call, on host: MachineHost) throws {
    if process == nil { try start(on: host) }
    guard let process else { return }
    var call = call
    let (operation, workload) = (call.operation, plan.operations.base)
    call.argument = memory.argument(of: operation)
    call.deadline = host.clock + plan.timeout
    call.attempts += 1
    current = call
    let readsList = operation.function == .get && workload.functions.contains { $0 == .append || $0 == .add }
    var line: [String: Value] = [
      "workload": .text(workload.name), "f": .text(readsList ? "get_list" : "\(operation.name)"),
      "server": .text(operation.server ?? server),
    ]
    line["key"] = operation.key
    line["value"] = call.argument ?? operation.value
    line["expected"] = operation.expected
    let json = Value.map(line).json
    try host.log("[\(call.request.rawValue)] \(json)")
    host.write(Array(json.utf8), to: process)
  }

  private func takeOutput(on host: MachineHost) throws {
    guard let process else { return }
    for line in process.takeText() {
      try host.log(line)
      guard line.hasPrefix("{") else { continue }
      let json = Value(line: line)
      try ClientAssertion.check(json)
      guard let current, let json, let kind = json["type"]?.text.flatMap(OutcomeKind.init) else {
        let expected =
          current == nil
          ? "one line for each operation" : "a JSON object with the `type` ok, fail, info or violation"
        throw ProcessFailure(violating: "history-is-valid", "wrote '\(line.prefix(200))'; expected \(expected)")
      }
      let outcome =
        kind == .ok
        ? try Self.success(of: current.operation.function, json["value"])
        : Outcome(kind, error: json["error"]?.description)
      end(with: outcome, on: host)
    }
    let errors = process.takeErrors()
    for line in errors { try host.log("(standard error) \(line)") }
    guard let end = process.end else { return }
    try ClientAssertion.check(lastError: errors.last)
    let failure = host.failure(after: end, of: process)
    guard let ready = settings.client.ready else { throw failure }
    throw ProcessFailure(
      limit: "the ready client", "\(failure.detail). The client `\(ready.rawValue)` needs \(ready.requirement)")
  }

  private static func success(of function: Function, _ value: Value?) throws -> Outcome {
    switch (function, value) {
    case (.cas, .truth(let isEqual)): return isEqual ? .ok() : .mismatch
    case (.cas, _), (.get, nil):
      let expected = function == .cas ? "true, or false if the key had another value" : "what was read, or null"
      throw ProcessFailure(
        violating: "history-is-valid",
        "answered `\(function.name)` without a result; expected in `value` \(expected)")
    // A list to which nothing was appended is an absent key.
    case (.get, _): return .ok(value == .list([]) ? .null : value)
    default: return .ok(Register.functions.contains(function) ? nil : value)
    }
  }

  private func end(with outcome: Outcome, on host: MachineHost) {
    guard var call = exchange(&current, with: nil) else { return }
    var outcome = outcome
    outcome.server = call.operation.server ?? server
    outcome.argument = call.argument
    memory.remember(call.operation, outcome)
    let mayRepeat = outcome.kind == .fail || outcome.kind == .info && call.operation.function != .drain
    guard call.request.rawValue >= RequestID.firstFinal, mayRepeat, call.attempts < Self.attemptsOfFinalRead else {
      return host.effects.append(.reply(call.request, outcome))
    }
    call.deadline = .never
    waiting.insert(call, at: waiting.startIndex)
  }
}

/// A client's own check that has failed.
enum ClientAssertion {
  /// Throws if the line is `{"type": "violation", "error": "…"}`.
  static func check(_ line: Value?) throws {
    guard line?["type"] == "violation" else { return }
    throw ProcessFailure(violating: "client-assertion", "reported: \(line?["error"] ?? "an assertion has failed")")
  }

  /// Throws if these last words of a client that has ended are those of Python's or Node's `assert`.
  static func check(lastError line: String?) throws {
    guard let line, line.hasPrefix("AssertionError") else { return }
    let message = line.drop { $0 != ":" }.dropFirst(2)
    try check(.map(["type": "violation", "error": .text(message.isEmpty ? line : String(message))]))
  }
}
