import FaultlineOutcomes
import FaultlineReports
import FaultlineWorld

/// The result of a seed as a sweep stores it: a row of `runs`, with its rows in the other tables.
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

  /// The summary of the run. Its faults are in `faults`.
  package var summary: RunSummary
  package let faults: [Fault]
  /// The run's CPU time in nanoseconds. Like wall-clock time, it is host-dependent and nondeterministic.
  package let cpuNS: Int64
  /// Identifies failures of the same kind; nil if the run passed.
  package let fingerprint: String?
  /// A description of the outcome, or nil if the run passed without caveats.
  package let sentence: String?

  /// The row of a run that was completed.
  package init(_ summary: RunSummary, fingerprint: String?, cpuNS: Int64) {
    self.summary = summary
    // A sweep does not store these fields, so a worker need not send them.
    self.summary.faults = []
    self.summary.incidents = []
    self.summary.violations = []
    self.summary.description = ""
    faults = summary.faults.map(Fault.init)
    self.cpuNS = cpuNS
    self.fingerprint = fingerprint
    sentence = summary.remark
  }

  /// The row of a run that was not completed because its process crashed or hung.
  package init(seed: UInt64, endedAs verdict: Verdict, fingerprint: String, sentence: String) {
    summary = RunSummary(seed: seed, verdict: verdict)
    faults = []
    cpuNS = 0
    self.fingerprint = fingerprint
    self.sentence = sentence
  }
}
