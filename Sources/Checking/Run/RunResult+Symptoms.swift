import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

extension RunResult {
  /// The number of allowed exits of one node from which they explain that the cluster did not recover.
  private static let minExitsOfCrashLoop = 3

  /// The symptoms of the failure, starting with the one that the verdict describes; empty if the run did not fail.
  /// There are several only if the history has independent anomalies.
  package var symptoms: [Symptom] {
    if let first = violations.first {
      let invariant = first.invariant.description
      guard startedFiles != nil, proof == nil else { return [Symptom(invariant)] }
      return [Symptom(invariant: invariant, ofProcess: first.detail)]
    }
    if stop == .stall { return [Symptom("stall")] }
    guard let violated = findings.first(where: { $0.outcome == .violated }) else { return [] }
    if violated.name == "linearizable", !registerSymptoms.isEmpty { return registerSymptoms }
    if let proof, violated.detail.hasPrefix(proof.name) { return [Symptom(violated.name, name: proof.name)] }
    if violated.isAboutLiveness, let exit = loopingExit { return [exit] }
    // A failure that also occurs without faults is a different bug.
    let hadFaults = recording.faults.contains { !$0.occurrences.isEmpty }
    let needsFaults = violated.isAboutLiveness || ["available", "redundancy"].contains(violated.name)
    return [Symptom(violated.name, name: needsFaults && !hadFaults ? "without faults" : "")]
  }

  /// The symptom of each exit that did not end the run, because `Scenario.allowedExits` lists it.
  package var allowedExits: [Symptom] {
    (recovery?.exits ?? []).map { Symptom(invariant: "process-runs", ofProcess: $0.detail) }
      .filter { scenario.allowedExits.contains(where: $0.matches) }
  }

  private var loopingExit: Symptom? {
    let counts = Dictionary(grouping: recovery?.exits ?? [], by: \.process).values.map(\.count)
    return counts.max() ?? 0 >= Self.minExitsOfCrashLoop ? allowedExits.last : nil
  }

  /// The key by which campaigns group this run with similar ones; nil if the run passed.
  package var groupID: String? {
    guard verdict != .pass else { return nil }
    return symptoms.first?.id ?? Symptom("inconclusive", message: inconclusiveReason).id
  }

  /// The most informative reason why the run is inconclusive.
  package var inconclusiveReason: String {
    let reasons = findings.filter { $0.outcome == .inconclusive }
    let outage = reasons.first { [Finding.liveness, Finding.service].contains($0.name) }
    // If the run ended early, only the last finding gives the reason.
    let reason = outage ?? (stop == .reached ? reasons.first : reasons.last)
    if let reason { return "\(reason.name): \(reason.detail)" }
    if stop != .reached { return "the run did not end" }
    let hasSuccess = recording.history.contains { $0.kind == .outcome(.ok) }
    return hasSuccess || recording.history.isEmpty
      ? "a fault or a pinned choice had no effect" : "no operation succeeded"
  }
}
