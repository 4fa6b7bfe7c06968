import FaultlineNode
import FaultlineObservation
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineScenarios

/// A client backed by a program that chooses its own operations, and writes a `ClientMessage` before and after each.
///
/// Each message takes effect at the virtual time at which it is written.
package final class ReportingClient: Client {
  private let settings: ClientSetup
  private let ledger: ServiceLedger
  /// The time at which the client stops, or `never` if the settle phase stops it.
  private let stopsAt: Instant
  private var isStopped = false
  private var process: HostedProcess?
  package private(set) var deadline: Instant
  /// The pending operations, keyed by the thread identifier in the `process` field.
  private var open: [Value?: (request: RequestID, operation: Operation, since: Instant)] = [:]

  /// Creates a client. `stopsEarly` is true if the workload ends before the planned duration.
  package init(
    _ settings: ClientSetup, _ workload: Scenario.WorkloadPlan, _ ledger: ServiceLedger, stopsEarly: Bool
  ) {
    self.ledger = ledger
    self.settings = settings
    stopsAt = stopsEarly ? workload.stop : .never
    deadline = workload.start
  }

  package var isRunning: Bool { !isStopped && process?.end == nil }

  /// Requests that the client program be killed during the host's next step.
  package func stop() {
    isStopped = true
    deadline = .zero
  }

  package func advance(on host: HostContext) throws {
    if !isStopped { try poll(on: host) }
    let hasExited = !isStopped && process?.end != nil
    guard isStopped || hasExited || host.clock >= stopsAt else { return }
    deadline = .never
    // Killing the client during an operation would hide a server that never responds.
    guard isStopped || hasExited || !open.values.contains(where: { $0.since < stopsAt }) else { return }
    isStopped = true
    process = nil
    let outcome = Outcome.unknown(hasExited ? "the client exited" : HistoryEvent.runEnded.description)
    for request in exchange(&open, with: [:]).values.map(\.request.rawValue).sorted() {
      host.outbox.effects.append(.reply(RequestID(request), outcome))
    }
  }

  private func poll(on host: HostContext) throws {
    if deadline <= host.clock, host.clock < stopsAt {
      deadline = stopsAt
      process = try settings.client.command.map {
        try host.processes.launch(host.prepare($0), number: 0, mergesOutput: false)
      }
    }
    guard let process else { return }
    try host.readClient(process) { try take($0, on: host) }
    guard let end = process.end, end != .exited(0) else { return }
    throw host.failure(after: end, of: process).attributedToClient
  }

  private func take(_ message: ClientMessage, on host: HostContext) throws {
    if message.isInvocation {
      guard open[message.thread] == nil else {
        throw message.unexpected("the outcome of the last operation first, or another `process`")
      }
      let operation = try message.operation()
      let request = ledger.nextRequest(
        of: host.index - host.cluster.nodes, among: host.cluster.names.count - host.cluster.nodes)
      host.outbox.effects.append(.begin(request, operation))
      open[message.thread] = (request, operation, host.clock)
    } else {
      guard let (request, operation, _) = open.removeValue(forKey: message.thread) else {
        throw message.unexpected("a preceding line of type invoke")
      }
      host.complete(request, with: try message.outcome(of: operation, chosenBy: .client))
    }
  }
}
