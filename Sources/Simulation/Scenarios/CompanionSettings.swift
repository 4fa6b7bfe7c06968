import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives

/// The settings of a companion: a second simulation, such as an identity system, that runs alongside the cluster.
/// Other modules access a scenario's `identity` section through this protocol.
package protocol CompanionSettings: Hashable, Sendable {
  static var keys: Section<Self> { get }
  /// The fault types that the companion simulation adds to a scenario.
  static var faults: [any Fault.Type] { get }
  static var measures: [Scenario.Measure] { get }
  /// The names of the hosts that the companion simulation adds.
  var hosts: [String] { get }
  /// The reason why this build cannot run the companion simulation; nil if it can.
  var unmetRequirement: String? { get }
  func companion(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan, logs: Bool)
    -> any MeasuredCompanion
}

package protocol MeasuredCompanion: Companion {
  func figures(until end: Instant) -> [Figures]
  /// A note on activity in the companion simulation that may explain a failed expectation; nil if there is none.
  var remark: String? { get }
}

extension Scenario {
  /// A type-erased, hashable wrapper for companion settings.
  package struct CompanionChoice: Hashable, Sendable {
    package let settings: any CompanionSettings

    package init(_ settings: any CompanionSettings) { self.settings = settings }

    package static func == (left: Self, right: Self) -> Bool {
      AnyHashable(left.settings) == AnyHashable(right.settings)
    }
    package func hash(into hasher: inout Hasher) { settings.hash(into: &hasher) }
  }

  /// The reason why this host or build cannot run the scenario; nil if it can.
  package var unmetRequirement: String? {
    cluster.program.processes?.unmetRequirement ?? identity?.settings.unmetRequirement
  }

  /// Returns the plan for a companion simulation, with one program for each of `hosts.names` and fault-free disks.
  package func companionPlan<P: Program>(seed: UInt64, programs: [P], _ telemetry: TelemetryPlan, logs: Bool)
    -> SimulationPlan<P>
  {
    var plan = SimulationPlan(
      seed: seed, programs: programs, nodes: cluster.nodes.count, names: hosts.names, network: network,
      clocks: clocks.profiles(programs.count), faults: faults, shufflesTies: ties == .seeded, duration: duration,
      telemetry: telemetry)
    plan.isCompanion = true
    plan.stopsAtViolation = false
    plan.eventRecording = logs ? .log : .nothing
    // The spans of the two simulations need different IDs.
    plan.telemetry.identity = ~telemetry.identity
    return plan
  }
}
