extension Scenario {
  /// A measure of a run. Those that only some programs have are declared with these programs.
  package struct Measure: Hashable, Sendable {
    package enum Unit: String, Sendable {
      case count = "1"
      case duration = "ns"
      case share = "%"
    }

    package let name: String
    package let unit: Unit
    /// Whether it is only measured if the run has operations: those of clients, or the requests in a mesh.
    package let needsOperations: Bool
    /// Whether it can be restricted to some kinds of client operations.
    package let isOfOperations: Bool
    /// A sentence for the documentation.
    package let explanation: String

    package init(_ name: String, _ unit: Unit, needsOperations: Bool = false, _ explanation: String) {
      self.init(name, unit, needsOperations, isOfOperations: false, explanation)
    }

    private init(
      _ name: String, _ unit: Unit, _ needsOperations: Bool, isOfOperations: Bool, _ explanation: String
    ) {
      self.name = name
      self.unit = unit
      self.needsOperations = needsOperations
      self.isOfOperations = isOfOperations
      self.explanation = explanation
    }

    private static func ofOperations(_ name: String, _ unit: Unit, _ explanation: String) -> Measure {
      Measure(name, unit, true, isOfOperations: true, explanation)
    }
  }
}

extension Scenario.Measure {
  /// The measures that every program can have.
  package static let common = [
    clientLatency, operationsOK, operationsFailed, operationsUnknown, availability, unavailability, recoveryTime,
    agreementTime, messagesSent, bytesSent,
  ]

  package static let clientLatency = ofOperations(
    "client_latency", .duration, "The time from the invocation of an operation to its success.")
  package static let operationsOK = ofOperations("operations_ok", .count, "Operations that succeeded.")
  package static let operationsFailed = ofOperations(
    "operations_failed", .count, "Operations that certainly had no effect.")
  package static let operationsUnknown = ofOperations(
    "operations_unknown", .count, "Operations with an unknown outcome, except those in flight when the run ended.")
  package static let availability = ofOperations(
    "availability", .share, "Successful operations among all that ended before the run did.")
  package static let unavailability = ofOperations(
    "unavailability", .duration,
    "Outages of reads or of writes that last at least 100 ms. An outage lasts from the first failed or unanswered operation to the next success. If there was none, an `at_most` of 100 ms or more holds."
  )
  package static let recoveryTime = ofOperations(
    "recovery_time", .duration,
    "The time that `recovers` bounds: from the last heal until the group served reads and writes again.")
  package static let agreementTime = Scenario.Measure(
    "agreement_time", .duration,
    "The time from the last heal until every live node had everything that was committed or acknowledged before the heal."
  )
  package static let messagesSent = Scenario.Measure(
    "messages_sent", .count, "Messages that were handed to the network.")
  package static let bytesSent = Scenario.Measure(
    "bytes_sent", .count, "The total size of these messages, in bytes.")

  // The measures of programs that spread information to all nodes.

  package static let spreadTime = Scenario.Measure(
    "spread_time", .duration,
    "The time from the beginning of a rumor, a change or a node's present state until the last live node knew it.")
  package static let lostChanges = Scenario.Measure(
    "lost_changes", .count, "Acknowledged rumors and changes that no node had at the end.")
}
