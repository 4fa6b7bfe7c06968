import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// A record of how real programs recovered from faults, for reports and diagnoses.
package struct RecoveryRecord: Hashable, Sendable {
  struct HealthCheck: Hashable, Sendable {
    let process: Int
    let at: Instant
    let hasPassed: Bool
  }

  /// The server exits that were followed by an automatic restart.
  package let exits: [ProcessExit]
  package let failovers: Int
  /// The indices of the nodes whose command ran to completion.
  let finished: [Int]
  /// Whether the run completed all phases and the whole system recovered.
  package let isComplete: Bool
  let hasDamagedNodes: Bool
  let waits: [String]
  let healthChecks: [HealthCheck]
  let calls: [ServiceCall]
  package let dependencies: [Dependency]
  package let leaks: LeakReport
  /// A summary of the settle and verify phases, or nil if they did not complete (see `isComplete`).
  let sentence: String?

  init(_ report: ProcessReport) {
    exits = report.exits
    failovers = report.failovers
    finished = report.finished.map(\.process)
    isComplete = report.settling?.failures.isEmpty == true
    hasDamagedNodes = report.settling?.damagedNodes.isEmpty == false
    waits = report.settling?.waits ?? []
    healthChecks = report.health.flatMap { record in
      record.results.map { HealthCheck(process: record.process, at: $0.at, hasPassed: $0.failure == nil) }
    }
    calls = report.calls
    dependencies = report.dependencies
    leaks = report.settling?.leaks ?? LeakReport()
    sentence = isComplete ? report.settling.map(Self.describe) : nil
  }

  private static func describe(_ report: SettleReport) -> String {
    let time = report.settlingTime
    var parts = [time == .zero ? "settled immediately" : "settled in \(HumanFormat.duration(time.count))"]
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
      guard let evidence = finding.evidence, evidence.kind != .reads else {
        return finding.name == Finding.liveness
      }
      return (evidence.fault == nil ? evidence.count : evidence.afterFault) == 0
    }
    return lacksService || !recovery.isComplete
  }
}
