extension Scenario {
  /// A quantity measured in a run. Program-specific measures are declared with their programs.
  package struct Measure: Hashable, Sendable {
    package enum Unit: String, Sendable {
      case count = "1"
      case duration = "ns"
      case share = "%"
    }

    package let name: String
    package let unit: Unit
    /// Whether the measure requires client operations or mesh requests.
    package let needsOperations: Bool
    /// Whether the measure can be restricted to certain kinds of client operations.
    package let supportsOperationFilter: Bool
    /// A description of the measure, for the documentation.
    package let explanation: String

    package init(_ name: String, _ unit: Unit, needsOperations: Bool = false, _ explanation: String) {
      self.init(name, unit, needsOperations, supportsOperationFilter: false, explanation)
    }

    private init(
      _ name: String, _ unit: Unit, _ needsOperations: Bool, supportsOperationFilter: Bool, _ explanation: String
    ) {
      self.name = name
      self.unit = unit
      self.needsOperations = needsOperations
      self.supportsOperationFilter = supportsOperationFilter
      self.explanation = explanation
    }

    private static func ofOperations(_ name: String, _ unit: Unit, _ explanation: String) -> Measure {
      Measure(name, unit, true, supportsOperationFilter: true, explanation)
    }
  }
}

extension Scenario.Measure {
  /// The measures common to all programs.
  package static let common = [
    clientLatency, operationsOK, operationsFailed, operationsUnknown, availability, unavailability, recoveryTime,
    agreementTime, messagesSent, bytesSent,
  ]

  package static let clientLatency = ofOperations(
    "client_latency", .duration, "The time from the invocation of an operation to its success.")
  package static let operationsOK = ofOperations(
    "operations_ok", .count, "The number of operations that succeeded.")
  package static let operationsFailed = ofOperations(
    "operations_failed", .count, "The number of operations that definitely had no effect.")
  package static let operationsUnknown = ofOperations(
    "operations_unknown", .count,
    "The number of operations with an unknown outcome, excluding operations in flight when the run ended.")
  package static let availability = ofOperations(
    "availability", .share, "The percentage of completed operations that succeeded.")
  package static let unavailability = ofOperations(
    "unavailability", .duration,
    "The duration of each read or write outage of at least 100 ms. An outage lasts from the first failed or "
      + "unanswered operation to the next success. A run without outages satisfies any `at_most` limit of "
      + "100 ms or more."
  )
  package static let recoveryTime = ofOperations(
    "recovery_time", .duration,
    "The time from the end of the last fault until the cluster served reads and writes again (see `recovers`).")
  package static let agreementTime = Scenario.Measure(
    "agreement_time", .duration,
    "The time from the end of the last fault until every live node had all previously committed or "
      + "acknowledged data."
  )
  package static let messagesSent = Scenario.Measure(
    "messages_sent", .count, "The number of messages sent over the network.")
  package static let bytesSent = Scenario.Measure(
    "bytes_sent", .count, "The total size of all sent messages, in bytes.")

  // The measures of programs that spread information to all nodes.

  package static let spreadTime = Scenario.Measure(
    "spread_time", .duration,
    "The time for a rumor, a change or a node's current state to reach all live nodes.")
  package static let lostChanges = Scenario.Measure(
    "lost_changes", .count, "The number of acknowledged rumors and changes that no node had at the end of the run.")
}
