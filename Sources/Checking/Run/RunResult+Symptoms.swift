import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

extension RunResult {
  /// The number of allowed exits of one node from which they explain that the cluster did not recover.
  private static let minExitsOfCrashLoop = 3

  /// The symptoms of the failure, starting with the one that the verdict describes; empty if the run did not fail.
  /// Further ones are independent anomalies of the history, or secondary symptoms from other checks.
  package var symptoms: [Symptom] {
    if violations.isEmpty, stop == .stall { return [Symptom("stall")] }
    var checks = findings.filter { $0.outcome == .violated && ($0.name != "safety" || violations.isEmpty) }
    // All liveness checks see the same outage.
    let outage = checks.first(where: \.isAboutOutage)
    checks.removeAll { $0.isAboutOutage && $0 != outage }
    var symptoms = violations.first.map { [symptom(of: $0)] } ?? []
    for check in checks {
      let isSecondary = !symptoms.isEmpty
      for var symptom in self.symptoms(of: check) where !symptoms.contains(where: { $0.id == symptom.id }) {
        symptom.isSecondary = isSecondary
        if isSecondary { symptom.detail = symptom.detail ?? "failed: \(check.name) violated: \(check.detail)" }
        symptoms.append(symptom)
      }
    }
    return symptoms
  }

  private func symptom(of violation: Violation) -> Symptom {
    var symptom = Symptom(violation.invariant.description, violation.clues)
    // The messages of a workload contain values and counts that change whenever an operation is removed.
    guard proof == nil, startedFiles == nil else { return symptom }
    symptom.variant = "\(violatorRole): \(violation.detail.withoutNumbers)"
    return symptom
  }

  private func symptoms(of check: Finding) -> [Symptom] {
    if check.name == "linearizable", !registerSymptoms.isEmpty { return registerSymptoms }
    if check.isAboutLiveness, let exit = loopingExit { return [exit] }
    var symptom = check.symptom ?? Symptom(check.name)
    // A failure that also occurs without faults is a different bug.
    let needsFaults = check.isAboutLiveness || ["available", "redundancy"].contains(check.name)
    if needsFaults, recording.faults.allSatisfy(\.occurrences.isEmpty) { symptom.id += "-without-faults" }
    return [symptom]
  }

  /// The symptom of each exit that did not end the run, because `Scenario.allowedExits` lists it.
  package var allowedExits: [Symptom] {
    (recovery?.exits ?? []).map { Symptom("process-runs", $0.clues) }
      .filter { scenario.allowedExits.contains(where: $0.matches) }
  }

  private var loopingExit: Symptom? {
    let counts = Dictionary(grouping: recovery?.exits ?? [], by: \.process).values.map(\.count)
    return counts.max() ?? 0 >= Self.minExitsOfCrashLoop ? allowedExits.last : nil
  }

  /// The key by which campaigns group this run with similar ones; nil if the run passed.
  package var groupID: String? {
    guard verdict != .pass else { return nil }
    if let symptom = symptoms.first { return symptom.id }
    if let check = inconclusiveCheck { return Symptom("inconclusive", [.name(check.name)]).id }
    // A fault that the disk budget has limited is ineffective too, but not because of the program.
    let idleFault = recording.faults.first(where: \.wasIneffective)
    let hadNoEffect = stop == .reached && idleFault?.effects[FaultRecord.Effect.disksSpared.rawValue] == 0
    return hadNoEffect ? Symptom.faultWithoutEffect.id : Symptom("inconclusive").id
  }

  /// The check that says most about why the run is inconclusive.
  private var inconclusiveCheck: Finding? {
    let checks = findings.filter { $0.outcome == .inconclusive }
    let outage = checks.first { [Finding.liveness, Finding.service].contains($0.name) }
    // If the run ended early, only the last finding gives the reason.
    return outage ?? (stop == .reached ? checks.first : checks.last)
  }

  /// The most informative reason why the run is inconclusive.
  package var inconclusiveReason: String {
    if let check = inconclusiveCheck { return "\(check.name): \(check.detail)" }
    if stop != .reached { return "the run did not end" }
    let hasSuccess = recording.history.contains { $0.kind == .outcome(.ok) }
    return hasSuccess || recording.history.isEmpty
      ? "a fault or a pinned choice had no effect" : "no operation succeeded"
  }
}

extension Finding {
  fileprivate var isAboutOutage: Bool { isAboutLiveness && name != "eventually" || name == "available" }
}

extension String {
  /// The message with `#` in place of each number and hash: `n3 voted in term 12` becomes `n# voted in term #`.
  var withoutNumbers: String {
    split(separator: " ").map { word in
      if word.count >= 8, word.allSatisfy(\.isHexDigit) { return "#" }
      var shape = ""
      for character in word {
        // Decimal points and thousands separators are part of a number.
        guard character.isNumber || shape.last == "#" && ".,".contains(character) else {
          shape.append(character)
          continue
        }
        if shape.last != "#" { shape += "#" }
      }
      return shape
    }.joined(separator: " ")
  }
}
