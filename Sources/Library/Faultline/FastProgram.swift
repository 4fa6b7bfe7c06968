import FaultlineEngine
import FaultlineHosted
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios

/// A node that uses the same low-level API as the built-in programs and runs as fast as they do.
///
/// Faultline handles encoding, digests and disk syncs for a `Node`. A `Program` implements these itself, and the
/// simulation is specialized for its type. In addition to `Faultline`, import the modules `Node`, `Primitives` and
/// `Telemetry`, which define the required types. See `Examples/Rumors` for a complete package.
///
/// Like a `ScenarioNode`, a conforming type runs in a `Cluster`, and in scenario files under its type name.
public protocol FastProgram: Program {
  /// Creates the startup state of node `id` in a cluster of `nodes` nodes, with the default settings.
  init(id: NodeID, nodes: Int)
  /// The source of client requests; nil if there are none.
  static var requests: Requests? { get }
  /// The properties that scenario files can set.
  static var settings: [Setting<Self>] { get }
  /// The rules that a cluster must satisfy in every scenario file.
  static var rules: [Rule<Self>] { get }
  /// Runs the simulation. Do not implement this: the default implementation is compiled in your module, which lets the
  /// compiler specialize the simulation for your type.
  static func run(_ loop: inout EventLoop<Self>)
}

extension FastProgram {
  /// Returns nil by default, which means that the program defines no client requests.
  public static var requests: Requests? { nil }
  /// There are no settings by default.
  public static var settings: [Setting<Self>] { [] }
  /// There are no rules by default.
  public static var rules: [Rule<Self>] { [] }

  /// Runs the simulation, specialized for the conforming type.
  @inlinable
  public static func run(_ loop: inout EventLoop<Self>) {
    loop.stop = loop.simulation.pointee.run(until: loop.end, budget: loop.budget)
  }

  /// Registers this program for use in scenarios. Returns false if its name is already taken.
  package static func addToPrograms() -> Bool { Catalog.add(NodeSettings<ProgramHosting<Self>>.self) }
}

/// The argument of `FastProgram.run`. It has no public members.
public struct EventLoop<P: Program>: ~Copyable {
  @usableFromInline let simulation: UnsafeMutablePointer<Simulation<P, RuleChecker<P>>>
  @usableFromInline let end: Instant
  @usableFromInline let budget: UInt64
  @usableFromInline var stop: StopReason?
}

extension RuleChecker: ProgramChecker where Watched: FastProgram {
  package static func run(_ simulation: inout Simulation<Watched, Self>, until end: Instant, budget: UInt64)
    -> StopReason
  {
    withUnsafeMutablePointer(to: &simulation) { simulation in
      var loop = EventLoop(simulation: simulation, end: end, budget: budget)
      Watched.run(&loop)
      guard let stop = loop.stop else { preconditionFailure("\(Watched.self) must not implement `run(_:)`") }
      return stop
    }
  }
}

/// Runs a `FastProgram` directly, without a wrapper.
enum ProgramHosting<Guest: FastProgram>: ScenarioHosting {
  typealias Checker = RuleChecker<Guest>

  static var interface: ProgramInterface { ProgramInterface(of: Guest.self) }
  static var client: ClientDescription? { nil }
  static func plan(_: Scenario, seed: UInt64, nodes: [Guest], _: TelemetryPlan) -> SimulationPlan<Guest>? { nil }
  static var settings: [Setting<Guest>] { Guest.settings }
  static var rules: [Rule<Guest>] { Guest.rules }
  static var source: Guest.Requests? { Guest.requests }
  static func make(_ id: Int, of nodes: Int) -> Guest { Guest(id: NodeID(UInt32(id)), nodes: nodes) }
  static func member(_ id: Int, of nodes: Int, _ make: @escaping @Sendable (Int) -> Guest) -> Guest { make(id) }
  static func guest(in member: Guest) -> Guest? { member }
  static func checker(_ rules: RuleChecker<Guest>) -> RuleChecker<Guest> { rules }
}
