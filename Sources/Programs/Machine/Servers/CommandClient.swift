import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineWorkloads

/// A client that runs one command for each operation. The operation lasts from the start of the command to its end.
final class CommandClient: HostRole {
  private struct Call {
    let request: RequestID
    let operation: Operation
    let command: OperationCommand
    let process: any HostedProcess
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

  init(_ settings: ServerSettings, _ workload: Scenario.WorkloadPlan) {
    self.settings = settings
    timeout = workload.timeout
    readsLists = workload.operations.base.functions.contains { $0 == .append || $0 == .add }
  }

  var deadline: Instant { calls.first?.deadline ?? .never }

  func begin(_ operation: Operation, _ request: RequestID, on host: MachineHost) throws {
    guard let command = settings.client.operations[operation.function] else {
      preconditionFailure("a scenario has a command for each operation of its workload")
    }
    guard calls.count < Self.mostCalls else {
      throw ProcessFailure(
        limit: "\(Self.mostCalls) commands at a time",
        "was to run another command; give the workload more clients, a lower rate or a shorter timeout")
    }
    // The absence of a key is an empty text.
    let values = Dictionary(uniqueKeysWithValues: operation.arguments.map { ("\($0)", $1 == .null ? "" : "\($1)") })
    try host.log("[\(request.rawValue)] $ \(host.expand(command.command.line, values))")
    let process = try settings.program.launch(
      command.command, number: request.rawValue, values, mergesOutput: false, on: host)
    calls.append(
      Call(
        request: request, operation: operation, command: command, process: process, deadline: host.clock + timeout)
    )
  }

  func advance(on host: MachineHost) throws {
    for var call in exchange(&calls, with: []) {
      let output = call.process.takeText()
      let errors = call.process.takeErrors()
      for line in output + errors { try host.log("[\(call.request.rawValue)] \(line)") }
      call.output += output
      call.errors += errors
      if let end = call.process.end {
        // A shell exits with 127 if it does not find a program.
        if end.limit != nil || end == .exited(127) {
          throw host.failure(after: end, of: call.process, subject: "ran a command that ")
        }
        let outcome = try call.command.outcome(
          of: call.operation, end, call.output, call.errors, readsLists: readsLists)
        host.effects.append(.reply(call.request, outcome))
      } else if call.deadline <= host.clock {
        try host.log("[\(call.request.rawValue)] (killed at the timeout)")
        host.effects.append(.reply(call.request, .unknown("timeout")))
      } else {
        calls.append(call)
      }
    }
  }
}
