import FaultlineFuzzer
import FaultlineRun
import FaultlineScenarios

/// The runs that a hunt plans, by their numbers.
struct PlannedHunt {
  let points: [HuntPoint]
  var corpora: [Corpus]
  private let scheduler: Scheduler

  init(_ scenario: Scenario, points count: Int = 1, seed: UInt64 = 1) {
    points = Array(repeating: HuntPoint(scenario, settings: ""), count: count)
    corpora = points.map { _ in Corpus() }
    scheduler = Scheduler(points, seed: seed)
  }

  func job(_ number: Int) -> FuzzJob { scheduler.job(number, corpora) }
  func trial(_ number: Int) throws -> HuntTrial { try job(number).trial(at: points[0]) }
  func scenario(_ number: Int) throws -> Scenario { points[0].scenario(of: try trial(number)) }
  func perform(_ number: Int) throws -> RunResult { try job(number).perform(at: points[0]).result }
}
