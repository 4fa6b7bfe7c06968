import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// Converts recovery failures of real programs into findings. A failure is a violation unless the scenario, a
/// client or an unfinished action may have caused it.
struct LivenessEvaluator {
  /// How long a part of the system must have kept working after a failed action, before the action no longer excuses
  /// its failure. A removed member may go on to forward requests until its election timeout.
  private static let timeToClearAction = Nanoseconds.seconds(5)

  private let run: Run
  private let clients: ClientMeasures
  private let processes: ProcessReport?
  private let interrupted: [InterruptedAction]

  init(_ run: Run, _ clients: ClientMeasures, _ processes: ProcessReport?, interrupted: [InterruptedAction]) {
    self.run = run
    self.clients = clients
    self.processes = processes
    self.interrupted = interrupted
  }

  private var occurrences: [FaultRecord.Occurrence] { clients.recording.faults.flatMap(\.occurrences) }

  /// Evaluates the default liveness checks, and returns at most one finding for each check that did not pass. May
  /// perform a baseline run for comparison.
  func findings(while shouldContinue: @escaping () -> Bool) throws(Interrupted) -> [Finding] {
    guard let processes, let report = processes.settling, processes.limit == nil else { return [] }
    let skipped = run.scenario.settle.skipped
    var failures = (hungTests + report.failures).filter { !skipped.contains($0.check) }
    let firstFault = occurrences.map(\.from).min() ?? .never
    let earlyExits = skipped.contains(.workerKeepsRunning) ? [] : processes.finished.filter { $0.at >= firstFault }
    let isUnproven = !failures.isEmpty && !failures.contains(where: \.hasWorked)
    var baseline: RecoveryRecord?
    if isUnproven || !earlyExits.isEmpty {
      let length = earlyExits.last.map { $0.at - clients.recording.readyAt } ?? .zero
      baseline = try run.scenario.baseline(seed: run.seed, lastingAtLeast: length, while: shouldContinue)?.recovery
    }
    for exit in earlyExits where baseline?.finished.contains(exit.process) == false {
      let detail =
        "at \(HumanFormat.moment(exit.at.nanoseconds)), \(clients.recording.processes[exit.process]) \(exit.detail). "
        + "Without faults, it keeps running"
      failures.insert(
        .init(.workerKeepsRunning, detail, clues: [.node(clients.recording.processes[exit.process])]), at: 0)
    }
    var reported: Set<String> = []
    let findings = failures.map { finding(for: $0, report, worksWithoutFaults: baseline?.isComplete == true) }
    let violated = findings.filter { $0.outcome == .violated }
    return (violated.isEmpty ? findings : violated).filter { reported.insert($0.name).inserted }
  }

  private func finding(for failure: SettleReport.Failure, _ report: SettleReport, worksWithoutFaults: Bool)
    -> Finding
  {
    guard report.damagedNodes.isEmpty else {
      let reason = "a fault had damaged the files of \(report.damagedNodes.listed), and \(failure.detail)"
      return Finding(name: Finding.service, outcome: .inconclusive, detail: reason)
    }
    let misconfiguration = failure.hasWorked || worksWithoutFaults ? nil : "it never worked, so check the scenario"
    guard let alternativeCause = failure.alternativeCause ?? actionCause(of: failure) ?? misconfiguration else {
      return Finding(violated: failure.check.rawValue, detail: failure.detail, clues: failure.clues)
    }
    return Finding(
      name: Finding.liveness, outcome: .inconclusive, detail: "\(failure.detail) (\(alternativeCause))")
  }

  /// The tests that timed out even though no fault was active during the second half of their run time.
  private var hungTests: [SettleReport.Failure] {
    let timeout = FailureReason.timeout.description
    let timedOut = clients.operations.filter { $0.name == "test" && clients.error(of: $0)?.description == timeout }
    return timedOut.compactMap { test in
      let lastFault = occurrences.filter { $0.from < test.ended }.map { $0.until ?? test.ended }.max() ?? .zero
      let length = test.ended - test.invoked
      guard test.ended - lastFault >= length / 2 else { return nil }
      let client = clients.recording.processes[clients.recording.history[test.invocation].process]
      return .init(
        .testEnds,
        "the test that \(client) began at \(HumanFormat.moment(test.invoked.nanoseconds)) hung until its timeout of "
          + HumanFormat.duration(length.count))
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
    let ends = occurrences.filter { $0.failure != nil }.map { $0.until ?? clients.end }
    guard let lastEnd = ends.max(), let lastWorkedAt = failure.lastWorkedAt,
      lastWorkedAt >= lastEnd + Self.timeToClearAction
    else { return unfinishedActionCause }
    return nil
  }

  private static func alternativeCause(for action: InterruptedAction) -> String {
    "the cause may be an unfinished action: \(action.sentence)"
  }

  /// Downgrades a recovery violation to inconclusive if the system never recovered and the servers may not be the
  /// cause.
  func downgrade(_ finding: Finding) -> Finding {
    guard finding.outcome == .violated, let report = processes?.settling else { return finding }
    let isPermanent =
      finding.name == "eventually" || finding.isAboutLaggingNode
      || ["recovers", "available"].contains(finding.name) && !report.failures.isEmpty
    let damage = finding.isAboutLaggingNode ? damagedFilesCause : nil
    guard isPermanent,
      let alternativeCause = report.failures.first?.alternativeCause ?? unfinishedActionCause ?? damage
    else { return finding }
    return Finding(name: finding.name, outcome: .inconclusive, detail: "\(finding.detail) (\(alternativeCause))")
  }

  /// Turns a violation caused by a server exit into an inconclusive finding if an unfinished operator action, such
  /// as a member removal, may explain the exit.
  func downgrade(_ violations: [Violation]) -> (violations: [Violation], downgraded: Finding?) {
    guard let first = violations.first, first.invariant == "process-runs",
      let action = interrupted.first(where: { $0.partiallyChangedHosts.contains { $0.index == first.process } })
    else { return (violations, nil) }
    let detail = "\(first.detail) (\(Self.alternativeCause(for: action)))"
    let others = violations.filter { $0.process != first.process || $0.invariant != first.invariant }
    return (others, Finding(name: Finding.liveness, outcome: .inconclusive, detail: detail))
  }
}

extension Finding {
  /// Whether this is a violation of `catch_up`, or of the part of `consensus` that checks the same.
  fileprivate var isAboutLaggingNode: Bool {
    [NodeInvariant.Kind.catchUp, .consensus].contains {
      $0.rawValue == name && symptom?.id.hasPrefix(Symptom(name).id) == true
    }
  }
}

extension Scenario {
  /// Reruns the scenario without faults as a baseline. Returns nil if the scenario has no faults to remove.
  func baseline(
    seed: UInt64, lastingAtLeast length: Nanoseconds = .zero, while shouldContinue: @escaping () -> Bool
  )
    throws(Interrupted) -> RunResult?
  {
    guard var baseline = withoutFaults else { return nil }
    baseline.duration = max(duration, length)
    return try Run(baseline, seed: seed, telemetry: .off).perform(progress: { _ in shouldContinue() })
  }
}
