import FaultlineArtifacts
import FaultlineConfiguration
import FaultlineConsole
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineStore
import FaultlineText
import Foundation

/// The parameter grid of a sweep, with one point per scenario and combination of settings. All scenarios are loaded
/// before any of them runs.
package struct SweepGrid {
  struct Point {
    /// The index of this point's scenario in `SweepGrid.sets`.
    let set: Int
    let number: Int
    /// The scenario at this point in canonical form, as it is sent to workers.
    let text: String
    let seeds: ClosedRange<UInt64>
  }

  private(set) var sets: [PlannedSet] = []
  private(set) var points: [Point] = []
  /// For each element of `sets`, the scenarios of the grid points that start real processes.
  package private(set) var pointsWithProcesses: [[Scenario]] = []

  /// Whether a scenario comes from an untrusted project, which may also have supplied the output directory.
  package var isUntrusted: Bool { pointsWithProcesses.joined().contains { $0.privileges != nil } }

  package init() {}

  /// Reads the scenarios and expands their grids.
  ///
  /// - Parameters:
  ///   - seeds: overrides `sweep.seeds` and the scenario's own seed.
  ///   - ignoresSweep: whether to leave out the `sweep` sections, as `run` does.
  /// - Throws: an error with exit code 65 if a scenario is invalid, or a usage error if a seed is too large.
  package static func read(
    _ paths: [String], settings: [String], seeds: ClosedRange<UInt64>?, ignoresSweep: Bool = false
  ) throws -> SweepGrid {
    if let seeds, seeds.upperBound > SweepPlan.maxSeed {
      throw CommandError(.usage, "in a sweep, the values of --seeds must not exceed \(SweepPlan.maxSeed)")
    }
    let given = try ScenarioFiles.settings(settings)
    let files = try ScenarioFiles.each(paths) { path throws(ScenarioError) in
      var points: [String] = []
      var unsupported: Scenario?
      var withProcesses: [Scenario] = []
      var scenario = try ScenarioReader.read(path: path, settings: given) {
        guard !ignoresSweep else { return }
        points.append(ScenarioWriter.yaml($0))
        if $0.cluster.program.startsProcesses { withProcesses.append($0) }
        if $0.identity?.settings.unmetRequirement != nil { unsupported = $0 }
      }
      if ignoresSweep { scenario.sweep = nil }
      if points.isEmpty, scenario.cluster.program.startsProcesses { withProcesses = [scenario] }
      return (
        file: ScenarioFile(path: path, scenario: scenario), points: points, unsupported: unsupported, withProcesses
      )
    }
    var grid = SweepGrid()
    try ScenarioFiles.requireUniqueNames(files.map(\.file))
    for (file, points, unsupported, withProcesses) in files {
      try (unsupported ?? file.scenario).requireHostSupport(file.path)
      let seeds = try seeds ?? file.scenario.sweep?.seeds ?? ownSeeds(of: file)
      guard seeds.upperBound <= SweepPlan.maxSeed else {
        throw CommandError(
          .usage,
          "\(file.path.sanitized): seeds of a sweep must not exceed \(SweepPlan.maxSeed); found \(seeds.upperBound)"
        )
      }
      grid.add(file, points, settings, seeds)
      grid.pointsWithProcesses.append(withProcesses)
    }
    return grid
  }

  /// Adds the points of another grid, whose scenarios must have other names.
  package mutating func append(_ other: SweepGrid) {
    points += other.points.map {
      Point(set: sets.count + $0.set, number: $0.number, text: $0.text, seeds: $0.seeds)
    }
    sets += other.sets
    pointsWithProcesses += other.pointsWithProcesses
  }

  /// Returns the scenario's seed, followed by those that the scenario of a finding needs after a rebuild.
  private static func ownSeeds(of file: ScenarioFile) throws -> ClosedRange<UInt64> {
    let seed = file.scenario.seed
    guard let finding = file.scenario.finding else { return seed...seed }
    guard !finding.needsExactTiming else {
      throw CommandError(
        .badInput,
        "\(file.path): \(finding.id) failed only with exact timing, so a pass would prove nothing; expected --seeds"
      )
    }
    return finding.seeds(from: seed)
  }

  /// Returns the canonical scenario YAML of a grid point, or nil if there is no such point.
  func text(scenario: String, settings: String) -> String? {
    points.first {
      sets[$0.set].scenario == scenario && sets[$0.set].points[$0.number].settings == settings
    }?.text
  }

  /// Adds a scenario's grid points to the sweep. `texts` holds the canonical YAML of each point, or is empty if the
  /// scenario varies no settings.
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
      let overrides =
        if scenario.privileges == nil {
          settings.filter { !$0.hasPrefix("sweep=") }
            + point.map { $0.argument(forScenarioAt: file.path, point: pointText) }
        } else {
          // Whatever follows `--set` is trusted, so the values of an untrusted file stay in that file.
          settings + (point.isEmpty ? [] : ["sweep.point=\(number)"])
        }
      let arguments = ["run", file.path] + overrides.flatMap { ["--set", $0] }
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
