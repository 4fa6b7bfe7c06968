import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorkloads
import FaultlineWorld

/// The measures that every program has: those of clients and of the network.
package struct ClientMeasures {
  let scenario: Scenario
  let recording: Recording
  let end: Instant
  /// All operations, in the order in which they ended.
  let operations: [Operation]

  init(scenario: Scenario, recording: Recording, end: Instant) {
    self.scenario = scenario
    self.recording = recording
    self.end = end
    operations = Self.operations(in: recording.history)
  }

  /// When the last fault ended, or when the core was healed. The start of the run if there was no fault; nil if a fault
  /// is still active.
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

  /// Whether an operation of real programs was invoked before their settle phase.
  func isPlanned(_ operation: Operation) -> Bool { operation.invoked < .zero + scenario.duration }

  /// Whether any fault found a target and was injected.
  var hadFaults: Bool { recording.faults.contains { !$0.occurrences.isEmpty } }

  /// A client operation, from its invocation to its end.
  struct Operation {
    let invoked: Instant
    /// When its outcome became known, or when the run ended.
    let ended: Instant
    /// nil if it was still in flight when the run ended.
    let outcome: OutcomeKind?
    let name: StaticText
    /// Whether a single server answers it from its own state, so that its success does not show that the group works.
    let isLocal: Bool
    /// Whether the service has answered it as it should.
    let isServed: Bool
    /// The indices of its two events in the history.
    let invocation, completion: Int

    var isRead: Bool { name == "get" || name == "read" }

    /// `read`, `write`, or the name of an operation that a key-value store does not have. Each class has its own outages.
    var operationClass: StaticText { isRead ? "read" : Self.writes.contains(name) ? "write" : name }

    private static let writes: [StaticText] = ["put", "write", "delete", "cas", "append", "add"]
  }

  /// An argument or a result of an operation, as text; nil if it has none of this name.
  func field(_ name: StaticText, of operation: Operation) -> String? {
    let fields = recording.history[operation.invocation].fields + recording.history[operation.completion].fields
    switch fields.first(where: { $0.name == name })?.value {
    case .text(let text)?: return text
    case .integer(let number)?: return "\(number)"
    default: return nil
    }
  }

  func error(of operation: Operation) -> String? { field("error", of: operation) }

  private static let localReads = ReadMode.allCases.filter(\.isLocal).map {
    Value.text($0.name.description)
  }

  private static func operations(in history: [HistoryEvent]) -> [Operation] {
    // Only used for lookups, never iterated.
    var open: [UInt64: (at: Instant, isLocal: Bool, place: Int)] = [:]
    var operations: [Operation] = []
    for (place, event) in history.enumerated() {
      switch event.kind {
      case .invoke:
        let isLocal = event.fields.contains { $0.name == "consistency" && Self.localReads.contains($0.value) }
        open[event.operation] = (event.at, isLocal, place)
      case .outcome(let outcome):
        guard let start = open.removeValue(forKey: event.operation) else { continue }
        // A client with a history of its own reports in this way that the key had another value.
        let isMismatch = outcome == .fail && event.name == "cas" && event.fields.isEmpty
        // A server that aborts a transaction because of another one, or that has given a lock to another client, does its work.
        let isConflict =
          outcome == .fail
          && event.fields.contains { $0.name == "error" && $0.value.text?.hasPrefix("conflict") == true }
        operations.append(
          Operation(
            invoked: start.at, ended: event.at, outcome: event.isCutShort ? nil : outcome, name: event.name,
            isLocal: start.isLocal, isServed: outcome == .ok || isMismatch || isConflict, invocation: start.place,
            completion: place))
      }
    }
    return operations
  }

  /// - Parameter kinds: the operations that are measured.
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
      // Without any operations there is no figure for failures, instead of 0.
      Figures(
        measure, planned.isEmpty && outcome != .ok ? [] : [Double(planned.count { $0.outcome == outcome })])
    }
  }

  // MARK: Agreement

  /// The time from the last heal until all of `nodes` knew every item that had begun to spread before it.
  ///
  /// - Parameter spreads: the items that these nodes must receive.
  func agreement(on spreads: [Spread], of nodes: [Int]) -> Figures {
    guard let heal = lastHeal, !nodes.isEmpty else { return Figures(.agreementTime, []) }
    let owed = spreads.filter { $0.begunAt <= heal }
    guard owed.allSatisfy({ spread in nodes.allSatisfy { spread.knownAt[$0] != nil } }) else {
      return Figures(.agreementTime, [], unfinished: [Double((end - heal).count)])
    }
    let times = owed.map { spread in nodes.reduce(.zero) { max($0, (spread.knownAt[$1] ?? end) - heal) } }
    return Figures(.agreementTime, times.max().map { [Double($0.count)] } ?? [])
  }
}
