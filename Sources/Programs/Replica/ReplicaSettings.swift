import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineReplication
import FaultlineScenarios
import FaultlineWorld

/// The settings of the program `crdt`.
public struct ReplicaSettings: Hashable, Sendable {
  /// The number of replicas, which are numbered from 0.
  public private(set) var nodes: Int
  /// The mean time between two rounds of a replica.
  public internal(set) var interval: Nanoseconds
  /// The number of peers that are sent a message in each round.
  public internal(set) var fanout: Int
  package var replication = ReplicatorSettings()
  /// Whether replicas collect tombstones, and compress their messages.
  package var collects = true, compresses = false
  /// The objects that the operations change.
  package var objects = SharedObject.standard
  /// The number of operations. Each is sent to a random replica, at a random time in the first half of the run.
  public internal(set) var operations: Int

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
      "The settings of the program `crdt`.",
      ReplicaSettings(nodes: nodes.count, interval: .milliseconds(500), fanout: 1, deltas: 64)
    ) {
      Key(
        "interval", \.interval, .positiveDuration, "The mean time between two synchronization rounds of a replica.")
      Key(
        "fanout", \.fanout, .fanout,
        "The number of peers that are sent a message in each round. It must be lower than the number of nodes.")
      Key(
        "deltas", \.replication.deltas, .integer(0...10_000),
        "The number of recent changes that a replica keeps. Peers that lack older changes have to catch up.")
      Key(
        "catch_up", \.replication.catchUp, .word,
        "Whether a peer that has to catch up is asked for a `digest` and sent the difference, or is sent the whole `state`."
      )
      Key("compress", \.compresses, .flag, "Whether messages of more than 256 bytes are compressed with zlib.")
      Key("collect", \.collects, .flag, "Whether replicas forget the tombstones that all members have confirmed.")
        .page("reference/crdt.md#garbage-collection")
      Key(
        "evict_after", \.replication.evictAfter, Format<Nanoseconds>.positiveDuration.orNothing("never"),
        "How long a replica waits for the other members once a majority has confirmed a tombstone.")
      Key(
        "collect_after", \.replication.collectAfter, .positiveDuration,
        "With this, replicas forget tombstones at this age without confirmations, and send others the keys of the map that they lack."
      ).page("reference/crdt.md#collection-by-age")
      Key("objects", \.objects, .words("objects, such as [set, text]"), "The objects that the operations change.")
        .page("reference/crdt.md")
      Key(
        "operations", \.operations, .integer(1...10_000),
        "The number of operations. Each is sent to a random live replica, at a random time in the first half of the run."
      )
    } check: { settings, fields throws(ScenarioError) in
      guard let field = fields.optional("collect_after"),
        !settings.collects || settings.replication.evictAfter != nil
      else { return }
      throw field.keyError("expected neither 'collect: false' nor 'evict_after' beside it")
    }
  }

  package func check(_ section: Field?, _ cluster: Place, nodes: Int) throws(ScenarioError) {
    try Self.refuse(fanout: fanout, section, cluster, nodes: nodes)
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

  /// Computing the state visits every change on every node, so it is done once every `nodes` events.
  package static func lookInterval(nodes: Int) -> Int { nodes }

  package func abstraction(_ programs: [Replica], _ conditions: [ProcessState]) -> [UInt64] {
    Spread.abstraction(spreads, conditions)
  }
}

extension Scenario.Measure {
  static let tombstones = Self("tombstones", .count, "The most tombstones that a live replica had at the end.")
  static let collectedTombstones = Self("collected_tombstones", .count, "Removals that replicas have forgotten.")
  static let evictions = Self(
    "evictions", .count,
    "How often a replica forgot tombstones without a member that did not know them, or had unseen changes.")
  static let changedByEviction = Self(
    "changed_by_eviction", .count,
    "Elements and keys that had another value than without collection, because of a change of a member that was evicted or lost its disk."
  )
}
