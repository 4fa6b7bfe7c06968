import FaultlineEngine
import FaultlinePrimitives

/// The faults that a hunt may inject. The default is the set that a correct, durable replicated system must
/// tolerate.
package struct HuntPlan: Hashable, Sendable {
  /// A fault kind. The raw values match the fault names in scenarios.
  package enum Kind: String, CaseIterable, Sendable {
    case partition, latency, link, pause, slow, crash, power, disk, clock
    case holdThread = "hold_thread"
    case wipe, damage
    case callError = "io_error"

    /// Whether this fault can cause even a correct program to lose data or stop.
    package var isDestructive: Bool { [.wipe, .damage, .callError].contains(self) }
  }

  package var added: [Kind] = []
  package var removed: [Kind] = []
  /// Whether all faults of a run target the same minority of the nodes.
  package var targetsMinority = false
  /// The names of the nodes that are exempt from all faults except network-wide ones.
  package var exemptNodes: [String] = []
  /// The maximum wall-clock error that the hunt may introduce.
  package var clockError = Nanoseconds.milliseconds(200)
  /// Custom faults defined by the scenario, which a hunt injects alongside its built-in faults.
  package var actions: [PlannedFault.Branch] = []

  package init() {}

  package var kinds: [Kind] {
    Kind.allCases.filter { (!$0.isDestructive || added.contains($0)) && !removed.contains($0) }
  }
}
