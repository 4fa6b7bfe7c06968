import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineTelemetry
import FaultlineWorkloads

/// A client backed by a long-running program, which reads one operation at a time as a JSON line and responds with
/// the outcome:
///
///     {"f": "put", "key": "k1", "value": 3, "server": "n1", "workload": "register"}
///     {"type": "ok"}
///
/// If the program times out, it is killed to discard the operation's state, and restarted for the next operation.
final class LineClient: HostRole {
  private struct PendingCall {
    let request: RequestID
    let operation: Operation
    /// The call's current deadline. It limits the time in the queue until the call is sent, and then the wait for
    /// the response.
    var deadline: Instant
    var argument: Value?
    var server = ""
    let probe: Probe?
  }

  private let settings: ClientSetup
  private let plan: Scenario.WorkloadPlan
  private var memory: ClientMemory
  private var process: (any HostedProcess)?
  private var starts: UInt64 = 0
  private var current: PendingCall?
  private var waiting: ArraySlice<PendingCall> = []

  init(_ settings: ClientSetup, _ plan: Scenario.WorkloadPlan) {
    self.settings = settings
    self.plan = plan
    memory = ClientMemory(plan.operations.base)
  }

  var program: ServerSettings.Program? { settings.program }

  /// Returns the client's default server, which it uses unless an operation specifies another.
  private func server(on host: MachineHost) -> String { settings.server(choice: UInt64(settings.number), on: host) }

  /// The client program's start time, shortly before the workload starts. Connecting in advance ensures that
  /// removing the first operation does not change the timing of later operations.
  private var startAt: Instant { plan.start - min(.milliseconds(100), plan.start - .zero) }

