import FaultlineConsistency
import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// An event trace recorded during a run. All instances compare equal, so that enabling tracing does not affect
/// whether two run results are equal.
package struct RecordedTrace: Hashable, Sendable {
  package let events: EventTrace

  package static func == (left: RecordedTrace, right: RecordedTrace) -> Bool { true }
  package func hash(into hasher: inout Hasher) {}
}

/// The result of a run.
package struct RunResult: Hashable, Sendable {
  package let scenario: Scenario
  package let seed: UInt64
  package let digest: Digest
  package let stop: StopReason
  package let end: Instant
  package let events: UInt64
  package internal(set) var recording: Recording
  /// The violations that the checker found.
  package var violations: [Violation]
  /// The run's findings, starting with one for each expectation. Further findings report a limit that a real
  /// process hit, or explain why the result is inconclusive. If the run stopped early, all expectations except
  /// safety are inconclusive.
  package var findings: [Finding]
  /// Why the history is not linearizable; nil if it is, or if that was not checked.
  package let explanation: LinearizabilityExplanation?
  /// The proof of the first workload or isolation violation; nil if there is none.
  package let proof: Proof?
  package let figures: [Figures]
  /// The incidents that control loops reported; empty without control loops.
  package let incidents: [RunSummary.Incident]
  /// The history of the consensus group; nil if the run did not record one.
  package let group: GroupRecord?
  /// The count of each possible rare event, with program-specific events first.
  package let marks: [MarkCount]
  /// The role tags of the process that first violated an invariant; empty if there was no violation.
  package let violatorRole: String
  /// The reason why the run may be nondeterministic; nil if it is deterministic.
  package let nondeterminismReason: String?
  /// The host paths of the executables that the run started, plus any arguments that might name scripts; nil if the
  /// run has no real processes.
  package let startedFiles: Set<String>?
  package let approximations: [Approximation]
  package let crashPoints: [CrashPoint]
  package let observations: [ProcessObservation]
  package let files: [ProgramFile]
  /// The packets of real programs as a pcap file; empty unless they were requested.
  package let capture: [UInt8]
  /// Intermediate states of the run, for comparison with a replay.
  package let checkpoints: [Checkpoint]
  let requiredFaults: Run.RequiredFaults
  /// The record of how real processes recovered; nil for simulated programs.
  package let recovery: RecoveryRecord?
  /// The work of the real processes, by node and phase.
  package var usage: [PhaseUsage] = []
  /// A description of the data loss that caused the failure; nil unless `diagnosed(while:)` identified one.
  package internal(set) var losses: String?
  package internal(set) var recordedTrace: RecordedTrace?
  /// The names of the nodes' values, for which a hunt can wait. Empty unless the run has collected feedback.
  package internal(set) var valueNames: Set<String> = []
  var tests: [TestResult] = []
  /// The anomalies of a history that is not linearizable.
  var registerSymptoms: [Symptom] = []

  /// The verdict of the run, as used by all commands.
  package var verdict: Verdict {
    if !violations.isEmpty || stop == .stall || findings.contains(where: { $0.outcome == .violated }) {
      return .violation
    }
    if stop == .budget || findings.contains(where: { $0.outcome == .inconclusive }) || isVacuous {
      return .inconclusive
    }
    return .pass
  }

  /// The time of the first violation or incorrect response; nil if unknown.
  package var failedAt: Instant? {
    violations.first?.at ?? (explanation?.culprit.end ?? proof?.end).map(Instant.init(nanoseconds:))
  }

  /// Whether the run failed to test what the scenario intended, for one of these reasons:
  /// - No workload operation succeeded.
  /// - A timed fault had no effect or was limited by the disk budget.
  /// - A pinned choice was never used.
  package var isVacuous: Bool {
    let hasSuccess = recording.history.contains { $0.kind == .outcome(.ok) }
    guard hasSuccess || recording.history.isEmpty else { return true }
    switch requiredFaults {
    case .none: return false
    case .last: return recording.faults.last?.hadEffect != true
    case .all:
      let isIdle = recording.history.isEmpty && scenario.operationWindow != nil
      return isIdle || recording.faults.contains(where: \.wasIneffective) || !recording.unreachedChoices.isEmpty
    }
  }
}
