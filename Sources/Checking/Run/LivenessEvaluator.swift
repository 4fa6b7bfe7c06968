import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTimeline
import FaultlineWorkloads

/// Converts recovery failures of real programs into findings. A failure is a violation unless the scenario, a
/// client or an unfinished action may have caused it.
struct LivenessEvaluator {
  /// How long a part of the system must have kept working after a failed action, before the action no longer excuses
  /// its failure. A removed member may go on to forward requests until its election timeout.
  private static let timeToClearAction = Nanoseconds.seconds(5)

  let run: Run
  let clients: ClientMeasures
  let processes: ProcessReport?
  let interrupted: [InterruptedAction]

  /// Evaluates the default checks, and returns one finding for each different failure.
  func findings(covering faults: FaultsToCover) -> [Finding] {
    guard let processes, let report = processes.settling, processes.limit == nil else { return [] }
    let failures = (hungTests + report.failures).filter { !run.scenario.settle.skipped.contains($0.check) }
    guard !failures.isEmpty else {
      guard let service else { return [] }
      return [Finding(Finding.service, service, covering: faults)].filter { $0.outcome != .passed }
    }
    let findings = failures.map { finding(for: $0, report) }
    let violated = findings.filter { $0.outcome == .violated }
    return (violated.isEmpty ? findings : violated).grouped { $0.symptom?.id ?? $0.name }.map(\.elements[0])
  }

  private func finding(for failure: SettleReport.Failure, _ report: SettleReport) -> Finding {
    guard report.damagedNodes.isEmpty else {
      let reason = "a fault had damaged the files of \(report.damagedNodes.listed), and \(failure.detail)"
      return Finding(inconclusive: Finding.service, reason)
    }
    guard let alternativeCause = failure.alternativeCause ?? actionCause(of: failure) else {
      return Finding(violated: failure.check.rawValue, detail: failure.detail, clues: failure.clues)
    }
    return Finding(inconclusive: Finding.liveness, "\(failure.detail) (\(alternativeCause))")
  }

  /// What the attempts of a run without failures have shown; nil if nothing uses the system.
  private var service: CheckResult? {
    let scenario = clients.scenario
    let hasClients = scenario.workload != nil && !scenario.isSuite
    let attempts = clients.attempts().attempts.filter { !hasClients || $0.origin != .healthCheck }
    guard !scenario.settle.skipped.contains(.serviceRecovers), hasClients || !attempts.isEmpty else { return nil }
    if let reason = hasClients ? setupProblem : nil { return .inconclusive(reason) }
    let requests = (scenario.workload?.operations.base as? HTTPRequests)?.requests.map(\.line) ?? []
    if let unsent = requests.first(where: { line in !attempts.contains { $0.kind.request == .text(line) } }) {
      return .inconclusive("no client sent `\(unsent)`; use a longer `duration` or a higher rate")
    }
    let times = attempts.filter(\.isServed).map { scenario.areFaultsStartedByTests ? $0.ended : $0.invoked }
    return .held("", Evidence(hasClients ? .operations : .checks, at: times, after: [.lastFault]))
  }

  /// Says why the faults did not meet a working system; nil if they did.
  var setupProblem: String? {
    guard let workload = clients.scenario.workload, !workload.isSuite else { return nil }
    let timeline = clients.attempts().filter { $0.origin == .workload }
    let names = clients.recording.processes
    func lastError(of attempts: [Attempt]) -> String {
      attempts.last(where: \.hasFailed)?.error.map { "; the last error was: \($0)" } ?? ""
    }
    guard !timeline.attempts.isEmpty else { return "no client began an operation" }
    guard timeline.attempts.contains(where: \.isServed) else {
      return "no operation succeeded" + lastError(of: timeline.attempts)
    }
    if !workload.isGenerated {
      let active = Set(timeline.attempts.map(\.client))
      let silent = names.indices.dropFirst(clients.scenario.cluster.nodes.count).prefix(workload.clients).filter {
        !active.contains($0)
      }
      if !silent.isEmpty { return "\(silent.map { names[$0] }.listed) reported no operation" }
    }
    // Generated faults may begin at any time.
    guard run.requiredFaults == .all, let firstFault = clients.faults.map(\.from).min() else { return nil }
    return timeline.filter { $0.ended < firstFault }.unserved.first.map { subject, attempts in
      "no \(subject.phrase(names)) succeeded before the first fault, at \(HumanFormat.moment(firstFault.nanoseconds))"
        + lastError(of: attempts)
    }
  }

  /// The tests that timed out even though no fault was active during the second half of their run time.
  private var hungTests: [SettleReport.Failure] {
    let timedOut = clients.operations.filter { $0.name == "test" && $0.error?.clues == FailureReason.timeout.clues }
    return timedOut.compactMap { test in
      let lastFault = clients.faults.filter { $0.from < test.ended }.map { $0.until ?? test.ended }.max() ?? .zero
      let length = test.ended - test.invoked
      guard test.ended - lastFault >= length / 2 else { return nil }
      let start = HumanFormat.moment(test.invoked.nanoseconds)
      let detail =
        "the test that \(clients.recording.processes[test.client]) began at \(start) hung until its timeout of "
        + HumanFormat.duration(length.count)
      return .init(.serviceRecovers, detail, clues: [.kind("test-hangs")])
    }
  }

  /// A server may legitimately stop replicating if it finds damaged files.
  private var damagedFilesCause: String? {
    let isDamaged = clients.recording.faults.contains { $0.effects[FaultRecord.Effect.damageFound.rawValue] > 0 }
    return isDamaged ? "a fault had damaged files" : nil
  }

  // MARK: Unfinished actions

  private var unfinishedActionCause: String? { interrupted.first.map(Self.alternativeCause) }

