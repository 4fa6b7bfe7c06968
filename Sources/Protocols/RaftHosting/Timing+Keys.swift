import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineRaft

extension Timing {
  /// Rejects a heartbeat interval that is not shorter than the election timeout.
  ///
  /// - Parameter fields: the map from which the timing was read.
  package mutating func check(_ fields: FieldReader) throws(ScenarioError) {
    if candidate == electionTimeout { candidate = nil }
    guard heartbeat >= minElectionTimeout else { return }
    throw ScenarioError(
      at: (fields.optional("heartbeat") ?? fields.optional("election_timeout"))?.value.location ?? fields.location,
      "\(fields.name): the heartbeat, \(Units.text(heartbeat)), is not shorter than the shortest election timeout, "
        + "\(Units.text(minElectionTimeout)); use a shorter heartbeat")
  }
}

extension Format<Distribution> {
  /// The format of an election timeout: any distribution whose samples are above 0.
  package static let electionTimeout = Format(
    read: { field throws(ScenarioError) in
      guard case .list = field.value.content else { return try field.distribution() }
      let (low, high) = try field.durationRange()
      return .uniform(low, high)
    },
    write: Tree.distribution,
    schema: ["anyOf": [Format<Range<Nanoseconds>>.range.schema, distribution.schema]]
  ).checked { timeout, field throws(ScenarioError) in
    guard timeout.minimum == .zero else { return }
    throw field.mismatch(expected: field.entries == nil ? "a range that begins above 0" : "a 'min' above 0")
  }
}
