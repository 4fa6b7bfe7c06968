import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives

// Code shared by programs that disseminate information from one node to all others.

extension Format<Int> {
  package static let fanout = integer(1...10_000)
}

extension ProgramSettings {
  /// Throws unless the fanout (the number of peers that a node contacts) is less than the number of nodes.
  package static func validate(
    fanout: Int, _ field: Field?, _ cluster: FileLocation, nodes: Int
  ) throws(ScenarioError) {
    guard fanout >= nodes else { return }
    throw ScenarioError(
      at: field?.inner("fanout")?.value.location ?? cluster,
      "cluster.\(section): a fanout of \(fanout) needs more than \(fanout) nodes, "
        + "and there \(nodes == 1 ? "is 1" : "are \(nodes)")")
  }
}

extension Scenario {
  /// Returns a workload that issues all operations in the first half of the run, which leaves the second half for
  /// their effects to propagate.
  package func scattered<Source: RequestSource>(_ source: Source, count: Int) -> Arrivals<Source> {
    Arrivals(
      source: source, pacing: .scattered(count: UInt64(count)), start: .zero,
      stop: .zero + max(duration / 2, Nanoseconds(1)), targets: 0..<cluster.nodes.count)
  }
}
