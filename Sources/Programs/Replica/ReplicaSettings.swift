import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineReplication
import FaultlineScenarios

/// The settings of the `crdt` program.
public struct ReplicaSettings: Hashable, Sendable {
  /// The number of replicas, which are numbered from 0.
  public private(set) var nodes: Int
  /// The mean interval between a replica's gossip rounds.
  public internal(set) var interval: Nanoseconds
  /// The number of peers that a replica contacts in each gossip round.
  public internal(set) var fanout: Int
  package var replication = ReplicatorSettings()
  /// The CRDT objects that the workload modifies.
  package var objects = SharedObject.standard
  /// The number of operations. Each is sent to a random replica, at a random time in the first half of the run.
  public internal(set) var operations: Int

  /// Creates settings for `nodes` replicas.
  ///
  /// - Precondition: `fanout` is at least one, `interval` is above zero, and `deltas` is not negative.
  public init(nodes: Int, interval: Nanoseconds, fanout: Int, deltas: Int, operations: Int = 100) {
    precondition(interval > .zero && fanout >= 1 && deltas >= 0)
    self.nodes = nodes
    self.interval = interval
    self.fanout = fanout
    replication.deltas = deltas
    self.operations = operations
  }
}

extension ReplicaSettings: ProgramSettings {
  package static let about = ProgramDescription(
    "crdt",
    measures: [.spreadTime, .lostChanges, .tombstones, .collectedTombstones, .evictions, .changedByEviction])

  package static func keys(_ nodes: [String]) -> Section<ReplicaSettings> {
    Section(
      "The settings of the `crdt` program.",
      ReplicaSettings(nodes: nodes.count, interval: .milliseconds(500), fanout: 1, deltas: 64)
    ) {
      Key(
        "interval", \.interval, .positiveDuration, "The mean interval between a replica's gossip rounds.")
      Key(
        "fanout", \.fanout, .fanout,
        "The number of peers that a replica contacts in each gossip round. Must be less than the number of nodes.")
      Key(
        "deltas", \.replication.deltas, .integer(0...10_000),
        "The number of recent deltas that a replica keeps. Peers further behind exchange a digest of their state.")
      Key(
        "evict_after", \.replication.evictAfter, Format<Nanoseconds>.positiveDuration.orNil("never"),
        "How long garbage collection waits for the remaining replicas after a majority has received a tombstone.")
      Key(
        "collect_after", \.replication.collectAfter, .positiveDuration,
        "The age at which tombstones are discarded even if some replicas have not received them. If set, replicas "
          + "also resend map keys that their peers lack."
      ).page("reference/crdt.md#collection-by-age")
      Key("objects", \.objects, .words("objects, such as [set, text]"), "The CRDTs that the workload modifies.")
        .page("reference/crdt.md")
      Key(
        "operations", \.operations, .integer(1...10_000),
        "The number of operations. Each is sent to a random live replica, at a random time in the first half of the run."
      )
    } check: { settings, fields throws(ScenarioError) in
      guard let field = fields.optional("collect_after"), settings.replication.evictAfter != nil else { return }
      throw field.keyError("cannot be combined with 'evict_after'")
    }
  }

  package func check(_ section: Field?, _ cluster: FileLocation, nodes: Int) throws(ScenarioError) {
    try Self.validate(fanout: fanout, section, cluster, nodes: nodes)
  }

  package func without(node: Int) -> ReplicaSettings? {
    var smaller = self
    smaller.nodes -= 1
    return smaller
  }

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<Replica> {
    let programs = (0..<nodes).map { Replica(id: NodeID(UInt32($0)), settings: self) }
    let workload = scenario.scattered(ReplicaSource(objects: objects), count: operations)
    return scenario.plan(seed: seed, programs: programs, workload: workload, telemetry)
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> ReplicaChecker { ReplicaChecker(nodes: nodes) }
}

extension ReplicaChecker: ProgramChecker {
  package static func run(
    _ simulation: inout Simulation<Replica, ReplicaChecker>, until end: Instant, budget: UInt64
  ) -> StopReason {
    simulation.run(until: end, budget: budget)
  }

  package func figures(live: [Int], _ history: [HistoryEvent], until end: Instant) -> [Figures] {
    [
      .spreadTime(spreads, live, until: end), Figures(.lostChanges, [Double(lostChanges)]),
      Figures(.tombstones, [Double(live.map { views[$0].values.tombstones.count }.max() ?? 0)]),
      Figures(.collectedTombstones, [Double(collections.collected.count)]),
      Figures(.evictions, [Double(collections.evictions)]),
      Figures(.changedByEviction, [Double(collections.changed.count)]),
    ]
  }
}

extension Scenario.Measure {
  static let tombstones = Self(
    "tombstones", .count, "The highest tombstone count of any live replica at the end of the run.")
  static let collectedTombstones = Self(
    "collected_tombstones", .count, "The number of garbage-collected tombstones.")
  static let evictions = Self(
    "evictions", .count,
    "The number of times a replica garbage-collected tombstones without waiting for a lagging replica.")
  static let changedByEviction = Self(
    "changed_by_eviction", .count,
    "The number of set elements and map keys whose values changed because of garbage collection. This can happen "
      + "if the replica that wrote them was evicted or lost its disk."
  )
}
