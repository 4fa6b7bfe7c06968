import Faultline
import FaultlineExecutor
import FaultlineFuzzer
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineShrinker
import FaultlineTriage
import Foundation

/// A failure of a cluster, with the few faults that it needs.
public struct Finding: Sendable, CustomStringConvertible {
  /// Identifies the symptom, such as the name of the violated rule. It does not depend on the seed or the faults.
  public let id: String
  /// Says how the run failed.
  public let summary: String
  /// The seed of the failing run.
  public let seed: UInt64
  /// One line for each fault, such as `crash n2 at 1s, for 200 ms`.
  public let faults: [String]
  /// The scenario of the failing run, as YAML.
  public let scenario: String

  public var description: String {
    (["\(id): \(summary) (seed \(seed))"] + faults.map { "  \($0)" }).joined(separator: "\n")
  }

  fileprivate init(id: String, _ result: RunResult) {
    self.id = id
    summary = result.sentence.replacing("\u{A0}", with: " ")
    seed = result.seed
    faults = KnownFinding.Reproduction.describe(result.scenario.faults).map { $0.replacing("\u{A0}", with: " ") }
    scenario = ScenarioWriter.yaml(result.scenario)
  }
}

extension Cluster where N: Node {
  /// Fuzzes fault schedules, and returns one shrunk finding for each symptom. Injected faults are ignored. Select the
  /// kinds of faults with `set("hunt.without", "[power]")`.
  ///
  /// ```swift
  /// #expect(try await cluster.hunt(runsOf: .seconds(30), count: 500).isEmpty)
  /// ```
  ///
  /// - Parameters:
  ///   - duration: the virtual time of each run.
  ///   - count: the number of runs, at least 1.
  /// - Throws: `ClusterError` if the settings are invalid, or if the runs were inconclusive.
  public func hunt(runsOf duration: Duration, count: Int) async throws -> [Finding] {
    try subject(lasting: duration).hunt(count)
  }

  /// Runs the cluster with its injected faults, and removes all that the failure does not need. Returns nil if the run
  /// does not fail.
  ///
  /// - Throws: `ClusterError` if the settings are invalid.
  public func shrink(runOf duration: Duration) async throws -> Finding? { try subject(lasting: duration).shrink() }
}

extension Cluster where N: FastProgram {
  /// Fuzzes fault schedules, like the method for a `Node`.
  public func hunt(runsOf duration: Duration, count: Int) async throws -> [Finding] {
    try subject(lasting: duration).hunt(count)
  }

  /// Shrinks a failing run, like the method for a `Node`.
  public func shrink(runOf duration: Duration) async throws -> Finding? { try subject(lasting: duration).shrink() }
}

/// A hunt without a store.
private struct LibraryHunt: Strategy {
  var fuzzer: Fuzzer
  var ledger: FindingLedger

  mutating func next() -> FuzzJob? { fuzzer.next() }

  mutating func observe(_ record: TrialRecord, of job: FuzzJob) -> Bool {
    var record = record
    fuzzer.add(&record)
    ledger.add(TrialRun(number: job.number, sentence: "", record))
    return true
  }
}

extension ClusterSubject {
  private var control: Shrinker.Control {
    var control = Shrinker.Control(jobs: ProcessInfo.processInfo.activeProcessorCount)
    control.isInterrupted = { Task.isCancelled }
    control.validate = validate
    return control
  }

  fileprivate func hunt(_ count: Int) throws -> [Finding] {
    guard count > 0 else { throw ClusterError("a hunt needs at least one run; found \(count)") }
    let point = HuntPoint(scenario, settings: "")
    var baseline = try FuzzJob.baseline(isGuided: true).perform(at: point)
    var hunt = LibraryHunt(
      fuzzer: Fuzzer(
        [point], seed: scenario.seed, isGuided: true, budget: Fuzzer.budget(after: baseline.result),
        baseline: &baseline.record),
      ledger: FindingLedger(scenario: scenario.name, command: "hunt"))
    hunt.ledger.add(TrialRun(number: 0, sentence: "", baseline.record))
    hunt.fuzzer.runsLeft = count
    let workers = WorkerThreads<FuzzJob, TrialRecord>(count: control.jobs) {
      try $0.perform(at: point, while: $1).record
    }
    try Executor(isInterrupted: control.isInterrupted).run(&hunt, on: workers)
    try Task.checkCancellation()
    let records = hunt.ledger.runs.dropFirst().map(\.record)
    if hunt.ledger.findings.isEmpty, let reason = TrialRecord.inconclusiveReason(about: records) {
      throw ClusterError("the hunt is inconclusive. \(reason)")
    }
    if hunt.ledger.findings.isEmpty, !hunt.fuzzer.remainingSurvey.isEmpty {
      throw ClusterError("the hunt is inconclusive. \(count) runs are too few to finish its survey.")
    }
    return try hunt.ledger.findings.map { finding in
      let trial = try hunt.ledger.example(of: finding.id)?.record.schedule?.trial(at: point)
      guard let trial, let shrunk = try shrink(point.scenario(of: trial)) else {
        throw ClusterError("the failure '\(finding.id)' did not reproduce; the nodes are not deterministic")
      }
      return shrunk
    }
  }

  fileprivate func shrink(_ failing: Scenario? = nil) throws -> Finding? {
    let scenario = failing ?? scenario
    var shrinker = Shrinker(scenario, seed: scenario.seed, control)
    shrinker?.shrink()
    try Task.checkCancellation()
    return shrinker?.result.map { Finding(id: $0.groupID ?? "", $0) }
  }
}
