import FaultlineEngine
import FaultlineOutcomes

/// The stored result of one run. It consists of one row of the `runs` table and the related rows of the
/// child tables.
package struct RunRow: Hashable, Sendable, Codable {
  package struct Fault: Hashable, Sendable, Codable {
    package let name: String
    package let timed: Bool
    package let occurrences: Int
    package let bit: Bool
    package let effects: ByName<MarkCount>

    fileprivate init(_ fault: FaultRecord) {
      name = fault.name
      timed = fault.timed
      occurrences = fault.occurrences.count
      bit = fault.hadEffect
      effects = ByName(fault.counts)
    }
  }

  /// The summary of the run, excluding its faults, which are stored separately in `faults`.
  package var summary: RunSummary
  package let faults: [Fault]
  /// The run's CPU time in nanoseconds. Like wall-clock time, it is host-dependent and nondeterministic.
  package let cpuNS: Int64
  /// The key that groups failures of the same kind, or nil if the run passed.
  package let fingerprint: String?
  /// A description of the outcome, or nil if the run passed without caveats.
  package let sentence: String?
  /// The encoded record of a run of `hunt` or `crashes`.
  package var trial: String?

  package init(_ summary: RunSummary, fingerprint: String?, sentence: String?, cpuNS: Int64) {
    self.summary = summary
    // A sweep does not store these fields, so a worker need not send them.
    self.summary.faults = []
    // These explain only a failure without faults.
    if summary.faults.contains(where: { !$0.occurrences.isEmpty }) { self.summary.approximations = [] }
    self.summary.incidents = []
    self.summary.tests = []
    self.summary.violations = []
    self.summary.description = ""
    faults = summary.faults.map(Fault.init)
    self.cpuNS = cpuNS
    self.fingerprint = fingerprint
    self.sentence = sentence
  }
}
