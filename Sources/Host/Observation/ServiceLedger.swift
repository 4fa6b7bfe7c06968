import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineTimeline

/// Collects the attempts of a run while it is in progress. The driver writes it, and all hosts share one instance.
package final class ServiceLedger {
  private var log: AttemptLog
  private var open: [RequestID: (operation: Operation, client: Int, invokedAt: Instant)] = [:]
  private var chosenOperations: [Int: UInt64] = [:]
  private let scenario: Scenario
  package private(set) var healthChecks: [Attempt] = []
  /// The number of attempts that have ended, and of those that have failed.
  package private(set) var completions = 0
  package private(set) var failures = 0
  /// An operation number greater than that of any operation of the workload so far.
  package private(set) var nextNumber: UInt64 = 0
  /// The outcome of the last probe.
  package private(set) var lastProbe: (request: RequestID, outcome: Outcome)?
  /// The time at which each client last opened a connection or sent a datagram.
  package var lastDials: [Int: Instant] = [:]
  package var witness: LossWitness?
  package var report = SettleReport()
  package var isComplete = false

  package init(_ scenario: Scenario) {
    log = scenario.attemptLog
    self.scenario = scenario
  }

  /// An operation that ended without an outcome, because its client was stopped, is left out.
  package var timeline: Timeline {
    scenario.timeline(of: log.completed.filter { $0.outcome != nil } + log.pending, healthChecks: healthChecks)
  }
  package var endedOperations: Int { log.completed.count }
  package var oldestPending: Attempt? { log.pending.first }

  /// Numbers an operation that a client has chosen itself. The numbers of a client do not depend on the others.
  package func nextRequest(of client: Int, among clients: Int) -> RequestID {
    defer { chosenOperations[client, default: 0] += 1 }
    return RequestID(chosenOperations[client, default: 0] * UInt64(clients) + UInt64(client))
  }

  package func add(healthCheck: Attempt) {
    healthChecks.append(healthCheck)
    count(healthCheck)
  }

  /// Adds the next entry of the run's history. The checks read the same history, so they see what the driver saw.
  package func add(_ entry: HistoryCursor.Entry) {
    switch entry.change {
    case .invoked(let operation): begin(operation, entry.request, by: entry.client, at: entry.at)
    case .ended(let outcome): end(entry.request, with: outcome, at: entry.at)
    }
  }

  private func begin(_ operation: Operation, _ request: RequestID, by client: Int, at now: Instant) {
    let invokedAt = open[request]?.invokedAt ?? now
    open[request] = (operation, client, invokedAt)
    log.add(event(.invoke, of: request, operation.arguments, at: invokedAt))
    if request.rawValue < RequestID.firstProbe { nextNumber = max(nextNumber, request.rawValue + 1) }
  }

  private func end(_ request: RequestID, with outcome: Outcome, at now: Instant) {
    guard let (operation, _, invokedAt) = open[request] else { preconditionFailure("the operation is pending") }
    var event = event(.outcome(outcome.kind), of: request, outcome.results, at: now)
    event.errorClues = outcome.errorClues
    log.add(event)
    log.completed.last.map(count)
    open[request] = nil
    witness?.observe(operation, invokedAt: invokedAt, outcome)
    if request.rawValue >= RequestID.firstProbe { lastProbe = (request, outcome) }
  }

  private func count(_ attempt: Attempt) {
    completions += 1
    if attempt.hasFailed { failures += 1 }
  }

  private func event(
    _ kind: HistoryEvent.Kind, of request: RequestID, _ fields: [(name: StaticText, value: Value)], at now: Instant
  ) -> HistoryEvent {
    guard let (operation, client, _) = open[request] else { preconditionFailure("the operation is pending") }
    return HistoryEvent(
      operation: request.rawValue, kind: kind, at: now, process: client, name: operation.name,
      fields: fields.map { .init(name: $0.name, value: $0.value) })
  }
}
