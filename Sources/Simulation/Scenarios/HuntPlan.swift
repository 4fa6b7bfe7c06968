import FaultlineEngine
import FaultlinePrimitives

/// The faults that a hunt may inject. The default is the set that a correct, durable replicated system must
/// tolerate.
package struct HuntPlan: Hashable, Sendable {
  package var added: [HuntKind] = []
  package var removed: [HuntKind] = []
  /// Whether all faults of a run target the same minority of the nodes.
  package var targetsMinority = false
  /// The names of the nodes that are exempt from all faults except network-wide ones.
  package var exemptNodes: [String] = []
  /// The maximum wall-clock error that the hunt may introduce.
  package var clockError = Nanoseconds.milliseconds(200)
  /// The duration of the longest outage of a dependency; zero for no long outages.
  package var longestOutage = Nanoseconds.seconds(3_600)
  /// Custom faults defined by the scenario, which a hunt injects alongside its built-in faults.
  package var actions: [PlannedFault.Branch] = []
  package var variedSettings: [VariedSetting] = []

  package init() {}

  /// Whether a hunt may inject faults of this kind.
  package func allows(_ kind: HuntKind) -> Bool {
    (!kind.type.isDestructive || added.contains(kind)) && !removed.contains(kind)
  }
}

/// Marks a scenario as the reproduction of a finding.
package struct FindingReference: Hashable, Sendable {
  package var id = ""
  /// The number of seeds that must pass as evidence of a fix. Zero if the failure depends on exact timing.
  package var seeds = 0

  package init(id: String = "", seeds: Int = 0) {
    self.id = id
    self.seeds = seeds
  }
}

extension FindingReference {
  /// The number of other seeds to try if the failure depends on exact timing.
  private static let seedsOfExactTiming = 50

  /// Whether no other seed failed when the finding was shrunk, so that a pass proves nothing.
  package var needsExactTiming: Bool { seeds == 0 }

  /// Returns the seeds to try. A rebuild changes the timing of a program, so one pass does not show a fix.
  package func seeds(from own: UInt64) -> ClosedRange<UInt64> {
    own...own + min(UInt64(needsExactTiming ? Self.seedsOfExactTiming : seeds), .max - own)
  }
}
