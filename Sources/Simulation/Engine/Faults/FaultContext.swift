import FaultlineConfiguration
import FaultlinePrimitives

/// The context for parsing a fault: the hosts, links and resources that it may change, and its allowed time range.
package struct FaultContext: Sendable {
  package let hosts: Hosts
  /// The profiles of the links that a fault may change. Only `LinkFault` may use these profiles during parsing,
  /// because a sweep reuses all other parsed faults even if the profiles differ.
  package let links: [LinkProfile]
  package let resources: ResourceProfile
  package let span: FaultSpan

  package init(
    hosts: Hosts, links: [LinkProfile] = [.standard], resources: ResourceProfile = ResourceProfile(),
    span: FaultSpan = FaultSpan(duration: Units.maxDuration, healAt: .never)
  ) {
    self.hosts = hosts
    self.links = links
    self.resources = resources
    self.span = span
  }

  /// The fault kinds that are not specific to one program.
  package static let kinds: [any Fault.Type] = [
    Crash.self, Restart.self, Pause.self, Partition.self, LinkFault.self, DiskFault.self, Damage.self, Wipe.self,
    ClockFault.self, Slow.self, PowerLoss.self, RollingRestart.self, Reconfiguration.self, Load.self, Leak.self,
    AddedLatency.self, WrongSensor.self, HoldThread.self, CallError.self,
  ]
}

package struct FaultSpan: Equatable, Sendable {
  package let duration: Nanoseconds
  package let healAt: Instant

  package init(duration: Nanoseconds, healAt: Instant) {
    self.duration = duration
    self.healAt = healAt
  }
}

extension Fault {
  /// Parses the fault from a map that contains its key and any sibling keys.
  package static func read(_ fields: FieldReader, _ context: FaultContext) throws(ScenarioError) -> FaultAction {
    if let field = fields.optional(key) { try check(field, context) }
    var fault = blank
    for key in keys(context) {
      if let field = fields.optional(key.name) { try key.read(field, &fault) }
    }
    if fault.scope != .both, !context.hosts.companions.isEmpty {
      let named = FaultAction(fault).sides.joined().map(context.hosts.name(of:))
      if let name = named.first(where: context.hosts.companions.contains) {
        throw try fields.required(key).error(
          "this fault cannot target '\(name)'; expected a host that runs the program")
      }
    }
    return FaultAction(fault)
  }

  /// Returns the keys of the fault with their values as YAML.
  package func written(_ context: FaultContext) -> Tree.Pairs {
    Self.keys(context).compactMap { key in key.write(self).map { (key.name, $0) } }
  }
}
