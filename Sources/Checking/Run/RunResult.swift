import FaultlineConsistency
import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineStorage
import FaultlineSystem
import FaultlineTimeline
import Glibc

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
  /// Nil unless the run has exceeded its `CostLimit`.
  package internal(set) var overrun: CostLimit.Overrun?
  /// Whether the run was stopped because of `overrun`.
  package internal(set) var wasTooCostly = false
  /// A description of the data loss that caused the failure; nil unless `diagnosed(while:)` identified one.
  package internal(set) var losses: String?
  package internal(set) var recordedTrace: RecordedTrace?
  /// The names of the nodes' values, for which a hunt can wait. Empty unless the run has collected feedback.
  package internal(set) var valueNames: Set<String> = []
  var tests: [TestResult] = []
  package internal(set) var writtenFiles: [String: [UInt8]] = [:]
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

// MARK: - Summary

extension RunResult {
  /// Builds the run summary that is used for reports and `summary.json`.
  ///
  /// - Parameters:
  ///   - version: the Faultline version.
  ///   - wall: how long the run took in real time.
  ///   - replay: the command that reproduces the run.
  package func summary(version: String = "", wall: Nanoseconds = .zero, replay: String = "") -> RunSummary {
    var summary = RunSummary(seed: seed, verdict: verdict)
    summary.scenario = scenario.name
    summary.description = scenario.description
    summary.version = version
    summary.digest = digest.hexadecimal
    summary.virtualNS = end.nanoseconds
    summary.wallNS = wall.count
    summary.events = events
    summary.messages = .init(recording.messages)
    summary.operations = .init(recording.history)
    summary.expectations = findings + extraFindings
    summary.violations = violations.map {
      .init(
        invariant: "\($0.invariant)", atNS: $0.at.nanoseconds, node: recording.processes[$0.process],
        detail: $0.detail)
    }
    if stop == .stall {
      summary.violations.append(
        .init(
          invariant: "stall", atNS: end.nanoseconds, node: nil,
          detail: "too many events occurred at a single instant of virtual time"))
    }
    summary.tests = tests
    summary.faults = recording.faults
    summary.incidents = incidents.map(completed)
    summary.group = group
    summary.measures = figures.filter { $0.count > 0 || $0.defaultsToZero }.map { figures in
      var measure = Measure(
        name: figures.measure.name, unit: figures.measure.unit.rawValue, count: UInt64(figures.count),
        values: Statistic.allCases.map { figures.value($0) ?? 0 })
      // Omit a measurement error below 10 % of the value.
      measure.resolution = figures.resolution.flatMap { $0 * 10 >= measure[.max] ? $0 : nil }
      return measure
    }
    summary.marks = marks.filter { $0.count > 0 || MarkCount.isProperty($0.name) }
    summary.readyNS = recording.readyAt == .zero ? nil : recording.readyAt.nanoseconds
    if scenario.operationWindow != nil {
      summary.service = ServiceSlice.over(recording, duration: recording.readyAt - .zero + scenario.duration)
    }
    summary.nondeterminismReason = nondeterminismReason
    summary.approximations = approximations
    summary.verification = recovery?.sentence
    summary.pinnedChoices = scenario.choices.isEmpty ? nil : scenario.choices.count
    summary.restarts = recovery?.restarts(names: recording.processes) ?? []
    summary.replay = replay
    return summary
  }

  /// Adds what the control loop could not know about an incident.
  private func completed(_ original: RunSummary.Incident) -> RunSummary.Incident {
    var incident = original
    let faults = recording.faults.flatMap(\.occurrences).filter { fault in
      fault.from.nanoseconds <= original.atNS
        && fault.hosts.contains { recording.processes[$0.index] == original.subject }
    }
    incident.onsetNS = faults.map(\.from.nanoseconds).max()
    if let group,
      let action = original.actions.first(where: { $0.remediation == "replace" && $0.outcome == "done" })
    {
      let before = group.memberships.last { $0.atNS <= action.atNS }?.voters ?? []
      let after = group.memberships.first { action.atNS < $0.atNS && !$0.voters.allSatisfy(before.contains) }
      (incident.successor, incident.replacedNS) = (after?.voters.first { !before.contains($0) }, after?.atNS)
    }
    return incident
  }

  /// Inconclusive findings that are not tied to any expectation of the scenario.
  private var extraFindings: [Finding] {
    let choices = ScenarioWriter.choices(scenario)
    var found = recording.unreachedChoices.map {
      Finding(inconclusive: "choices", "the pinned choice \(choices[$0]) was never made")
    }
    if stop == .budget {
      found.append(
        Finding(
          inconclusive: "event_budget",
          "the run was stopped \(wasTooCostly ? "for its cost after" : "at its limit of") \(HumanFormat.count(events, "event"))"
        )
      )
    }
    return found
  }
}

