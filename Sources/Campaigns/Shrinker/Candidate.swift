import FaultlineExecutor
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineText

/// The test that a smaller scenario must pass: its runs must show the same symptom.
struct CandidateTest: Codable, Sendable {
  let symptom: Symptom
  /// The number of symptoms that may precede it.
  let position: Int
  /// The maximum number of events of a run.
  let budget: UInt64
  /// Additional seeds with which the scenario must fail too.
  var witnesses: [UInt64] = []

  func isSameFailure(_ result: RunResult) -> Bool {
    result.symptoms.prefix(position + 1).contains { other in
      other.variant == symptom.variant && (other.matches(symptom.id) || other.id == symptom.alternative)
    }
  }

  /// Returns the run with the scenario's own seed, or nil if any seed does not show the symptom.
  func perform(on scenario: Scenario, while shouldContinue: @escaping () -> Bool) throws -> RunResult? {
    func failure(_ seed: UInt64) throws -> RunResult? {
      let run = Run(scenario, seed: seed, telemetry: .off, budget: budget)
      let result = try run.perform(progress: { _ in shouldContinue() })
      return isSameFailure(result) ? result : nil
    }
    let result = try failure(scenario.seed)
    return try result != nil && witnesses.allSatisfy { try failure($0) != nil } ? result : nil
  }
}

/// What every stage of shrinking needs to know about a failing run.
package struct RunOutline: Codable, Sendable {
  let size: Shrinker.Size
  let events: UInt64
  /// The indices of the hosts that each fault has hit.
  let targets: [[Int]]
  let sentence: String
  let clockDrifts: [Int64]
  private let failedAfterNS: Int64?

  /// The time from the readiness of the cluster until the failure; nil if it is unknown.
  var failedAfter: Nanoseconds? { failedAfterNS.map { Nanoseconds($0) } }

  init(_ result: RunResult) {
    clockDrifts = result.recording.clockDrifts
    failedAfterNS = result.failedAt.map { max(.zero, $0 - result.recording.readyAt).count }
    size = Shrinker.Size(result)
    events = result.events
    targets = result.recording.faults.map { $0.occurrences.flatMap { $0.hosts.map(\.index) } }
    sentence = result.summary().sentence
  }
}

/// A scenario that shows the symptom.
final class FailingRun {
  let scenario: Scenario
  let outline: RunOutline
  /// Nil if a worker process made the run, and no stage has needed its details yet.
  var result: RunResult?

  init(_ scenario: Scenario, _ outline: RunOutline) {
    self.scenario = scenario
    self.outline = outline
  }

  convenience init(_ result: RunResult) {
    self.init(result.scenario, RunOutline(result))
    self.result = result
  }
}

/// A candidate in a worker process. Its output is nil if it is invalid, does not show the symptom, or crashes.
package struct CandidateJob: WorkerJob {
  /// The position among the candidates of one attempt.
  let index: Int
  /// The hash of the candidate.
  let key: String
  /// Empty if the candidate has been refuted before.
  let scenario: String
  let test: CandidateTest

  package var subject: Int { 0 }

  package static func readSubject(_ text: String) {}

  package func perform(on _: Void, while shouldContinue: @escaping () -> Bool) throws -> RunOutline? {
    guard let scenario = try? ScenarioReader.read(text: scenario, file: "") else { return nil }
    return try test.perform(on: scenario, while: shouldContinue).map(RunOutline.init)
  }

  package func output(after loss: WorkerLoss) -> RunOutline? { nil }
}