  /// Many actions fail during faults, so they would hide most liveness bugs if each of them counted until the end.
  private func actionCause(of failure: SettleReport.Failure) -> String? {
    let ends = clients.faults.filter { $0.failure != nil }.map { $0.until ?? clients.end }
    guard let lastEnd = ends.max(), let lastWorkedAt = failure.lastWorkedAt,
      lastWorkedAt >= lastEnd + Self.timeToClearAction
    else { return unfinishedActionCause }
    return nil
  }

  private static func alternativeCause(for action: InterruptedAction) -> String {
    "the cause may be an unfinished action: \(action.sentence)"
  }

  /// Downgrades a recovery violation to inconclusive if the servers may not be the cause.
  func downgrade(_ finding: Finding, while shouldContinue: @escaping () -> Bool) throws(Interrupted) -> Finding {
    guard finding.outcome == .violated, let report = processes?.settling else { return finding }
    if finding.name == "eventually", try failsWithoutFaults(finding, while: shouldContinue) {
      return Finding(inconclusive: finding.name, "\(finding.detail) (\(SettleReport.Failure.neverWorked))")
    }
    if finding.name == "recovers", let problem = setupProblem {
      return Finding(inconclusive: finding.name, "not checked: \(problem)")
    }
    let isPermanent =
      finding.name == "eventually" || finding.isAboutLaggingNode
      || ["recovers", "available"].contains(finding.name) && !report.failures.isEmpty
    let damage = finding.isAboutLaggingNode ? damagedFilesCause : nil
    guard isPermanent,
      let alternativeCause = report.failures.first?.alternativeCause ?? unfinishedActionCause ?? damage
    else { return finding }
    return Finding(inconclusive: finding.name, "\(finding.detail) (\(alternativeCause))")
  }

  /// The scenario's actions may be what satisfies a check, or what breaks it, so it must fail with and without them.
  private func failsWithoutFaults(_ finding: Finding, while shouldContinue: @escaping () -> Bool)
    throws(Interrupted) -> Bool
  {
    guard clients.hadFaults else { return true }
    guard let withActions = run.scenario.withoutFaults else { return false }
    for baseline in [withActions] + (withActions.faults.isEmpty ? [] : [withActions.changed { $0.faults = [] }]) {
      let result = try Run(baseline, seed: run.seed, telemetry: .off).perform(progress: { _ in shouldContinue() })
      guard result.findings.contains(where: { $0.name == finding.name && $0.outcome != .passed }) else {
        return false
      }
    }
    return true
  }

  /// Turns the first violation into an inconclusive finding if the system may not be its cause.
  func downgrade(_ violations: [Violation], while shouldContinue: @escaping () -> Bool) throws(Interrupted) -> (
    violations: [Violation], downgraded: Finding?
  ) {
    guard let first = violations.first, let cause = try alternativeCause(of: first, while: shouldContinue) else {
      return (violations, nil)
    }
    let others = violations.filter { $0.process != first.process || $0.invariant != first.invariant }
    return (others, Finding(inconclusive: Finding.liveness, "\(first.detail) (\(cause))"))
  }

  private func alternativeCause(of violation: Violation, while shouldContinue: @escaping () -> Bool)
    throws(Interrupted)
    -> String?
  {
    // A server may exit because an unfinished action has removed it from its cluster.
    if violation.invariant == "process-runs" {
      return interrupted.first { $0.partiallyChangedHosts.contains { $0.index == violation.process } }
        .map(Self.alternativeCause)
    }
    // A client that cannot parse a response may not speak the server's format.
    guard processes?.violations.contains(violation) == true,
      ["replies-are-valid", "output-is-valid"].contains(violation.invariant),
      violation.process >= run.scenario.cluster.nodes.count
    else { return nil }
    let lost = clients.operations.last { $0.client == violation.process && !$0.isServed }?.name
    let hasParsed = clients.recording.history.contains { event in
      event.kind == .outcome(.ok) && event.name == lost
        && !event.fields.contains { $0.name == "value" && $0.value == .null }
    }
    guard !hasParsed, try run.scenario.baseline(seed: run.seed, while: shouldContinue)?.verdict != .pass else {
      return nil
    }
    return SettleReport.Failure.neverWorked
  }
}

extension Finding {
  /// Whether a node did not catch up, or repeated work without progress.
  fileprivate var isAboutLaggingNode: Bool {
    [NodeInvariant.Kind.converges, .consensus].contains { $0.rawValue == name } && invariant == nil
  }
}

extension Scenario {
  /// Reruns the scenario without faults as a baseline. Returns nil if the scenario has no faults to remove.
  func baseline(seed: UInt64, while shouldContinue: @escaping () -> Bool) throws(Interrupted) -> RunResult? {
    guard let baseline = withoutFaults else { return nil }
    return try Run(baseline, seed: seed, telemetry: .off).perform(progress: { _ in shouldContinue() })
  }

  /// Measures the errors of a run without any fault or action.
  func baselineTolerance(seed: UInt64, while shouldContinue: @escaping () -> Bool) throws(Interrupted) -> Tolerance
  {
    let baseline = changed {
      $0.faults = []
      $0.choices = []
      $0.expectations = []
    }
    let result = try Run(baseline, seed: seed, telemetry: .off, digests: false).perform(progress: { _ in
      shouldContinue()
    })
    return Tolerance(baseline: ClientMeasures(result).attempts())
  }
}

extension ClientMeasures {
  init(_ result: RunResult) {
    let scenario = result.scenario.delayed(by: result.recording.readyAt - .zero)
    self.init(scenario: scenario, recording: result.recording, end: result.end, processes: result.recovery)
  }
}
