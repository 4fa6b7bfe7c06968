import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineWorld

/// The section `identity` of a scenario, as far as the rest of Faultline knows it.
package protocol CompanionSettings: Hashable, Sendable {
  static var keys: Section<Self> { get }
  /// The kinds of faults and the measures that only a scenario with the companion has.
  static var faults: [any Fault.Type] { get }
  static var measures: [Scenario.Measure] { get }
  /// The names of the hosts that the companion adds.
  var hosts: [String] { get }
  /// Why this build cannot run it; nil if it can.
  var obstacle: String? { get }
  func companion(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan, logs: Bool)
    -> any MeasuredCompanion
}

package protocol MeasuredCompanion: Companion {
  func figures(until end: Instant) -> [Figures]
  /// What the companion has done that may explain a missed expectation; nil if there is nothing.
  var remark: String? { get }
}

extension Scenario {
  /// The settings of a companion, as a value.
  package struct CompanionChoice: Hashable, Sendable {
    package let settings: any CompanionSettings

    package init(_ settings: any CompanionSettings) { self.settings = settings }

    package static func == (left: Self, right: Self) -> Bool {
      AnyHashable(left.settings) == AnyHashable(right.settings)
    }
    package func hash(into hasher: inout Hasher) { settings.hash(into: &hasher) }
  }

  /// Why this machine or build cannot run the scenario; nil if it can.
  package var obstacle: String? { cluster.program.processes?.obstacle ?? identity?.settings.obstacle }

  /// The plan of a companion, with one program for each of `hosts.names`. Its disks do not fail.
  package func companionPlan<P: Program>(seed: UInt64, programs: [P], _ telemetry: TelemetryPlan, logs: Bool)
    -> SimulationPlan<P>
  {
    var plan = SimulationPlan(
      seed: seed, programs: programs, nodes: cluster.nodes.count, names: hosts.names, network: network,
      clocks: clocks.profiles(programs.count), faults: faults, shufflesTies: ties == .seeded, duration: duration,
      telemetry: telemetry)
    (plan.isCompanion, plan.stopsAtViolation, plan.eventRecording) = (true, false, logs ? .log : .nothing)
    // The spans of the two simulations need different IDs.
    plan.telemetry.identity = ~telemetry.identity
    return plan
  }
}
