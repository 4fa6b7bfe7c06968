import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios

/// The settings of the program `gossip`.
public struct GossipSettings: Hashable, Sendable {
  /// The number of nodes, which are numbered from 0.
  public let nodes: Int
  /// The mean interval between a node's gossip rounds.
  public internal(set) var interval: Nanoseconds
  /// The number of peers that a node contacts in each gossip round.
  public internal(set) var fanout: Int
  /// The number of rumors. Each starts at a random node, at a random time in the first half of the run.
  public internal(set) var rumors: Int

  /// Creates gossip settings.
  ///
  /// - Precondition: `interval` is positive, and `fanout` is at least 1.
  public init(nodes: Int, interval: Nanoseconds, fanout: Int, rumors: Int = 10) {
    precondition(interval > .zero && fanout >= 1)
    self.nodes = nodes
    self.interval = interval
    self.fanout = fanout
    self.rumors = rumors
  }
}

extension GossipSettings: ProgramSettings {
  package static let about = ProgramDescription("gossip", measures: [.spreadTime, .lostChanges])

  package static func keys(_ nodes: [String]) -> Section<GossipSettings> {
    Section(
      "The settings of the program `gossip`.",
      GossipSettings(nodes: nodes.count, interval: .milliseconds(100), fanout: 2)
    ) {
      Key("interval", \.interval, .positiveDuration, "The mean interval between a node's gossip rounds.")
      Key(
        "fanout", \.fanout, .fanout,
        "The number of peers that a node contacts per gossip round. Must be less than the number of nodes.")
      Key(
        "rumors", \.rumors, .integer(1...10_000),
        "The number of rumors. Each starts at a random live node, at a random time in the first half of the run.")
    }
  }

  package func check(_ section: Field?, _ cluster: FileLocation, nodes: Int) throws(ScenarioError) {
    try Self.validate(fanout: fanout, section, cluster, nodes: nodes)
  }

  package func without(node: Int) -> GossipSettings? {
    GossipSettings(nodes: nodes - 1, interval: interval, fanout: fanout, rumors: rumors)
  }

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<Gossip> {
    let programs = (0..<nodes).map { Gossip(id: NodeID(UInt32($0)), settings: self) }
    let workload = scenario.scattered(RumorSource(), count: rumors)
    return scenario.plan(seed: seed, programs: programs, workload: workload, telemetry)
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> GossipChecker { GossipChecker(nodes: nodes) }
}

extension GossipChecker: ProgramChecker {
  package static func run(
    _ simulation: inout Simulation<Gossip, GossipChecker>, until end: Instant, budget: UInt64
  ) -> StopReason {
    simulation.run(until: end, budget: budget)
  }

  package var spreads: [Spread] { rumors.map(\.spread) }
  package func figures(live: [Int], _ history: [HistoryEvent], until end: Instant) -> [Figures] {
    [.spreadTime(spreads, live, until: end), Figures(.lostChanges, [Double(lostRumors)])]
  }
  package static var spreadTerms: SpreadTerms { SpreadTerms(item: "rumor") }
}
