import FaultlineEngine
import FaultlineFuzzer
import FaultlineRun
import FaultlineScenarios
import Testing

/// The runs that a hunt plans. Odd numbers have episodes if the scenario allows them, and even ones random faults.
struct PlannedHunt {
  let points: [HuntPoint]
  var corpora: [Corpus]
  let survey: [SurveyRun]
  private let seed: UInt64

  init(_ scenario: Scenario, points count: Int = 1, seed: UInt64 = 1, dependencies: [Dependency] = []) {
    points = Array(repeating: HuntPoint(scenario, settings: ""), count: count)
    corpora = points.map { _ in Corpus() }
    survey = Survey.runs(at: points, dependencies: dependencies, baseline: Corpus(), seed: seed)
    self.seed = seed
  }

  func job(_ number: Int) -> FuzzJob {
    let stages: [HuntStage] = number.isMultiple(of: 2) ? [.random, .mutation] : HuntStage.allCases
    var scheduler = Scheduler(points, seed: seed, survey: [], stages: stages)
    return scheduler.job(number, corpora)!
  }

  /// Returns the run of the survey whose name contains `row`.
  func job(_ row: String) throws -> FuzzJob {
    var scheduler = Scheduler(
      points, seed: seed, survey: survey.filter { $0.name.contains(row) }, stages: [.survey])
    let job = scheduler.job(1, nil)
    return try #require(job)
  }

  func trial(_ number: Int) throws -> HuntTrial { try job(number).trial(at: points[0]) }
  func scenario(_ number: Int) throws -> Scenario { points[0].scenario(of: try trial(number)) }
  func scenario(of row: String) throws -> Scenario { points[0].scenario(of: try job(row).trial(at: points[0])) }
  func perform(_ number: Int) throws -> RunResult { try job(number).perform(at: points[0]).result }
  func perform(row: String) throws -> RunResult { try job(row).perform(at: points[0]).result }
}
