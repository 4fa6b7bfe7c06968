import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorkloads

/// Computes the client and network measures that are common to all programs.
package struct ClientMeasures {
  let scenario: Scenario
  let recording: Recording
  let end: Instant
  /// All operations in completion order.
  let operations: [Operation]

  init(scenario: Scenario, recording: Recording, end: Instant) {
    self.scenario = scenario
    self.recording = recording
    self.end = end
    operations = Self.operations(in: recording.history)
  }

  /// The time at which the last fault ended; zero if there was no fault, and nil if a fault is still active. If the
  /// scenario heals only a majority of the nodes, this is the time at which that majority healed.
  var lastHeal: Instant? {
    if scenario.heals == .core { return end >= scenario.healAt ? scenario.healAt : nil }
    var last = Instant.zero
    for occurrence in recording.faults.flatMap(\.occurrences) {
      guard let until = occurrence.until else { return nil }
      last = max(last, until)
    }
    return last
  }

  var isReal: Bool { scenario.cluster.program.kind.usesRealProcesses }

  /// Returns whether the operation was invoked within the scenario's planned duration, before the settle phase.
  func isPlanned(_ operation: Operation) -> Bool { operation.invoked < .zero + scenario.duration }

  /// Whether any fault found a target and was injected.
  var hadFaults: Bool { recording.faults.contains { !$0.occurrences.isEmpty } }

  /// A client operation, from invocation to completion.
  struct Operation {
    let invoked: Instant
    /// The completion time, or the end of the run if the operation was still in flight.
    let ended: Instant
    /// The operation's outcome; nil if it was still in flight when the run ended.
    let outcome: OutcomeKind?
    let name: StaticText
    /// Whether the operation is served from one server's local state. If so, its success does not prove that the
    /// cluster is available.
    let isLocal: Bool
    /// Whether the service processed the operation. A compare-and-set mismatch or a conflict counts as processed.
    let isServed: Bool
    /// The history indices of the invocation and completion events.
    let invocation, completion: Int

    var isRead: Bool { name == "get" || name == "read" }

    /// The class under which outages are tracked: `read` or `write` for key-value operations, and the operation's
    /// name for all other operations.
    var operationClass: StaticText { isRead ? "read" : Self.writes.contains(name) ? "write" : name }

    private static let writes: [StaticText] = ["put", "write", "delete", "cas", "append", "add"]
  }

  /// Returns the named argument or result of an operation as a string; nil if there is none.
  func field(_ name: StaticText, of operation: Operation) -> String? {
    let fields = recording.history[operation.invocation].fields + recording.history[operation.completion].fields
    switch fields.first(where: { $0.name == name })?.value {
    case .text(let text)?: return text
    case .integer(let number)?: return "\(number)"
    default: return nil
    }
  }

  func error(of operation: Operation) -> FailureReason? {
    field("error", of: operation).map { text in
      FailureReason(text, recording.history[operation.completion].errorClues ?? [.message(text)])
    }
  }

  private static let localReads = ReadMode.allCases.filter(\.isLocal).map {
    Value.text($0.name.description)
  }

  private static func operations(in history: [HistoryEvent]) -> [Operation] {
    // Only used for lookups, never iterated.
    var open: [UInt64: (at: Instant, isLocal: Bool, index: Int)] = [:]
    var operations: [Operation] = []
    for (index, event) in history.enumerated() {
      switch event.kind {
      case .invoke:
        let isLocal = event.fields.contains { $0.name == "consistency" && Self.localReads.contains($0.value) }
        open[event.operation] = (event.at, isLocal, index)
      case .outcome(let outcome):
        guard let start = open.removeValue(forKey: event.operation) else { continue }
        // This is how a client that records its own history reports a compare-and-set mismatch.
        let isMismatch = outcome == .fail && event.name == "cas" && event.fields.isEmpty
        // A server that aborts a conflicting transaction, or denies a lock held by another client, is available.
        let isConflict =
          outcome == .fail
          && event.fields.contains { $0.name == "error" && $0.value.text?.hasPrefix("conflict") == true }
        operations.append(
          Operation(
            invoked: start.at, ended: event.at, outcome: event.wasPendingAtEnd ? nil : outcome, name: event.name,
            isLocal: start.isLocal, isServed: outcome == .ok || isMismatch || isConflict, invocation: start.index,
            completion: index))
      }
    }
    return operations
  }

  /// Computes the latency, outcome counts, availability and recovery time of the selected client operations.
  func clientFigures(of kinds: Scenario.Operations = .all) -> [Figures] {
    let operations = kinds == .all ? operations : operations.filter { kinds.contains($0.name.description) }
    // The retries of the settle phase would distort the counts, but they do show how long an outage lasts.
    let planned = isReal ? operations.filter(isPlanned) : operations
    let successes = planned.filter { $0.outcome == .ok }
    let ended = planned.count { $0.outcome != nil }
    let share = ended == 0 ? [] : [100 * Double(successes.count) / Double(ended)]
    return [
      Figures(.clientLatency, successes.map { Double(($0.ended - $0.invoked).count) }),
      count(.operationsOK, .ok), count(.operationsFailed, .fail), count(.operationsUnknown, .info),
      Figures(.availability, share),
      unavailability(of: operations), recoveryTime(of: kinds),
    ]

    func count(_ measure: Scenario.Measure, _ outcome: OutcomeKind) -> Figures {
      // Without any operations, the failure counts are omitted instead of reported as 0.
      Figures(
        measure, planned.isEmpty && outcome != .ok ? [] : [Double(planned.count { $0.outcome == outcome })])
    }
  }

  // MARK: Agreement

  /// Measures the time from the last heal until all of `nodes` had every item that originated before the heal.
  ///
  /// - Parameter spreads: the items that these nodes must receive.
  func agreement(on spreads: [Spread], of nodes: [Int]) -> Figures {
    guard let heal = lastHeal, !nodes.isEmpty else { return Figures(.agreementTime, []) }
    let requiredSpreads = spreads.filter { $0.begunAt <= heal }
    guard requiredSpreads.allSatisfy({ spread in nodes.allSatisfy { spread.knownAt[$0] != nil } }) else {
      return Figures(.agreementTime, [], unfinished: [Double((end - heal).count)])
    }
    let times = requiredSpreads.map { spread in nodes.reduce(.zero) { max($0, (spread.knownAt[$1] ?? end) - heal) }
    }
    return Figures(.agreementTime, times.max().map { [Double($0.count)] } ?? [])
  }
}
