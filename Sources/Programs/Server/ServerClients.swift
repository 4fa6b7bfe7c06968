import Node
import Primitives
import Processes

/// A client that runs one command for each operation. The operation lasts from the start of the command to its end.
final class CommandClient: HostRole {
  private struct Call {
    let request: RequestID
    let operation: ServerOperation
    let command: OperationCommand
    let process: VirtualProcess
    let deadline: Instant
    var output: [String] = []
    var errors: [String] = []
  }

  /// Each operation is a real process.
  private static let mostCalls = 100

  private let settings: ServerSettings
  private let timeout: Nanoseconds
  private let readsLists: Bool
  /// In the order of their deadlines.
  private var calls: [Call] = []

  init(_ settings: ServerSettings, timeout: Nanoseconds, readsLists: Bool) {
    self.settings = settings
    self.timeout = timeout
    self.readsLists = readsLists
  }

  var deadline: Instant { calls.first?.deadline ?? .never }

  func begin(_ operation: ServerOperation, _ request: RequestID, on host: ServerHost) throws {
    guard let command = settings.client.operations[operation.kind] else {
      preconditionFailure("a scenario has a command for each operation of its workload")
    }
    guard calls.count < Self.mostCalls else {
      throw ProcessFailure(
        limit: "\(Self.mostCalls) commands at a time",
        "was to run another command; give the workload more clients, a lower rate or a shorter timeout")
    }
    let values = operation.placeholders
    try host.log("[\(request.rawValue)] $ \(host.expand(command.command.line, values))")
    let process = try host.launch(
      command.command, settings.program, number: request.rawValue, values, mergesOutput: false)
    calls.append(
      Call(
        request: request, operation: operation, command: command, process: process, deadline: host.clock + timeout)
    )
  }

  func advance(on host: ServerHost, _ effects: inout Effects<Server>) throws {
    for var call in exchange(&calls, with: []) {
      let (output, errors) = (call.process.takeText(), call.process.takeErrors())
      for line in output + errors { try host.log("[\(call.request.rawValue)] \(line)") }
      call.output += output
      call.errors += errors
      if let end = call.process.end {
        // A shell exits with 127 if it does not find a program.
        if end.hangs || end == .exited(127) {
          throw host.failure(after: end, of: call.process, subject: "ran a command that ")
        }
        let outcome = try call.command.outcome(
          of: call.operation.kind, end, call.output, call.errors, readsLists: readsLists)
        effects.append(.reply(call.request, outcome))
      } else if call.deadline <= host.clock {
        try host.log("[\(call.request.rawValue)] (killed at the timeout)")
        effects.append(.reply(call.request, ServerOutcome(.info, error: "timeout")))
      } else {
        calls.append(call)
      }
    }
  }
}

/// A client that is one program, which chooses its operations and reports them on its output (`ReportedHistory`).
final class ProgramClient: HostRole {
  private let settings: ServerSettings
  private let stop: Instant
  private var process: VirtualProcess?
  private(set) var deadline: Instant

  init(_ settings: ServerSettings, from start: Instant, until stop: Instant) {
    self.settings = settings
    self.stop = stop
    deadline = start
  }

  func advance(on host: ServerHost, _ effects: inout Effects<Server>) throws {
    guard host.clock < stop else { return (process, deadline) = (nil, .never) }
    if deadline <= host.clock {
      deadline = stop
      process = try settings.client.command.map {
        try host.launch($0, settings.program, number: 0, mergesOutput: false)
      }
    }
    guard let process else { return }
    for line in process.takeText() { try host.log(line) }
    for line in process.takeErrors() { try host.log("(standard error) \(line)") }
    if let end = process.end, end != .exited(0) { throw host.failure(after: end, of: process) }
  }
}
