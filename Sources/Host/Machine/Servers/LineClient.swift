import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineTelemetry
import FaultlineWorkloads

/// A client backed by a long-running program, which reads one operation at a time as a JSON line and responds with
/// a `ClientMessage`. An `InProcessClient` can take the place of that program.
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
  /// Whether a kept program is still busy with an operation that has timed out.
  private var owesResponse = false
  private var waiting: ArraySlice<PendingCall> = []

  init(_ settings: ClientSetup, _ plan: Scenario.WorkloadPlan) {
    self.settings = settings
    self.plan = plan
    memory = ClientMemory(plan.operations.base)
  }

  var program: ServerSettings.Program? { settings.program }
  var startsProcesses: Bool { settings.client.builtIn?.inProcess == nil }

  /// Returns the client's default server, which it uses unless an operation specifies another.
  private func server(on host: MachineHost) -> String { settings.server(choice: UInt64(settings.number), on: host) }

  /// The client program's start time, shortly before the workload starts. Connecting in advance ensures that
  /// removing the first operation does not change the timing of later operations.
  private var startAt: Instant { plan.start - min(.milliseconds(100), plan.start - .zero) }

  var deadline: Instant {
    guard starts > 0 else { return startAt }
    let ownDeadline = (process as? InProcessClient)?.deadline ?? .never
    return min(current?.deadline ?? .never, waiting.first?.deadline ?? .never, ownDeadline)
  }

  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: MachineHost) throws {
    if probe?.reconnects == true, !settings.client.isKept {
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
    if let timeout = host.burstTimeout, let deadline = current?.deadline {
      current?.deadline = min(deadline, host.clock + timeout)
    }
    if current?.deadline ?? .never <= host.clock {
      owesResponse = settings.client.isKept
      try host.log(owesResponse ? "(timed out)" : "(killed at the timeout)", isNote: true)
      if !owesResponse {
        process = nil
        noteReplacement(on: host)
      }
      end(with: .timedOut, on: host)
    }
    while let first = waiting.first, first.deadline <= host.clock {
      let outcome = Outcome(.fail, because: .init("the client was busy until the timeout", code: "client-is-busy"))
      host.effects.append(.reply(waiting.removeFirst().request, outcome))
    }
    guard current == nil, !owesResponse, let next = waiting.popFirst() else { return }
    try send(next, on: host)
  }

  private func noteReplacement(on host: MachineHost) {
    if settings.client.builtIn == nil, current?.probe == nil, host.burstTimeout == nil {
      host.ledger.report.replacedClients += 1
    }
  }

  /// Launches the client program. `first` is the server to which the first operation is sent, or nil to use the
  /// client's default server.
  private func start(for first: String? = nil, on host: MachineHost) throws {
    defer { starts += 1 }
    if let kind = settings.client.builtIn?.inProcess {
      process = InProcessClient(
        kind, settings, timeout: plan.timeout, firstServer: first ?? server(on: host),
        seed: host.seeds.seed(ofProcess: starts), on: host)
      return host.wake()
    }
    var program = settings.program
    let command = settings.client.command ?? settings.client.builtIn?.command ?? .list([])
    let searchPath = [program.effectiveEnvironment["PYTHONPATH"], MachineImage.workingDirectory]
    program.environment["PYTHONPATH"] = searchPath.compactMap(\.self).joined(separator: ":")
    program.environment["FAULTLINE_SERVER"] = program.environment["FAULTLINE_SERVER"] ?? first ?? server(on: host)
    program.environment["FAULTLINE_OPTIONS"] = Value.map(settings.client.options.mapValues(Value.text)).json
    if settings.client.isKept { program.environment["FAULTLINE_KEEP_CLIENTS"] = "1" }
    if starts == 0 { try host.disk?.create("faultline_client.py", BuiltInClient.library) }
    if let script = settings.client.builtIn?.script {
      if starts == 0 { try host.disk?.create("client.py", script.source) }
      program.environment["FAULTLINE_TIMEOUT_NS"] = "\(plan.timeout.count)"
    }
    process = try program.launch(command, number: starts, hasInput: true, mergesOutput: false, on: host)
  }

  private func send(_ call: PendingCall, on host: MachineHost) throws {
    if process == nil { try start(for: call.operation.server, on: host) }
    guard let process else { return }
    var call = call
    let operation = call.operation
    let workload = plan.operations.base
    call.argument = memory.argument(of: operation)
    let timeout = call.probe?.timeout ?? host.burstTimeout
    call.deadline = host.clock + (timeout ?? plan.timeout)
    let burstServer = host.takeBurstServer(for: call.request, among: settings.servers)
    call.server = operation.server ?? burstServer ?? server(on: host)
    current = call
    let readsList = operation.function == .get && workload.readsLists
    var line: [String: Value] = [
      "workload": .text(workload.name), "f": .text(readsList ? "get_list" : "\(operation.name)"),
      "server": .text(call.server),
    ]
    if settings.passesContext { line["traceparent"] = .text(TraceReceiver.context(of: call.request)) }
    line["probe"] = timeout.map {
      .map(["timeout_ns": .integer($0.count), "reconnect": .truth(call.probe?.reconnects ?? false)])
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
    try host.readClient(process) { message in
      if message.hasReconnected { noteReplacement(on: host) }
      guard !exchange(&owesResponse, with: false) else { return }
      guard let current else { throw message.unexpected("one line for each operation") }
      var operation = current.operation
      operation.server = current.server
      var outcome = try message.outcome(of: operation, chosenBy: .workload)
      if let client = process as? InProcessClient { outcome.errorClues = client.lastError?.clues }
      end(with: outcome, on: host)
    }
    guard let end = process.end else { return }
    let failure = host.failure(after: end, of: process)
    guard let builtIn = settings.client.builtIn, let script = builtIn.script else {
      throw failure.attributedToClient
    }
    throw ProcessFailure(
      brokenClient: "\(failure.detail). The client `\(builtIn.rawValue)` needs \(script.requirement)")
  }

  private func end(with outcome: Outcome, on host: MachineHost) {
    guard let call = exchange(&current, with: nil) else { return }
    var outcome = outcome
    outcome.server = call.server
    outcome.argument = call.argument
    memory.remember(call.operation, outcome)
    host.complete(call.request, with: outcome)
  }
}
