import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineWorkloads

/// The default policy for reading back all data at the end of a workload.
package enum FinalReads: Hashable, Sendable {
  case never
  /// Final reads run if the faults end early enough.
  case ifTimeAllows
  /// Final reads are required. A run without them is inconclusive.
  case always
  /// Final reads run in the verify phase, after a cluster of real programs has settled.
  case afterSettling
}

/// The workload of a scenario, with the YAML field that defines it.
package typealias ClientOperations = (plan: Scenario.WorkloadPlan, field: Field)

/// A program's settings in a scenario, and the interface through which the rest of Faultline uses the program.
///
/// To add a program, define a conforming type and list it in `IncludedPrograms`.
package protocol ProgramSettings: Hashable, Sendable {
  /// The program that runs in each process.
  associatedtype Member: Program
  /// The checker that observes the run.
  associatedtype Checker: ProgramChecker where Checker.Watched == Member

  static var about: ProgramDescription { get }
  /// The keys of the program's section, with the default settings. Some keys accept the names of `nodes` as values.
  static func keys(_ nodes: [String]) -> Section<Self>
  /// The keys that the program accepts in the scenario's `measures` section; nil if there are none.
  static var measureKeys: Section<Self>? { get }
  /// Validates the settings against the node count. `section` is nil if the scenario omits the program's section.
  func check(_ section: Field?, _ cluster: FileLocation, nodes: Int) throws(ScenarioError)
  /// Validates the settings against the run's duration and workload.
  func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field) throws(ScenarioError)
  /// Warnings about settings and input that a run of this duration ignores, one sentence each.
  func notes(lasting duration: Nanoseconds) -> [String]
  /// Returns the time interval during which the simulator issues requests directly to nodes, without clients; nil
  /// if the program has no such requests.
  func requestWindow(in duration: Nanoseconds) -> Range<Instant>?
  /// Returns the final read policy to use if neither the workload nor the scenario requests final reads.
  func finalReads(of workload: any Workload) -> FinalReads
  /// Returns the default trace sampler for a run of this duration; nil to record all spans.
  func defaultSampler(lasting duration: Nanoseconds) -> Sampler?
  /// Whether the nodes consume simulated CPU time and memory.
  var usesResources: Bool { get }
  /// Whether a run starts an operating system process.
  var startsProcesses: Bool { get }
  /// Whether the program's current leader can be identified, so that faults can use the `leader` selector.
  var findsLeader: Bool { get }
  /// The roles that faults can select only with these settings, in addition to those in `about`.
  var additionalRoles: [ProgramTraits.Role] { get }
  func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<Member>
  func checker(_ scenario: Scenario, seed: UInt64) -> Checker
  /// Returns the settings with a node removed and later node indices decremented; nil if it cannot be removed.
  func without(node: Int) -> Self?
  /// Describes the group that provides the service in a cluster of this size. By default, all nodes are members.
  func group(nodes: Int) -> GroupPlan
  /// The settings of a baseline run, in which the control loop applies no remediation; nil if there is no loop.
  var withoutRemediations: Self? { get }
}

/// Program settings that can be overridden for individual nodes. They also support variants, which are alternative
/// settings that a fault can apply when it restarts a node.
package protocol OverridableSettings: ProgramSettings {
  /// The program keys allowed in a `cluster.nodes` entry.
  static var nodeKeys: Section<Self> { get }
  /// The program keys allowed in a `cluster.variants` entry.
  static var variantKeys: Section<Self> { get }
  mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError)
  mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError)
  /// Returns a node's overrides; empty if it has none.
  func written(ofNode node: NodeID) -> Tree.Pairs
  func written(ofVariant index: Int) -> Tree.Pairs
  var variantNames: [String] { get }
}

/// A setting of real programs that a hunt turns on.
package enum HuntOption: Sendable { case reusedSetup, nameServer, randomThreads }

/// Settings of a program whose nodes are operating system processes with real files. A simulation of such a program
/// cannot be copied.
package protocol ProcessSettings: OverridableSettings {
  /// The reason why this host cannot run a valid scenario, such as a missing executable; nil if it can.
  var unmetRequirement: String? { get }
  /// Warnings about container image settings that the run ignores. Reading this property loads the images.
  var imageNotes: [String] { get }
  var hasHealthChecks: Bool { get }
  /// Whether programs under test depend on each other: nodes of different roles, or the user's clients and a node.
  var hasServices: Bool { get }
  /// Whether commands can run on a node alongside its program.
  var runsCommands: Bool { get }
  /// Returns the number of clients that it takes to use every server.
  func defaultClients(for workload: any Workload) -> Int
  /// Returns the settings with paths relative to `directory`, so that a scenario file stored there is portable.
  func portable(in directory: String) -> Self
  /// Returns the settings with an option turned on; nil if a hunt leaves that option of the program alone.
  func enabling(_ option: HuntOption) -> Self?
  /// Rejects a fault trigger that the configured programs do not support.
  func check(_ trigger: FaultTrigger, _ field: Field) throws(ScenarioError)
}