// MARK: - Symptoms

extension RunResult {
  /// The symptoms of the failure, starting with the one that the verdict describes; empty if the run did not fail.
  /// Further ones are independent anomalies of the history, or secondary symptoms from other checks.
  package var symptoms: [Symptom] {
    if violations.isEmpty, stop == .stall { return [Symptom("stall")] }
    var checks = findings.filter { $0.outcome == .violated && ($0.name != "safety" || violations.isEmpty) }
    // All liveness checks see the same outage.
    let outage = checks.first(where: \.isAboutOutage)
    checks.removeAll { $0.isAboutOutage && $0.name != outage?.name }
    var symptoms = violations.first.map { [symptom(of: $0)] } ?? []
    for check in checks {
      let isSecondary = !symptoms.isEmpty
      for var symptom in self.symptoms(of: check) where !symptoms.contains(where: { $0.id == symptom.id }) {
        symptom.isSecondary = isSecondary
        symptom.check = check.name
        if isSecondary { symptom.detail = symptom.detail ?? "failed: \(check.name) violated: \(check.detail)" }
        symptoms.append(symptom)
      }
    }
    return symptoms
  }

  private func symptom(of violation: Violation) -> Symptom {
    var symptom = Symptom(violation.invariant.description, violation.clues)
    let expectation = findings.first { $0.invariant == violation.invariant.description }
    symptom.check = expectation?.name ?? (proof == nil ? nil : scenario.workload?.operations.base.name)
    // Which node reveals an anomaly of the history changes whenever an operation is removed.
    guard proof == nil, startedFiles == nil else { return symptom }
    symptom.variant = "\(violatorRole) \(violation.line)"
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

  /// The values of `Symptom.check` that this run could have shown.
  package var completedChecks: [String] {
    let defaults = DefaultCheck.allCases.filter { !scenario.settle.skipped.contains($0) }.map(\.rawValue)
    let expectations = findings.filter { $0.outcome != .inconclusive }.map(\.name)
    return defaults + expectations
      + [scenario.workload?.operations.base.name, tests.isEmpty ? nil : Finding.test].compactMap(\.self)
  }

  /// The symptom of each exit that did not end the run, because `Scenario.allowedExits` lists it.
  package var allowedExits: [Symptom] {
    (recovery?.exits ?? []).map { Symptom("process-runs", $0.clues) }
      .filter { scenario.allowedExits.contains(where: $0.matches) }
  }

  /// An allowed exit that explains why the cluster did not recover.
  private var loopingExit: Symptom? {
    let exits = Dictionary(grouping: recovery?.exits ?? [], by: \.process).values
    return exits.contains { !CrashLoop.all(in: $0.map(\.crash)).isEmpty } ? allowedExits.last : nil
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
  /// A program's line with `#` in place of each number and hash: `n3 voted in term 12` becomes `n# voted in term #`.
  fileprivate var withoutNumbers: String {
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

// MARK: - Missing features

extension RunResult {
  /// Makes a violation inconclusive if a feature that Faultline does not provide may have caused it.
  ///
  /// The violation stands if the scenario has none without faults, because the services then work without the
  /// feature.
  mutating func excuseMissingFeatures(while shouldContinue: @escaping () -> Bool) throws(Interrupted) {
    guard let settings = scenario.cluster.program.settings as? any IncompletelySupported, verdict == .violation
    else { return }
    let features = settings.missingFeatures(affecting: violations.first?.process)
    guard !features.isEmpty, try baselineHitsLimit(while: shouldContinue) ?? true else { return }
    excuse("the cause may be that Faultline does not support \(features.joined(separator: "; "))")
  }

  /// Names a certificate that was not valid yet in a run that did not pass. A violation becomes inconclusive if it
  /// needs no fault and does not occur at a later date.
  mutating func excuseCertificate(
    _ path: String, validFrom: Nanoseconds, while shouldContinue: @escaping () -> Bool
  )
    throws(Interrupted)
  {
    // The other certificates of a chain may have been issued a little later.
    let margin = Nanoseconds.seconds(300)
    let start = validFrom - Nanoseconds(Instant.zero.unixNanoseconds) + margin
    let cause =
      "the certificate \(path) is newer than the run's date, unless you set `clocks.start` to \(StartDate.text(start))"
    var later = Run(scenario.changed { $0.clockStart = start }, seed: seed, telemetry: .off, digests: false)
    later.triesLaterDate = false
    if verdict == .violation {
      var isCause = try baselineHitsLimit(while: shouldContinue)
      if isCause == nil { isCause = try later.perform(progress: { _ in shouldContinue() }).verdict != .violation }
      if isCause == true { return excuse(cause) }
    }
    let decisive = findings.firstIndex { $0.outcome == .violated } ?? findings.lastIndex { $0.outcome != .passed }
    if let decisive { findings[decisive].detail += " (\(cause))" }
  }

  /// Returns nil if the scenario has no faults to leave out.
  private func baselineHitsLimit(while shouldContinue: @escaping () -> Bool) throws(Interrupted) -> Bool? {
    try scenario.baseline(seed: seed, while: shouldContinue)?.findings.contains { $0.name == Finding.limit }
  }

  private mutating func excuse(_ cause: String) {
    let failure = violations.first?.detail ?? findings.first { $0.outcome == .violated }?.detail ?? "the run failed"
    let others = findings.filter { $0.outcome != .violated || $0.name == Finding.test }.map {
      $0.outcome == .violated ? Finding(inconclusive: $0.name, $0.detail) : $0
    }
    findings = [Finding(inconclusive: Finding.limit, "\(cause): \(failure)")] + others
    violations = []
  }
}

// MARK: - Diagnosis

extension RunResult {
  /// Returns this result annotated with the verified causes of its violation. The verdict and the digest do not
  /// change. For real programs, verifying a cause takes extra runs, so only results shown to the user are
  /// diagnosed.
  ///
  /// - Throws: `Interrupted` if `shouldContinue` returned false.
  package func diagnosed(while shouldContinue: @escaping () -> Bool = { !Interruption.isRequested })
    throws(Interrupted)
    -> RunResult
  {
    guard verdict == .violation, let recovery, nondeterminismReason == nil else { return self }
    var result = self
    var search = LossSearch(self, while: shouldContinue)
    result.losses = try search.cause()
    var clauses = [result.cause].compactMap(\.self)
    let first = findings.firstIndex { $0.outcome == .violated }
    if violations.isEmpty, let first, findings[first].isAboutLiveness {
      clauses += recovery.waits.prefix(Self.maxWaits)
      let baseline = try scenario.baseline(seed: seed, while: shouldContinue)
      clauses += baseline.map { NewErrors(in: self, comparedWith: $0).clauses } ?? []
    }
    guard !clauses.isEmpty, let index = first ?? findings.indices.first else { return result }
    result.findings[index].detail += " (\(clauses.joined(separator: "; ")))"
    return result
  }

  /// The data loss that caused the failure if `diagnosed` has found one, or else the calls that faults interrupted.
  package var cause: String? { losses ?? interruptedCalls }

  private static let maxWaits = 2
}

extension Finding {
  var isAboutLiveness: Bool {
    DefaultCheck(rawValue: name) != nil || ["recovers", "eventually"].contains(name)
  }
}

/// Determines which lost data causes a failure, by repeating the run with less data lost.
private struct LossSearch {
  private static let maxRuns = 16
  private static let maxNamedLosses = 3

  /// Among the failing runs found so far, the one that lost the fewest unsynced changes.
  private var best: RunResult
  private let shouldContinue: () -> Bool
  private var runs = 0

  init(_ result: RunResult, while shouldContinue: @escaping () -> Bool) {
    best = result
    self.shouldContinue = shouldContinue
  }

  /// The last data loss in each file before the failure, most recent first.
  private var losses: [(loss: LostChange, at: Instant)] {
    let failure = best.failedAt ?? best.end
    let faults = best.recording.faults.flatMap(\.occurrences).filter { $0.from <= failure }.sorted {
      $0.from > $1.from
    }
    let all = faults.flatMap { fault in
      fault.losses.map { (loss: $0, at: fault.from) }
    }
    return all.grouped { $0.loss.subject }.map { $0.elements[0] }
  }

  /// Describes the data losses that caused the run to fail. Returns nil if the run does not pass even when it is
  /// repeated without data loss.
  mutating func cause() throws(Interrupted) -> String? {
    guard !losses.isEmpty, try run(losing: []).verdict == .pass else { return nil }
    try minimize()
    let needed = losses
    guard let last = needed.first else { return nil }
    let hidden = needed.count - Self.maxNamedLosses
    let named = needed.prefix(Self.maxNamedLosses).map { "\($0.loss.subject.host): \($0.loss)" }
    return "after the power loss at \(HumanFormat.moment(last.at.nanoseconds)), with the semantics of "
      + "\(best.scenario.fileSystem.rawValue), "
      + named.joined(separator: "; ")
      + (hidden > 0 ? "; and \(hidden) more" : "") + "; the run passes if nothing is lost"
  }

  /// Finds a minimal set of lost disk changes that still causes the failure, using delta debugging (Zeller and
  /// Hildebrandt, 2002).
  private mutating func minimize() throws(Interrupted) {
    var subjects = losses.map(\.loss.subject)
    // An error often names the damaged file. Trying that file first saves most of the runs.
    let error = (best.violations.first?.clues ?? []).compactMap(\.programText).joined(separator: " ")
    let words = Set(error.split { !$0.isLetter && !$0.isNumber && !"._-".contains($0) })
    let suspects = subjects.filter { subject in
      let fileName = subject.change.path.split { $0 == " " || $0 == "/" }.last
      return fileName.map(words.contains) ?? false
    }
    if !suspects.isEmpty, suspects != subjects, case let result = try run(losing: suspects),
      result.violatedCheck == best.violatedCheck
    {
      best = result
      subjects = suspects
    }
    var size = subjects.count
    while size > 1 {
      size = (min(size, subjects.count) + 1) / 2
      var start = 0
      while start < subjects.count, runs < Self.maxRuns {
        let rest = Array(subjects[..<start] + subjects.dropFirst(start + size))
        if !rest.isEmpty, case let result = try run(losing: rest), result.violatedCheck == best.violatedCheck {
          best = result
          subjects = rest
        } else {
          start += size
        }
      }
    }
  }

  private mutating func run(losing subjects: [LostChange.Subject]) throws(Interrupted) -> RunResult {
    runs += 1
    var run = Run(best.scenario.changed { $0.allowedLosses = Set(subjects) }, seed: best.seed, telemetry: .off)
    run.requiredFaults = .none
    return try run.perform(progress: { [shouldContinue] _ in shouldContinue() })
  }
}

extension RunResult {
  /// A key that identifies the failure. The key includes the node, because the same failure on another node would
  /// be caused by a different data loss.
  fileprivate var violatedCheck: String? {
    violations.first.map { "\($0.invariant) \($0.process)" } ?? findings.first { $0.outcome == .violated }?.name
  }
}

/// The error log lines that appear in a run but not in its fault-free baseline run. Numbers are ignored when
/// comparing lines.
private struct NewErrors {
  private static let maxLines = 3
  private static let maxLineLength = 200

  let clauses: [String]

  init(in run: RunResult, comparedWith baseline: RunResult) {
    let known = Set(Self.errors(in: baseline).map { $0.text.withoutNumbers })
    let groups = Dictionary(grouping: Self.errors(in: run)) { $0.text.withoutNumbers }
    let new = groups.filter { !known.contains($0.key) }.values.sorted {
      ($0[0].at, $0[0].text) < ($1[0].at, $1[0].text)
    }
    // An exception is often the cause, the most frequent error is the symptom, and the last one is closest to the
    // hang.
    let exception = new.firstIndex { $0[0].text.contains(/^[\w.$]*(Error|Exception)\b|^panic/) }
    let frequent = new.indices.max { new[$0].count < new[$1].count }
    let chosen = ([exception, frequent].compactMap(\.self) + new.indices.reversed()).distinct
    clauses = chosen.prefix(Self.maxLines).enumerated().map { position, index in
      let line = new[index][0]
      let count = new[index].count
      return (position == 0 ? "only with faults, " : "")
        + "\(run.recording.processes[line.process]) wrote “\(line.text.prefix(Self.maxLineLength))”"
        + (count > 1 ? " \(HumanFormat.count(UInt64(count), "time"))" : "")
    }
  }

  private static func errors(in run: RunResult) -> [ProcessOutput.Line] {
    // The verdict already includes the last client error, unless the client runs tests.
    let runsTests = run.recording.history.first?.name == "test"
    return run.recording.output.lines.filter { line in
      guard !line.isNote, runsTests || line.process < run.scenario.cluster.nodes.count else { return false }
      return line.looksLikeError
    }
  }
}

extension ProcessOutput.Line {
  private static let errorKeywords = [
    "err", "exception", "fail", "fatal", "panic", "cannot", "unable", "refused", "timed out", "warn",
  ]

  package var looksLikeError: Bool {
    let text = text.lowercased()
    return Self.errorKeywords.contains { strstr(text, $0) != nil }
  }
}