  var deadline: Instant {
    starts == 0 ? startAt : min(current?.deadline ?? .never, waiting.first?.deadline ?? .never)
  }

  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: MachineHost) throws {
    if probe?.reconnects == true {
      // A built-in client reconnects on request. Only a restart is certain to close the connections of any other program.
      if settings.client.builtIn == nil { process = nil }
      // A lock is lost with the connection, as after a timeout.
      memory.remember(operation, .unknown("reconnected"))
    }
    waiting.append(
      PendingCall(request: request, operation: operation, deadline: host.clock + plan.timeout, probe: probe))
    try advance(on: host)
  }

  func advance(on host: MachineHost) throws {
    if starts == 0 { try start(on: host) }
    try takeOutput(on: host)
    if current?.deadline ?? .never <= host.clock {
      try host.log("(killed at the timeout)")
      process = nil
      noteReplacement(on: host)
      end(with: .unknown("timeout"), on: host)
    }
    while let first = waiting.first, first.deadline <= host.clock {
      host.effects.append(.reply(waiting.removeFirst().request, .failed("the client was busy until the timeout")))
    }
    guard current == nil, let next = waiting.popFirst() else { return }
    try send(next, on: host)
  }

  private func noteReplacement(on host: MachineHost) {
    if settings.client.builtIn == nil, current?.probe == nil { host.ledger.report.replacedClients += 1 }
  }

  /// Launches the client program. `first` is the server to which the first operation is sent, or nil to use the
  /// client's default server.
  private func start(for first: String? = nil, on host: MachineHost) throws {
    var program = settings.program
    var command = settings.client.command ?? .list([])
    let searchPath = [program.effectiveEnvironment["PYTHONPATH"], MachineImage.workingDirectory]
    program.environment["PYTHONPATH"] = searchPath.compactMap(\.self).joined(separator: ":")
    program.environment["FAULTLINE_SERVER"] = program.environment["FAULTLINE_SERVER"] ?? first ?? server(on: host)
    program.environment["FAULTLINE_OPTIONS"] = Value.map(settings.client.options.mapValues(Value.text)).json
    if starts == 0 { try host.disk?.create("faultline_client.py", BuiltInClient.library) }
    if let builtIn = settings.client.builtIn {
      if starts == 0 { try host.disk?.create("client.py", builtIn.source) }
      command = builtIn.command
      program.environment["FAULTLINE_TIMEOUT_NS"] = "\(plan.timeout.count)"
    }
    process = try program.launch(command, number: starts, hasInput: true, mergesOutput: false, on: host)
    starts += 1
  }

  private func send(_ call: PendingCall, on host: MachineHost) throws {
    if process == nil { try start(for: call.operation.server, on: host) }
    guard let process else { return }
    var call = call
    let operation = call.operation
    let workload = plan.operations.base
    call.argument = memory.argument(of: operation)
    call.deadline = host.clock + (call.probe?.timeout ?? plan.timeout)
    call.server = operation.server ?? server(on: host)
    current = call
    let readsList = operation.function == .get && workload.functions.contains { $0 == .append || $0 == .add }
    var line: [String: Value] = [
      "workload": .text(workload.name), "f": .text(readsList ? "get_list" : "\(operation.name)"),
      "server": .text(call.server),
    ]
    if settings.passesContext { line["traceparent"] = .text(TraceReceiver.context(of: call.request)) }
    line["probe"] = call.probe.map {
      .map(["timeout_ns": .integer($0.timeout.count), "reconnect": .truth($0.reconnects)])
    }
    line["key"] = operation.key
    line["value"] = call.argument ?? operation.value
    line["expected"] = operation.expected
    let json = Value.map(line).json
    try host.log("[\(call.request.rawValue)] \(json)")
    host.write(Array(json.utf8), to: process)
  }

  private func takeOutput(on host: MachineHost) throws {
    guard let process else { return }
    try host.readClient(process) { line, json in
      if let current, json?["type"] == "malformed" { throw Self.malformed(current, "\(json?["error"] ?? "")") }
      if json?["replaced"] == .truth(true) { noteReplacement(on: host) }
      guard let current, let json, let kind = json["type"]?.text.flatMap(OutcomeKind.init) else {
        let expected =
          current == nil
          ? "one line for each operation" : "a JSON object with the `type` ok, fail, info or violation"
        throw ProcessFailure(brokenClient: "wrote '\(line.prefix(200))'; expected \(expected)")
      }
      let outcome =
        kind == .ok
        ? try Self.success(of: current, json["value"])
        : Outcome(kind, error: json["error"]?.description)
      end(with: outcome, on: host)
    }
    guard let end = process.end else { return }
    let failure = host.failure(after: end, of: process)
    guard let builtIn = settings.client.builtIn else { throw failure.attributedToClient }
    throw ProcessFailure(
      brokenClient: "\(failure.detail). The client `\(builtIn.rawValue)` needs \(builtIn.requirement)")
  }

  private static func malformed(_ call: PendingCall, _ reason: String) -> ProcessFailure {
    ProcessFailure(
      violating: "replies-are-valid",
      "got a successful response to `\(call.operation.name)` from \(call.server) that cannot be parsed: \(reason)")
  }

  private static func success(of call: PendingCall, _ value: Value?) throws -> Outcome {
    let function = call.operation.function
    let shape = ResultShape(of: function)
    // Go encodes an empty slice or map as null.
    if let value, value != .null || shape == .number, !shape.fits(value) {
      throw malformed(call, "found \(value.json.prefix(200)); expected \(shape.rawValue)")
    }
    switch (function, value) {
    case (.cas, .truth(let isEqual)): return isEqual ? .ok() : .mismatch
    case (.cas, _), (.get, nil):
      let expected = function == .cas ? "true, or false if the key had another value" : "the value read, or null"
      throw ProcessFailure(
        brokenClient: "responded to `\(function.name)` without a result; expected `value` to be \(expected)")
    case (.get, .text(let text)):
      guard Int64(text) != nil else { throw malformed(call, "found '\(text.prefix(200))'; expected an integer") }
      throw ProcessFailure(brokenClient: "responded to `get` with the string \"\(text)\"; expected a JSON number")
    // An empty list is equivalent to an absent key.
    case (.get, _): return .ok(value == .list([]) ? .null : value)
    default: return .ok(Register.functions.contains(function) ? nil : value)
    }
  }

  private func end(with outcome: Outcome, on host: MachineHost) {
    guard let call = exchange(&current, with: nil) else { return }
    var outcome = outcome
    outcome.server = call.server
    outcome.argument = call.argument
    memory.remember(call.operation, outcome)
    host.effects.append(.reply(call.request, host.secrets.masked(outcome)))
  }
}

extension MachineHost {
  /// Logs the output of a long-running client, and calls `take` for each line that looks like JSON and is not an
  /// assertion.
  ///
  /// - Throws: `ProcessFailure` if one of the client's own assertions failed.
  func readClient(_ process: any HostedProcess, _ take: (_ line: String, _ json: Value?) throws -> Void) throws {
    func failure(_ reason: String) -> ProcessFailure {
      ProcessFailure(violating: "client-assertion", "reported: \(reason)")
    }
    for line in process.takeText() {
      try log(line)
      guard line.hasPrefix("{"), !takeAssertion(in: line) else { continue }
      let json = Value(line: line)
      if json?["type"] == "violation" { throw failure("\(json?["error"] ?? "an assertion failed")") }
      try take(line, json)
    }
    let errors = process.takeErrors()
    for line in errors {
      try log("(standard error) \(line)")
      takeAssertion(in: line)
    }
    // Python and Node.js end their output with this line after a failed `assert`.
    guard let end = process.end, end != .exited(0), let last = errors.last, last.hasPrefix("AssertionError") else {
      return
    }
    let message = last.drop { $0 != ":" }.dropFirst(2)
    throw failure(message.isEmpty ? last : String(message))
  }
}
