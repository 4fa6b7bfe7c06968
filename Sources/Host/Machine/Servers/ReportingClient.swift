import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineTelemetry
import FaultlineWorkloads

/// A client backed by a program that chooses its own operations, and writes a `ClientMessage` before and after each.
///
/// Each message takes effect at the virtual time at which it is written.
final class ReportingClient: HostRole {
  private let settings: ClientSetup
  /// The time at which the client stops, or `never` if the settle phase stops it.
  private let stopsAt: Instant
  private var isStopped = false
  private var process: (any HostedProcess)?
  private(set) var deadline: Instant
  /// The pending operations, keyed by the thread identifier in the `process` field.
  private var open: [Value?: (request: RequestID, operation: Operation, since: Instant)] = [:]

  var program: ServerSettings.Program? { settings.program }

  var isRunning: Bool { !isStopped && process?.end == nil }

  /// Creates a client. `stopsEarly` is true if the workload ends before the planned duration.
  init(_ settings: ClientSetup, _ workload: Scenario.WorkloadPlan, stopsEarly: Bool) {
    self.settings = settings
    stopsAt = stopsEarly ? workload.stop : .never
    deadline = workload.start
  }

  /// Requests that the client program be killed during the host's next step.
  func stop() {
    isStopped = true
    deadline = .zero
  }

  func advance(on host: MachineHost) throws {
    if !isStopped { try poll(on: host) }
    guard isStopped || host.clock >= stopsAt else { return }
    deadline = .never
    // Killing the client during an operation would hide a server that never responds.
    guard isStopped || !open.values.contains(where: { $0.since < stopsAt }) else { return }
    isStopped = true
    process = nil
    for request in exchange(&open, with: [:]).values.map(\.request.rawValue).sorted() {
      host.effects.append(.reply(RequestID(request), .unknown(HistoryEvent.runEnded.description)))
    }
  }

  private func poll(on host: MachineHost) throws {
    if deadline <= host.clock, host.clock < stopsAt {
      deadline = stopsAt
      process = try settings.client.command.map {
        try settings.program.launch($0, number: 0, mergesOutput: false, on: host)
      }
    }
    guard let process else { return }
    try host.readClient(process) { try take($0, on: host) }
    guard let end = process.end, end != .exited(0) else { return }
    throw host.failure(after: end, of: process).attributedToClient
  }

  private func take(_ message: ClientMessage, on host: MachineHost) throws {
    if message.isInvocation {
      guard open[message.thread] == nil else {
        throw message.unexpected("the outcome of the last operation first, or another `process`")
      }
      let operation = try message.operation()
      open[message.thread] = (host.begin(operation), operation, host.clock)
    } else {
      guard let (request, operation, _) = open.removeValue(forKey: message.thread) else {
        throw message.unexpected("a preceding line of type invoke")
      }
      host.complete(request, with: try message.outcome(of: operation, chosenBy: .client))
    }
  }
}
