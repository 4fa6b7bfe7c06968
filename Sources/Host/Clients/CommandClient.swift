import FaultlineNode
import FaultlineObservation
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineScenarios
import FaultlineWorkloads

/// A client that runs one command for each operation. The operation lasts from the start of the command to its end.
package final class CommandClient: Client {
  private struct PendingCall {
    let request: RequestID
    let operation: Operation
    let command: OperationCommand
    let process: HostedProcess
    var deadline: Instant
    /// The server that the client selected, or nil if it did not select one.
    let server: String?
    var output: [String] = []
    var errors: [String] = []
  }

  /// The maximum number of concurrent operations, each of which is a real process.
  private static let maxCalls = 100

  private let settings: ClientSetup
  private let timeout: Nanoseconds
  private let readsLists: Bool
  private var calls: [PendingCall] = []

  package init(_ settings: ClientSetup, _ workload: Scenario.WorkloadPlan) {
    self.settings = settings
    timeout = workload.timeout
    readsLists = workload.operations.base.readsLists
  }

  package var deadline: Instant { calls.map(\.deadline).min() ?? .never }

  package func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: HostContext) throws {
    guard let command = settings.client.operations[operation.function] else {
      preconditionFailure("a scenario must have a command for each workload operation")
    }
    guard calls.count < Self.maxCalls else {
      throw ProcessFailure(
        limit: "\(Self.maxCalls) commands at a time",
        "could not start another command; give the workload more clients, a lower rate or a shorter timeout")
    }
    // An absent value expands to an empty string.
    var values = Dictionary(uniqueKeysWithValues: operation.arguments.map { ("\($0)", $1 == .null ? "" : "\($1)") })
    let choosesServer = operation.server == nil && command.namesServer
    let chosen = choosesServer ? settings.server(choice: avalanche(request.rawValue), on: host) : nil
    let burstServer = host.takeBurstServer(for: request, among: settings.servers)
    let server = command.namesServer ? burstServer ?? chosen : nil
    values["server"] = server ?? operation.server
    values["traceparent"] = TraceReceiver.context(of: request)
    var prepared = host.prepare(command.command, values)
    if settings.passesContext { prepared.environment["TRACEPARENT"] = values["traceparent"] }
    try host.log.write("[\(request.rawValue)] $ \(host.expand(command.command.line, values))")
    let process = try host.processes.launch(prepared, number: request.rawValue, mergesOutput: false)
    let deadline = host.clock + (probe?.timeout ?? host.burstTimeout ?? timeout)
    calls.append(
      PendingCall(
        request: request, operation: operation, command: command, process: process, deadline: deadline,
        server: server))
  }

  private func end(_ call: PendingCall, with outcome: Outcome, on host: HostContext) {
    var outcome = outcome
    outcome.server = call.server
    host.complete(call.request, with: outcome)
  }

  package func advance(on host: HostContext) throws {
    for var call in exchange(&calls, with: []) {
      if let timeout = host.burstTimeout { call.deadline = min(call.deadline, host.clock + timeout) }
      let output = call.process.takeText()
      let errors = call.process.takeErrors()
      for line in output + errors { try host.log.write("[\(call.request.rawValue)] \(line)") }
      call.output += output.filter { !host.log.takeAssertion(in: $0) }
      call.errors += errors.filter { !host.log.takeAssertion(in: $0) }
      if let end = call.process.end {
        if end.limit != nil || end.isMissingProgram {
          throw host.failure(after: end, of: call.process, subject: "ran a command that ").attributedToClient
        }
        let outcome = try call.command.outcome(
          of: call.operation, end, call.output, call.errors, readsLists: readsLists)
        self.end(call, with: outcome, on: host)
      } else if call.deadline <= host.clock {
        try host.log.write("[\(call.request.rawValue)] (killed at the timeout)")
        end(call, with: .timedOut, on: host)
      } else {
        calls.append(call)
      }
    }
  }
}