/// Program settings that can be randomized by seed and simplified by shrinking.
package protocol RandomizedSettings: ProgramSettings {
  /// Returns a copy of the settings in which every randomized value is replaced by the value drawn for `seed`.
  func drawn(by seed: UInt64, in scenario: Scenario) -> Self
  /// Returns the distributions of the program's random durations for this seed, in the order of `Member.lengths`.
  /// Trailing entries may be omitted. A scenario can pin the sampled values.
  func lengths(seed: UInt64) -> [Distribution]
  /// The changes that the shrinker tries, in order, to simplify these settings.
  static var simplifications: [@Sendable (inout Self) -> Void] { get }
}

extension ProgramSettings {
  package var additionalRoles: [ProgramTraits.Role] { [] }
  package var findsLeader: Bool { Self.about.roles.contains { $0.tag == "leader" } }
  package static var measureKeys: Section<Self>? { nil }
  package func check(_ section: Field?, _ cluster: FileLocation, nodes: Int) throws(ScenarioError) {}
  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {}
  package func notes(lasting duration: Nanoseconds) -> [String] { [] }
  package func requestWindow(in duration: Nanoseconds) -> Range<Instant>? { nil }
  package func finalReads(of workload: any Workload) -> FinalReads { .ifTimeAllows }
  package func defaultSampler(lasting duration: Nanoseconds) -> Sampler? { nil }
  package var usesResources: Bool { false }
  package var startsProcesses: Bool { Self.usesRealProcesses }
  package func without(node: Int) -> Self? { self }
  package func group(nodes: Int) -> GroupPlan { GroupPlan(members: (0..<nodes).map { NodeID(UInt32($0)) }) }
  package var withoutRemediations: Self? { nil }

  package static var name: String { about.name }
  package static var section: String { about.section }
  package static var usesRealProcesses: Bool { self is any ProcessSettings.Type }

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

  /// Returns the measures that are available for a run of this program.
  ///
  /// - Parameter operations: whether the run has operations.
  package static func measures(operations: Bool) -> [Scenario.Measure] {
    (Scenario.Measure.common + about.measures).filter {
      !$0.needsOperations || operations && about.operationsKey != nil
    }
  }
  package static func marks(operations: Bool) -> [Scenario.Mark] {
    (about.marks + Scenario.Mark.common).filter { !$0.needsOperations || operations }
  }

  /// Returns the default node names.
  package static func nodeNames(count: Int) -> [String] {
    let first = about.firstNodeNumber
    return (first..<first + count).map { "n\($0)" }
  }

  package static var messageKinds: [String] { about.messageKinds ?? Member.Message.kinds.map { "\($0)" } }
  package static var lengths: [Purpose] { Member.lengths }
}

extension ProcessSettings {
  package func defaultClients(for workload: any Workload) -> Int { 1 }
}

extension RandomizedSettings {
  /// The `simplifications` as transformations of a whole scenario.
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
}

extension Scenario {
  /// The program of a cluster, with its settings.
  package struct ProgramChoice: Hashable, Sendable {
    private var chosen: (any ProgramSettings)?

    package init(_ settings: any ProgramSettings) { chosen = settings }
    /// Creates a placeholder for a scenario whose `cluster` section is not parsed yet.
    package init() {}

    package var settings: any ProgramSettings {
      get {
        guard let chosen else { preconditionFailure("the program must be parsed before it is used") }
        return chosen
      }
      set { chosen = newValue }
    }

    package var kind: any ProgramSettings.Type { type(of: settings) }
    package var name: String { kind.name }
    package var about: ProgramDescription { kind.about }
    package var startsProcesses: Bool { settings.startsProcesses }
    package var varied: (any OverridableSettings)? { settings as? any OverridableSettings }
    package var processes: (any ProcessSettings)? { settings as? any ProcessSettings }
    package var drawn: (any RandomizedSettings)? { settings as? any RandomizedSettings }

    package static func == (left: ProgramChoice, right: ProgramChoice) -> Bool {
      func equals<S: ProgramSettings>(_ settings: S) -> Bool { settings == right.settings as? S }
      return equals(left.settings)
    }

    package func hash(into hasher: inout Hasher) { settings.hash(into: &hasher) }
  }
}
