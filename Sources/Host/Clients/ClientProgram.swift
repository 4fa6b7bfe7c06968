import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime

/// A long-running program that responds to each line with one `ClientMessage`. It survives a timeout if its response
/// follows soon afterward. Otherwise it is replaced, because nothing else can end its operation.
final class ClientProgram {
  private enum State: Equatable {
    case idle, working
    /// The program still works on an operation that has timed out.
    case late(until: Instant)
  }

  /// The methods from which the program wants its operations to be built; nil if it performs them itself.
  private(set) var storeMethods: [String]?
  /// The servers on which a transaction has begun, and is not known to have ended.
  var openTransactions: Set<String> = []
  private let settings: ClientSettings
  private var process: HostedProcess?
  private var starts: UInt64 = 0
  private var state = State.idle
  /// The server of the current line.
  private var server = ""
  private var response: ClientMessage?
  private var mustReconnect = false
  private var wasReplaced = false

  init(_ settings: ClientSettings) { self.settings = settings }

  var isBusy: Bool { state != .idle }
  var deadline: Instant { if case .late(let end) = state { end } else { .never } }

  /// Launches the program, which connects to `server` in advance.
  package func start(for server: String, on host: HostContext) throws {
    if starts == 0 { try host.disk?.create("faultline_client.py", BuiltInClient.library) }
    if starts == 0, let script = settings.builtIn?.script { try host.disk?.create("client.py", script.source) }
    var command = host.prepare(settings.command ?? settings.builtIn?.command ?? .list([]))
    let searchPath = [command.environment["PYTHONPATH"], MachineImage.workingDirectory]
    command.environment["PYTHONPATH"] = searchPath.compactMap(\.self).joined(separator: ":")
    command.environment["FAULTLINE_SERVER"] = command.environment["FAULTLINE_SERVER"] ?? server
    let options = settings.options.mapValues { Value.text(host.expand(host.secrets.revealed(in: $0))) }
    command.environment["FAULTLINE_OPTIONS"] = Value.map(options).json
    if settings.isKept { command.environment["FAULTLINE_KEEP_CLIENTS"] = "1" }
    if settings.builtIn != nil { command.environment["FAULTLINE_BUILT_IN"] = "1" }
    openTransactions = []
    process = try host.processes.launch(command, number: starts, hasInput: true, mergesOutput: false)
    starts += 1
  }

  /// Sends an operation, or the call of a method on its behalf.
  func send(_ fields: [String: Value], for request: ClientRequest, on host: HostContext) throws {
    precondition(state == .idle, "a client program gets one line at a time")
    if process == nil { try start(for: request.server, on: host) }
    var line = fields
    line["server"] = .text(request.server)
    line["traceparent"] = request.traceparent.map(Value.text)
    line["timeout_ns"] = .integer((request.deadline - host.clock).count)
    if exchange(&mustReconnect, with: false) { line["reconnect"] = .truth(true) }
    server = request.server
    state = .working
    response = nil
    if let process { host.processes.write(Array(Value.map(line).json.utf8), to: process) }
  }

  func takeResponse() -> ClientMessage? { response.take() }

  /// Returns whether the program, or one of its connections, was replaced since the last call.
  func takeReplacement() -> Bool { exchange(&wasReplaced, with: false) }

  /// Closes the program's connections before its next line. Only a restart is certain to do that in any program.
  func reconnect() {
    if storeMethods == nil { process = nil } else { mustReconnect = true }
    openTransactions = []
  }

  /// Discards the response to the current line.
  func abandon(waitingUntil end: Instant) {
    // The operation may have left a transaction open.
    if storeMethods != nil, !settings.isKept { reconnect() }
    if state == .working { state = .late(until: settings.isKept ? .never : end) }
  }

  func read(on host: HostContext) throws {
    guard let process else { return }
    try host.readClient(process) { message in
      guard state != .idle else { throw message.unexpected("one line for each operation") }
      if message.hasReconnected { wasReplaced = true }
      if message.hasReconnected || message.isConflict { openTransactions.remove(server) }
      if let methods = message.storeMethods {
        storeMethods = methods
      } else if state == .working {
        response = message
      } else {
        try message.requireValidReply(from: server)
      }
      state = .idle
    }
    // A program may exit at a timeout of its own.
    if let end = process.end, deadline == .never { throw failure(after: end, of: process, on: host) }
    guard deadline <= host.clock || process.end != nil else { return }
    try host.log.write("(replaced, because it did not respond after the timeout either)", isNote: true)
    self.process = nil
    state = .idle
    wasReplaced = true
  }

  private func failure(after end: ProcessEnd, of process: HostedProcess, on host: HostContext) -> ProcessFailure {
    let failure = host.failure(after: end, of: process)
    guard let builtIn = settings.builtIn, let script = builtIn.script else { return failure.attributedToClient }
    return ProcessFailure(
      brokenClient: "\(failure.detail). The client `\(builtIn.rawValue)` needs \(script.requirement)")
  }
}

/// The store whose methods a program implements.
struct ProgramStore: Store {
  let session: ClientSession
  let program: ClientProgram
  let methods: [String]
  unowned let host: HostContext

  mutating func perform(_ request: ClientRequest) throws -> Value {
    // Otherwise the next commit would include the writes of a transaction that was reported as failed.
    if try session.call({ program.openTransactions.contains(session.server) }) as Bool {
      _ = try ClientError.failing { try invoke(.rollback, []) }
    }
    return try performOnStore(request)
  }

  func invoke(_ method: StoreMethod, _ arguments: [Value]) throws -> Value? {
    guard methods.contains(method.rawValue) else { return nil }
    _ = try session.call { () -> Bool? in
      let fields: [String: Value] = ["method": .text(method.rawValue), "arguments": .list(arguments)]
      try host.log.write(Value.map(fields).json)
      try program.send(fields, for: session.request, on: host)
      if method == .rollback { program.openTransactions.remove(session.server) }
      if method == .begin { program.openTransactions.insert(session.server) }
      return true
    }
    let result: Value = try session.call {
      let response = try program.takeResponse()?.result()
      if response != nil, method == .commit { program.openTransactions.remove(session.server) }
      // No workload writes an empty string. A client gets one from a connection that was closed too early.
      guard method == .get, response == "" else { return response }
      program.reconnect()
      throw ClientError.unknown(.init("the client read an empty string", code: "empty-value"))
    }
    return result
  }
}
