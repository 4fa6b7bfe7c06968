import FaultlineArtifacts
import FaultlineConsole
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineText

/// A scenario that is prepared for testing alerting rules against its faults.
package struct AlertEvaluation {
  /// The sampling interval that is shortened if the scenario sets none.
  private static let typicalScrapeInterval = Nanoseconds.seconds(30)

  private let scenario: Scenario
  private let interval: Nanoseconds

  /// - Parameters:
  ///   - path: the scenario's file, for the error message.
  ///   - factor: divides the sampling interval; nil keeps it.
  /// - Throws: `CommandError` if the shortened interval needs too many samples.
  package init(_ scenario: Scenario, path: String, shortenedBy factor: Int64?) throws {
    interval = try Self.interval(of: scenario, path: path, shortenedBy: factor)
    var prepared = scenario
    // The rules must see the whole incident, even if it violates an invariant.
    prepared.onViolation = .continue
    prepared.telemetry.interval = interval
    self.scenario = prepared
  }

  private static func interval(of scenario: Scenario, path: String, shortenedBy factor: Int64?) throws
    -> Nanoseconds
  {
    guard let factor else { return scenario.telemetry.interval ?? scenario.defaultSamplingInterval }
    let original = scenario.telemetry.interval ?? typicalScrapeInterval
    let interval = Nanoseconds.milliseconds(max(1, original.count / Nanoseconds.milliseconds(1).count / factor))
    let samples = scenario.duration.count / interval.count
    let maxSampleCount = TelemetrySettings.maxSamples(nodes: scenario.cluster.nodes.count)
    guard samples <= maxSampleCount else {
      throw CommandError(
        .badInput, "\(path): --shorten \(factor) needs \(samples) samples; expected at most \(maxSampleCount)")
    }
    return interval
  }

  /// Runs a seed with its faults, and again without some of them to find the cause of each alert.
  ///
  /// - Parameters:
  ///   - progress: returns the progress callback for each run.
  ///   - keep: receives the run with all faults and its alerts. That run records spans only if `keep` is given.
  package func perform(
    seed: UInt64, _ engine: RuleEngine, progress: (Scenario) -> (Checkpoint) -> Bool,
    keep: ((RunResult, [FiringAlert]) throws -> Void)?
  ) throws -> RunAlerts {
    func evaluate(_ scenario: Scenario, spans: Bool) throws -> (RunResult, RuleEngine.Evaluation) {
      let run = Run(scenario, seed: seed, telemetry: TelemetryPlan(scenario, spans: spans))
      let result = try run.perform(rendersReport: spans, progress: progress(scenario))
      return (result, try engine.evaluate(result.telemetry, every: interval))
    }
    let (result, evaluation) = try evaluate(scenario, spans: keep != nil)
    try keep?(result, evaluation.firings.map(\.alert))
    return try RunAlerts(result.recording, until: result.end, evaluation, engine.rules, every: interval) {
      try evaluate(scenario(omittingFaults: $0), spans: false).1
    }
  }

  private func scenario(omittingFaults omitted: [Int]) -> Scenario {
    var other = scenario
    other.faults = scenario.faults.indices.filter { !omitted.contains($0) }.map { scenario.faults[$0] }
    if other.faults.isEmpty { other.heals = .all }
    return other
  }
}
