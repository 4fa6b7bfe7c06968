import KeyValue
import Language
import Node
import Primitives
import World

/// The operations of clients, with their place in the scenario.
package typealias ClientOperations = (operations: KVWorkload, field: Field)

/// A value of `workload.type`.
package struct WorkloadType: Sendable {
  package let name: String
  /// Whether clients use a key-value store, whose history can be checked.
  package let isStore: Bool
  /// Whether the scenario says which operations there are, and when. Otherwise the clients decide this themselves.
  package let isGenerated: Bool

  /// The operations of a store that clients can send, and their default shares in thousandths of a percent.
  package let mix: [KVOperation.Kind: UInt64]

  package init(_ name: String, isStore: Bool, isGenerated: Bool = true, mix: [KVOperation.Kind: UInt64] = [:]) {
    self.mix = mix
    self.name = name
    self.isStore = isStore
    self.isGenerated = isGenerated
  }
}

/// The settings of a program in a scenario, and all that the rest of Faultline knows about the program.
///
/// A new program is a type that conforms to this protocol, and a line in `Scenario.programs`.
package protocol ProgramSettings: Hashable, Sendable {
  /// What runs in each process.
  associatedtype Member: Program
  /// What watches the run.
  associatedtype Checker: ProgramChecker where Checker.Watched == Member

  // MARK: The scenario

  /// The name in `cluster.program`, such as `raft-kv`.
  static var name: String { get }
  /// The key of the program's section in `cluster`.
  static var section: String { get }
  /// The keys of the section, with the default settings.
  ///
  /// - Parameter nodes: the names of the nodes, which some keys accept as values.
  static func keys(_ nodes: [String]) -> Section<Self>
  /// The keys that the section can also have in the entry of a single node in `cluster.nodes`; nil if there are none.
  static var nodeKeys: Section<Self>? { get }
  /// The keys that the section can also have in `cluster.variants`; nil if there are none.
  static var variantKeys: Section<Self>? { get }
  /// The keys of `measures`, which define what is measured; nil if there are none.
  static var measureKeys: Section<Self>? { get }
  /// The words that select nodes by their tags.
  static var roles: [ProgramTraits.Role] { get }
  /// The names of the kinds of messages, by which faults can select them.
  static var messageKinds: [String] { get }
  /// The kinds of faults that only this program has, such as commands to its leader.
  static var faults: [any Fault.Type] { get }
  /// Whether a `workload` of clients can use the program, which then serves a key-value store.
  static var hasClients: Bool { get }
  /// The types of workloads among which a scenario has to choose; empty if there is only one.
  static var workloads: [WorkloadType] { get }
  /// The names of hosts that the program needs besides nodes and clients. Faults can cut them off.
  static var services: [String] { get }
  /// Whether the nodes are processes of the operating system. Such a simulation cannot be copied, and its files are real.
  static var usesRealProcesses: Bool { get }
  /// The number in the name of the first node, if the scenario only says how many nodes there are.
  static var firstNodeNumber: Int { get }
  /// The key that gives the program operations whose outcome is measured; nil if there is none.
  static var operationsKey: String? { get }
  /// Whether the program repairs faults, which `heals` expects.
  static var heals: Bool { get }
  /// The measures and rare events that the program has besides the common ones.
  static var measures: [Scenario.Measure] { get }
  static var marks: [Scenario.Mark] { get }

  /// Rejects settings that do not fit the number of nodes.
  ///
  /// - Parameters:
  ///   - section: the program's section, if the scenario has it.
  ///   - cluster: the position of the cluster.
  func check(_ section: Field?, _ cluster: Place, nodes: Int) throws(ScenarioError)
  /// Rejects settings that do not fit the duration of the run, or the operations of its clients.
  func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field) throws(ScenarioError)
  /// Reads the section in the entry of a single node. Only called if there are `nodeKeys`.
  mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError)
  /// Returns that section as YAML; empty if the node has no settings of its own.
  func written(ofNode node: NodeID) -> Spelling.Pairs
  /// The names of the variants: other settings with which faults can restart nodes.
  var variantNames: [String] { get }
  /// Reads the section of a variant. Only called if there are `variantKeys`.
  mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError)
  /// Returns that section as YAML.
  func written(ofVariant place: Int) -> Spelling.Pairs

  // MARK: The run

  /// The time in which the nodes receive requests without clients; nil if there are none.
  func requestWindow(in duration: Nanoseconds) -> Range<Instant>?
  /// Why this machine cannot run a valid scenario, such as a program that is not installed; nil if it can.
  var obstacle: String? { get }
  /// Whether the nodes use processor time and memory.
  var usesResources: Bool { get }
  func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<Member>
  func checker(_ scenario: Scenario, seed: UInt64) -> Checker

  // MARK: Shrinking

  /// The settings for a cluster without one of its nodes, or nil if that is impossible. The numbers of later nodes
  /// decrease by one.
  func without(node: Int) -> Self?
  /// The settings as a scenario file in this folder has them: with relative paths, so that it can be used on another machine.
  func portable(in folder: String) -> Self
  /// The settings with which a run has this seed, if the seed chooses some of them. They no longer depend on the seed.
  func drawn(by seed: UInt64, in scenario: Scenario) -> Self
  /// The distributions of the first `Member.lengths` in a run with this seed. Their choices can be fixed.
  func lengths(seed: UInt64) -> [Distribution]
  /// The kinds of faults that these settings make impossible, and why, if the scenario does not say so itself.
  var impossibleFaults: [String] { get }
  var realTimeReason: String? { get }
  /// Changes that may make the settings simpler, in the order in which they are tried.
  static var simplifications: [@Sendable (inout Self) -> Void] { get }
}

