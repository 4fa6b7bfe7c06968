import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineWorld

/// The interface through which other modules use a scenario's `identity` section.
package protocol CompanionSettings: Hashable, Sendable {
  static var keys: Section<Self> { get }
  /// The fault types that the companion adds to a scenario. `measures` lists the measures that it adds.
  static var faults: [any Fault.Type] { get }
  static var measures: [Scenario.Measure] { get }
  /// The names of the hosts that the companion adds.
  var hosts: [String] { get }
  /// The reason why this build cannot run the companion; nil if it can.
  var obstacle: String? { get }
  func companion(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan, logs: Bool)
    -> any MeasuredCompanion
}

package protocol MeasuredCompanion: Companion {
  func figures(until end: Instant) -> [Figures]
  /// A note on companion activity that may explain a failed expectation; nil if there is none.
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
  package var obstacle: String? { cluster.program.processes?.obstacle ?? identity?.settings.obstacle }

  /// Returns the simulation plan for a companion, with one program for each of `hosts.names`. Its disks never fail.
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
