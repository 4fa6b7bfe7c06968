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
    var server = ""
    var attempts = 0
  }

  /// A final read often finds a connection that a fault has broken.
  private static let attemptsOfFinalRead = 3

  private let settings: ClientSetup
  private let plan: Scenario.WorkloadPlan
  private var memory: ClientMemory
  private var process: (any HostedProcess)?
  private var starts: UInt64 = 0
  private var current: Call?
  private var waiting: ArraySlice<Call> = []

  init(_ settings: ClientSetup, _ plan: Scenario.WorkloadPlan) {
    self.settings = settings
    self.plan = plan
    memory = ClientMemory(plan.operations.base)
  }

  var program: ServerSettings.Program? { settings.program }

  /// It keeps to one server, except in final reads.
  private func server(for request: RequestID, on host: MachineHost) -> String {
    settings.server(for: request, choice: UInt64(settings.number), on: host)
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
    let server = server(for: RequestID(0), on: host)
    program.environment.merge(["PYTHONPATH": MachineImage.workingFolder, "FAULTLINE_SERVER": server]) { own, _ in
      own
    }
    program.environment["FAULTLINE_OPTIONS"] = Value.map(settings.client.options.mapValues(Value.text)).json
    if starts == 0 { try host.disk?.create("faultline_client.py", ReadyClient.library) }
    if let ready = settings.client.ready {
      if starts == 0 { try host.disk?.create("client.py", ready.source) }
      command = ready.command
      program.environment["FAULTLINE_TIMEOUT_NS"] = "\(plan.timeout.count)"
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
    call.server = operation.server ?? server(for: call.request, on: host)
    current = call
    let readsList = operation.function == .get && workload.functions.contains { $0 == .append || $0 == .add }
    var line: [String: Value] = [
      "workload": .text(workload.name), "f": .text(readsList ? "get_list" : "\(operation.name)"),
      "server": .text(call.server),
    ]
    if settings.passesContext { line["traceparent"] = .text(TraceReceiver.context(of: call.request)) }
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
    guard let end = process.end else { return }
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
    outcome.server = call.server
    outcome.argument = call.argument
    memory.remember(call.operation, outcome)
    let mayRepeat = outcome.kind == .fail || outcome.kind == .info && call.operation.function != .drain
    guard call.request.rawValue >= RequestID.firstFinal, mayRepeat, call.attempts < Self.attemptsOfFinalRead else {
      return host.effects.append(.reply(call.request, host.secrets.masked(outcome)))
    }
    call.deadline = .never
    waiting.insert(call, at: waiting.startIndex)
  }
}

extension MachineHost {
  /// Logs the output of a client that stays alive, and passes on each line that is meant as JSON and is no assertion.
  ///
  /// - Throws: if a check of the client's own has failed.
  func readClient(_ process: any HostedProcess, _ take: (_ line: String, _ json: Value?) throws -> Void) throws {
    func failure(_ words: String) -> ProcessFailure {
      ProcessFailure(violating: "client-assertion", "reported: \(words)")
    }
    for line in process.takeText() {
      try log(line)
      guard line.hasPrefix("{"), !takeAssertion(in: line) else { continue }
      let json = Value(line: line)
      if json?["type"] == "violation" { throw failure("\(json?["error"] ?? "an assertion has failed")") }
      try take(line, json)
    }
    let errors = process.takeErrors()
    for line in errors {
      try log("(standard error) \(line)")
      takeAssertion(in: line)
    }
    // These are the last words after an `assert` of Python or Node.
    guard let end = process.end, end != .exited(0), let last = errors.last, last.hasPrefix("AssertionError") else {
      return
    }
    let message = last.drop { $0 != ":" }.dropFirst(2)
    throw failure(message.isEmpty ? last : String(message))
  }
}