extension ProgramSettings {
  package static var nodeKeys: Section<Self>? { nil }
  package static var variantKeys: Section<Self>? { nil }
  package static var measureKeys: Section<Self>? { nil }
  package static var roles: [ProgramTraits.Role] { [] }
  package static var faults: [any Fault.Type] { [] }
  package static var hasClients: Bool { false }
  package static var workloads: [WorkloadType] { [] }
  package static var services: [String] { [] }
  package static var usesRealProcesses: Bool { false }
  package static var firstNodeNumber: Int { 1 }
  package static var operationsKey: String? { nil }
  package static var heals: Bool { false }
  package static var marks: [Scenario.Mark] { [] }
  package func check(_ section: Field?, _ cluster: Place, nodes: Int) throws(ScenarioError) {}
  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {}
  package mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError) {}
  package func written(ofNode node: NodeID) -> Spelling.Pairs { [] }
  package var variantNames: [String] { [] }
  package mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError) {}
  package func written(ofVariant place: Int) -> Spelling.Pairs { [] }
  package func requestWindow(in duration: Nanoseconds) -> Range<Instant>? { nil }
  package var obstacle: String? { nil }
  package var usesResources: Bool { false }
  package func without(node: Int) -> Self? { self }
  package func portable(in folder: String) -> Self { self }
  package func drawn(by seed: UInt64, in scenario: Scenario) -> Self { self }
  package func lengths(seed: UInt64) -> [Distribution] { [] }
  package var impossibleFaults: [String] { [] }
  package var realTimeReason: String? { nil }
  package static var simplifications: [@Sendable (inout Self) -> Void] { [] }

  package func simulation(
    of scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan = .off, digests: Bool = true,
    eventRecording: EventRecording = .nothing
  ) -> Simulation<Member, Checker> {
    var plan = plan(scenario, seed: seed, telemetry)
    plan.digests = digests
    plan.eventRecording = eventRecording
    var simulation = Simulation(plan, checker: checker(scenario, seed: seed))
    if let identity = scenario.identity?.settings {
      simulation.attach(identity.companion(scenario, seed: seed, telemetry, logs: eventRecording.hasLog))
    }
    return simulation
  }

  /// The measures and rare events of a run.
  ///
  /// - Parameter operations: whether the run has operations.
  package static func measures(operations: Bool) -> [Scenario.Measure] {
    (Scenario.Measure.common + measures).filter { !$0.needsOperations || operations && operationsKey != nil }
  }
  package static func marks(operations: Bool) -> [Scenario.Mark] {
    (marks + Scenario.Mark.common).filter { !$0.needsOperations || operations }
  }

  /// The simplifications, as changes of a whole scenario.
  package static var scenarioSimplifications: [(Scenario) -> Scenario] {
    simplifications.map { change in
      { scenario in
        guard var settings = scenario.cluster.program.settings as? Self else { return scenario }
        change(&settings)
        var simpler = scenario
        simpler.cluster.program = Scenario.ProgramChoice(settings)
        return simpler
      }
    }
  }

  /// The names of nodes that the scenario does not name.
  package static func nodeNames(count: Int) -> [String] { (0..<count).map { "n\($0 + firstNodeNumber)" } }

  package static var messageKinds: [String] { Member.Message.kinds.map { "\($0)" } }
  package static var lengths: [Purpose] { Member.lengths }
}

extension Scenario {
  /// The program of a cluster, with its settings.
  package struct ProgramChoice: Hashable, Sendable {
    package var settings: any ProgramSettings

    package init(_ settings: any ProgramSettings) { self.settings = settings }

    package var kind: any ProgramSettings.Type { type(of: settings) }
    package var name: String { kind.name }

    package static func == (left: ProgramChoice, right: ProgramChoice) -> Bool {
      func equals<S: ProgramSettings>(_ settings: S) -> Bool { settings == right.settings as? S }
      return equals(left.settings)
    }

    package func hash(into hasher: inout Hasher) { settings.hash(into: &hasher) }
  }
}
