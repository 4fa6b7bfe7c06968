import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTimeline

/// A record of how real programs recovered from faults, for reports and diagnoses.
package struct RecoveryRecord: Hashable, Sendable {
  /// The server exits that were followed by an automatic restart.
  package let exits: [ProcessExit]
  package let failovers: Int
  /// Whether the run completed all phases and the whole system recovered.
  package let isComplete: Bool
  let hasDamagedNodes: Bool
  let waits: [String]
  let healthChecks: [Attempt]
  let tolerance: Tolerance?
  /// Whether anything but the start of a process was observed: an attempt, an assertion, a job or a test.
  package internal(set) var hasObservedService: Bool
  let calls: [ServiceCall]
  package let dependencies: [Dependency]
  package let leaks: LeakReport
  /// A summary of the settle and verify phases, or nil if they did not complete (see `isComplete`).
  var sentence: String?

  init(_ report: ProcessReport) {
    exits = report.exits
    failovers = report.failovers
    isComplete = report.settling?.failures.isEmpty == true
    hasDamagedNodes = report.settling?.damagedNodes.isEmpty == false
    waits = report.settling?.waits ?? []
    healthChecks = report.healthChecks
    tolerance = report.settling?.tolerance
    hasObservedService =
      !healthChecks.isEmpty || report.settling?.hasCheckedReadiness == true || report.hasAssertions
      || !report.finished.isEmpty || exits.contains { $0.reason == .workDone }
    calls = report.calls
    dependencies = report.dependencies
    leaks = report.settling?.leaks ?? LeakReport()
  }

  /// A system whose median latency has grown by this factor, and by `minSlowdown`, is reported as slower.
  private static let slowdownFactor: Int64 = 3
  private static let minSlowdown = Nanoseconds.milliseconds(10)

  /// Describes how a system has recovered.
  static func describe(_ report: SettleReport, _ clients: ClientMeasures) -> String {
    var parts = ["no server stayed down"]
    if let recovery = clients.recovery(), case let window = Array(recovery.window), !window.isEmpty {
      let time = recovery.lastError == nil ? nil : recovery.times.map(\.time).max()
      let served = "served \(HumanFormat.count(UInt64(window.count), "attempt")) as it does without faults"
      parts = [time.map { "recovered in \(HumanFormat.duration($0.count)), and then \(served)" } ?? served]
      let firstFault = clients.faults.map(\.from).min() ?? .zero
      if let after = medianLatency(window),
        let before = medianLatency(clients.operations.filter { $0.ended < firstFault }),
        after > max(before * slowdownFactor, before + minSlowdown)
      {
        parts.append(
          "but its median latency stayed at \(HumanFormat.duration(after.count)) instead of \(HumanFormat.duration(before.count))"
        )
      }
    }
    if report.finalReads > 0 { parts.append(HumanFormat.count(UInt64(report.finalReads), "final read")) }
    if report.replacedClients > 0 {
      parts.append(
        "a client was replaced after an error \(HumanFormat.count(UInt64(report.replacedClients), "time"))")
    }
    if !report.damagedNodes.isEmpty {
      parts.append("not verified because of damaged files: \(report.damagedNodes.listed)")
    }
    return parts.joined(separator: ", ")
  }

  private static func medianLatency(_ attempts: [Attempt]) -> Nanoseconds? {
    let latencies = attempts.filter { $0.isServed && $0.origin == .workload }.map { $0.ended - $0.invoked }.sorted()
    return latencies.isEmpty ? nil : latencies[latencies.count / 2]
  }

  /// Returns one sentence per restarted node, with its restart count and the cause of its first exit.
  func restarts(names: [String]) -> [String] {
    Dictionary(grouping: exits, by: \.process).sorted { $0.key < $1.key }.map { process, exits in
      "\(names[process]) was restarted \(HumanFormat.count(UInt64(exits.count), "time")). "
        + "At \(HumanFormat.moment(exits[0].at.nanoseconds)), it \(exits[0].detail)"
    }
  }
}

extension RunResult {
  /// Whether the run is inconclusive and did not show that the system recovered. A campaign with such a run cannot
  /// pass.
  package var mayHideFailure: Bool {
    guard verdict == .inconclusive, let recovery, !recovery.hasDamagedNodes else { return false }
    let lacksService = findings.contains { finding in
      guard finding.outcome == .inconclusive else { return false }
      guard let evidence = finding.evidence, [.operations, .checks].contains(evidence.kind) else {
        return finding.name == Finding.liveness
      }
      return (evidence.fault == nil ? evidence.count : evidence.afterFault) == 0
    }
    return lacksService || !recovery.isComplete
  }
}
