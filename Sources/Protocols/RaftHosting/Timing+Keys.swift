import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRaft

extension Timing {
  /// Rejects a heartbeat interval that is not shorter than the election timeout.
  ///
  /// - Parameter fields: the map from which the timing was read.
  package mutating func check(_ fields: FieldReader) throws(ScenarioError) {
    if candidate == election { candidate = nil }
    guard heartbeat >= minElectionTimeout else { return }
    throw ScenarioError(
      at: (fields.optional("heartbeat") ?? fields.optional("election_timeout"))?.value.location ?? fields.location,
      "\(fields.name): the heartbeat, \(Units.text(heartbeat)), is not shorter than the shortest election timeout, "
        + "\(Units.text(minElectionTimeout)); use a shorter heartbeat")
  }
}
