import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineWorkloads
import FaultlineWorld

/// When a workload ends with reads of everything, although the scenario does not ask for them.
package enum FinalReads: Hashable, Sendable {
  case never
  /// If the faults end early enough.
  case ifThereIsTime
  /// A run without them is inconclusive.
  case always
  /// In the verify phase of real programs, whenever that begins.
  case afterSettling
}

/// The workload of a scenario, with its place.
package typealias ClientOperations = (plan: Scenario.WorkloadPlan, field: Field)

/// The settings of a program in a scenario, and all that the rest of Faultline knows about the program.
///
/// A new program is a type that conforms to this protocol, and a line in `IncludedPrograms`.
package protocol ProgramSettings: Hashable, Sendable {
  /// What runs in each process.
  associatedtype Member: Program
  /// What watches the run.
  associatedtype Checker: ProgramChecker where Checker.Watched == Member

  static var about: ProgramDescription { get }
  /// The keys of the program's section, with the default settings. Some keys accept the names of `nodes` as values.
  static func keys(_ nodes: [String]) -> Section<Self>
  /// The keys of `measures`, which define what is measured; nil if there are none.
  static var measureKeys: Section<Self>? { get }
  /// Rejects settings that do not fit the number of nodes. `section` is nil if the scenario does not have it.
  func check(_ section: Field?, _ cluster: Place, nodes: Int) throws(ScenarioError)
  /// Rejects settings that do not fit the duration of the run, or the operations of its clients.
  func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field) throws(ScenarioError)
  /// The time in which the nodes receive requests without clients; nil if there are none.
  func requestWindow(in duration: Nanoseconds) -> Range<Instant>?
  /// Whether this workload ends with final reads if neither it nor the scenario asks for them.
  func finalReads(of workload: any Workload) -> FinalReads
  /// The sampler of a run of this duration whose scenario names none; nil to record all spans.
  func usualSampler(lasting duration: Nanoseconds) -> Sampler?
  /// Whether the nodes use processor time and memory.
  var usesResources: Bool { get }
  /// Whether a run starts a process of the operating system.
  var startsProcesses: Bool { get }
  /// Whether the selector `leader` can find a node.
  var findsLeader: Bool { get }
  func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<Member>
  func checker(_ scenario: Scenario, seed: UInt64) -> Checker
  /// The settings without one node, after which the numbers decrease by one; nil if that is impossible.
  func without(node: Int) -> Self?
}

/// A program whose single nodes can have other settings, and which faults can restart with a variant of its settings.
package protocol VariedSettings: ProgramSettings {
  /// The keys of the section in the entry of a node in `cluster.nodes`, and in `cluster.variants`.
  static var nodeKeys: Section<Self> { get }
  static var variantKeys: Section<Self> { get }
  mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError)
  mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError)
  /// Returns the section as YAML; empty if the node has no settings of its own.
  func written(ofNode node: NodeID) -> Spelling.Pairs
  func written(ofVariant place: Int) -> Spelling.Pairs
  var variantNames: [String] { get }
}

/// A program whose nodes are processes of the operating system. Its simulation cannot be copied, and its files are real.
package protocol ProcessSettings: VariedSettings {
  /// Why this machine cannot run a valid scenario, such as a program that is not installed; nil if it can.
  var obstacle: String? { get }
  /// What the scenario asks for and the run does not do, one sentence each.
  var notes: [String] { get }
  /// The same for its images, which this loads.
  var imageNotes: [String] { get }
  var hasHealthChecks: Bool { get }
  /// Whether commands can run on a node, beside its program.
  var runsCommands: Bool { get }
  /// Whether the processes run in real time.
  var isRealTime: Bool { get }
  /// Why they do although the scenario does not ask for it; nil if they do not.
  var realTimeReason: String? { get }
  /// The settings as a scenario file in this directory has them: with relative paths, so that it can be used on another machine.
  func portable(in directory: String) -> Self
  /// Rejects a place at which these programs cannot be halted.
  func check(_ place: FaultPlace, _ field: Field) throws(ScenarioError)
}

/// A program whose settings a seed can choose, and which shrinking can make simpler.
package protocol DrawnSettings: ProgramSettings {
  /// The settings with which a run has this seed. They no longer depend on the seed.
  func drawn(by seed: UInt64, in scenario: Scenario) -> Self
  /// The distributions of the first `Member.lengths` in a run with this seed. Their choices can be fixed.
  func lengths(seed: UInt64) -> [Distribution]
  /// Changes that may make the settings simpler, in the order in which they are tried.
  static var simplifications: [@Sendable (inout Self) -> Void] { get }
}

extension ProgramSettings {
  package var findsLeader: Bool { Self.about.roles.contains { $0.tag == "leader" } }
  package static var measureKeys: Section<Self>? { nil }
  package func check(_ section: Field?, _ cluster: Place, nodes: Int) throws(ScenarioError) {}
  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {}
  package func requestWindow(in duration: Nanoseconds) -> Range<Instant>? { nil }
  package func finalReads(of workload: any Workload) -> FinalReads { .ifThereIsTime }
  package func usualSampler(lasting duration: Nanoseconds) -> Sampler? { nil }
  package var usesResources: Bool { false }
  package var startsProcesses: Bool { Self.usesRealProcesses }
  package func without(node: Int) -> Self? { self }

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

  /// The measures and rare events of a run.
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

  /// The names of nodes that the scenario does not name.
  package static func nodeNames(count: Int) -> [String] {
    let first = about.firstNodeNumber
    return (first..<first + count).map { "n\($0)" }
  }

  package static var messageKinds: [String] { about.messageKinds ?? Member.Message.kinds.map { "\($0)" } }
  package static var lengths: [Purpose] { Member.lengths }
}

extension DrawnSettings {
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
}

extension Scenario {
  /// The program of a cluster, with its settings.
  package struct ProgramChoice: Hashable, Sendable {
    private var chosen: (any ProgramSettings)?

    package init(_ settings: any ProgramSettings) { chosen = settings }
    /// The choice of a scenario whose `cluster` has not been read yet.
    package init() {}

    package var settings: any ProgramSettings {
      get {
        guard let chosen else { preconditionFailure("the program is read before it is used") }
        return chosen
      }
      set { chosen = newValue }
    }

    package var kind: any ProgramSettings.Type { type(of: settings) }
    package var name: String { kind.name }
    package var about: ProgramDescription { kind.about }
    package var startsProcesses: Bool { settings.startsProcesses }
    package var varied: (any VariedSettings)? { settings as? any VariedSettings }
    package var processes: (any ProcessSettings)? { settings as? any ProcessSettings }
    package var drawn: (any DrawnSettings)? { settings as? any DrawnSettings }

    package static func == (left: ProgramChoice, right: ProgramChoice) -> Bool {
      func equals<S: ProgramSettings>(_ settings: S) -> Bool { settings == right.settings as? S }
      return equals(left.settings)
    }

    package func hash(into hasher: inout Hasher) { settings.hash(into: &hasher) }
  }
}
