import FaultlineConfiguration
import FaultlinePrimitives

/// A fault that restarts processes one at a time. A process is down for the duration `each`, and must then stay up
/// for the duration `between` before the next process is stopped.
package struct RollingRestart: Procedure {
  package static let key = "rolling_restart"
  package static let blank = RollingRestart(hosts: .random, each: .zero, between: .zero)
  package var hosts: Selector
  package var each: Nanoseconds
  package var between: Nanoseconds
  /// The program variant to restart each process with; nil keeps the current variant.
  package var variant: Int?

  package var instructions: [Instruction] {
    [.crash(variant: variant, downFor: each), .boot(upFor: between)].map { Instruction($0, on: nil) }
  }

  package static func keys(_ context: FaultContext) -> [Key<RollingRestart>] {
    settings("Restarts the selected processes one at a time. The fault ends after the last restart.") {
      nodes("The nodes whose processes restart.", context)
      Key("each", \.each, .positiveDuration, "How long each process is down.").required
      Key("between", \.between, .positiveDuration, "How long a process must stay up before the next one restarts.")
        .required
      Key(
        "variant", \.variant, .variant(context),
        "The variant in `cluster.variants` that each process runs after its restart."
      ).otherwise("unchanged")
    }
  }

  /// Rejects a rolling restart that could not restart all of its processes before the fault ends.
  package func check(lasting length: Nanoseconds, _ field: Field, _ context: FaultContext) throws(ScenarioError) {
    let maximum = Int64(context.hosts.maxHosts(hosts))
    guard each + between > length / max(1, maximum) else { return }
    let subject = maximum == 1 ? "a process" : "up to \(maximum) processes"
    throw field.error(
      "\(subject), down for \(Units.text(each)) and then up for \(Units.text(between)), "
        + "cannot finish restarting within \(Units.text(length)); make the fault last longer")
  }

  package func name(_ hosts: Hosts) -> String {
    "rolling restart of \(hosts.name(self.hosts))" + (variant.map { " as \(hosts.variants[$0])" } ?? "")
  }

  /// Marks the host as down. It is called only for the host that is currently being restarted.
  package func change(_ host: inout HostState) { host.isDown = true }
}

extension FaultAction {
  package static func roll(
    _ hosts: Selector, each: Nanoseconds, between: Nanoseconds, variant: Int? = nil
  ) -> FaultAction {
    FaultAction(RollingRestart(hosts: hosts, each: each, between: between, variant: variant))
  }
}
