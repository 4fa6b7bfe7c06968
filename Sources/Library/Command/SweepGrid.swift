import ArgumentParser
import FaultlineArtifacts
import FaultlineCommandCore
import FaultlineLanguage
import FaultlineReports
import FaultlineResults
import FaultlineScenarioLanguage
import FaultlineScenarios
import Foundation

/// The runs of a sweep: every scenario at every point of its grid. All scenarios are read before any of them runs.
struct SweepGrid {
  struct Point {
    /// The index in `sets`; `number` is the index of the point in that set.
    let set: Int
    let number: Int
    /// The scenario at this point in canonical form, as it is sent to workers.
    let text: String
    let seeds: ClosedRange<UInt64>
  }

  private(set) var sets: [PlannedSet] = []
  private(set) var points: [Point] = []
  /// For each set, the scenarios of the grid points that start processes.
  private(set) var pointsWithProcesses: [[Scenario]] = []

  /// Reads the scenarios and expands their grids.
  ///
  /// - Parameter seeds: overrides `sweep.seeds` and the scenario's own seed.
  /// - Throws: an error with exit code 65, and a usage error if a seed is too large for a sweep.
  static func read(_ paths: [String], settings: [String], seeds: ClosedRange<UInt64>?) throws -> SweepGrid {
    if let seeds, seeds.upperBound > SweepPlan.maxSeed {
      throw ValidationError("--seeds of a sweep must not exceed \(SweepPlan.maxSeed)")
    }
    let given = try ScenarioFiles.settings(settings)
    let files = try ScenarioFiles.each(paths) { path throws(ScenarioError) in
      var points: [String] = []
      var impossible: Scenario?
      var withProcesses: [Scenario] = []
      let scenario = try ScenarioReader.read(path: path, settings: given) {
        points.append(ScenarioWriter.yaml($0))
        if $0.cluster.program.startsProcesses { withProcesses.append($0) }
        if $0.identity?.settings.obstacle != nil { impossible = $0 }
      }
      if points.isEmpty, scenario.cluster.program.startsProcesses { withProcesses = [scenario] }
      return (
        file: ScenarioFile(path: path, scenario: scenario), points: points, impossible: impossible, withProcesses
      )
    }
    var grid = SweepGrid()
    var pathsByName: [String: String] = [:]
    for (file, points, impossible, withProcesses) in files {
      try (impossible ?? file.scenario).requireHostSupport(file.path)
      if let reason = file.scenario.cluster.program.processes?.realTimeReason {
        Terminal.log("warning: \(file.path) runs in real time and is not reproducible, because \(reason)\n")
      }
      let name = file.scenario.name
      if let other = pathsByName[name] {
        throw CommandError(
          .badInput,
          "\(file.path): the name '\(name)' is also used by \(other); expected unique scenario names")
      }
      pathsByName[name] = file.path
      let seeds = seeds ?? file.scenario.sweep?.seeds ?? file.scenario.seed...file.scenario.seed
      guard seeds.upperBound <= SweepPlan.maxSeed else {
        throw ValidationError(
          "\(file.path.sanitized): seeds of a sweep must not exceed \(SweepPlan.maxSeed); found \(seeds.upperBound)"
        )
      }
      grid.add(file, points, settings, seeds)
      grid.pointsWithProcesses.append(withProcesses)
    }
    return grid
  }

  /// The scenario at a point, as it is sent to workers; nil if there is no such point.
  func text(scenario: String, settings: String) -> String? {
    points.first {
      sets[$0.set].scenario == scenario && sets[$0.set].points[$0.number].settings == settings
    }?.text
  }

  /// Adds a scenario's grid. `texts` holds the canonical YAML of each point, or is empty if nothing varies.
  private mutating func add(
    _ file: ScenarioFile, _ texts: [String], _ settings: [String], _ seeds: ClosedRange<UInt64>
  ) {
    var scenario = file.scenario
    let grid = scenario.sweep?.points ?? [[]]
    // The range of seeds does not affect the result of any seed, so it is not part of the stored scenario.
    scenario.sweep?.seeds = nil
    if scenario.sweep?.variations.isEmpty == true { scenario.sweep = nil }
    let text = ScenarioWriter.yaml(scenario)
    var planned: [PlannedSet.Point] = []
    for (number, (point, pointText)) in zip(grid, texts.isEmpty ? [text] : texts).enumerated() {
      let arguments =
        ["run", file.path]
        + (settings.filter { !$0.hasPrefix("sweep=") } + point.map(\.text)).flatMap { ["--set", $0] }
      planned.append(
        PlannedSet.Point(
          settings: point.map(\.text).joined(separator: ", "), command: Invocation.command(arguments)))
      points.append(Point(set: sets.count, number: number, text: pointText, seeds: seeds))
    }
    sets.append(
      PlannedSet(
        scenario: scenario.name, path: file.path, text: text, version: Version.current, build: Version.build,
        seeds: Int64(seeds.lowerBound)...Int64(seeds.upperBound), points: planned))
  }
}
