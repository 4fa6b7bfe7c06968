import FaultlineCommandCore
import FaultlineProcesses
import FaultlineStore
import FaultlineText

/// Tracks which version of each system under test produced a sweep's results, and discards stale results.
struct SweepVersions {
  private let grid: SweepGrid
  /// The system under test for each element of `grid.sets`.
  private let systems: [SystemUnderTest?]

  /// Collects the inputs of each scenario. `outputs` lists the files and directories that the command writes.
  init(_ grid: SweepGrid, outputs: [String]) throws {
    self.grid = grid
    systems = try zip(grid.sets, grid.pointsWithProcesses).map {
      try SystemUnderTest($1, at: $0.path, outputs: outputs)
    }
  }

  /// Registers the scenarios in the result set, and deletes runs that may come from a different version of the
  /// system under test.
  ///
  /// - Returns: the database ID of each scenario, and whether any run was discarded.
  func resume(_ results: ResultSet) throws -> (sets: [Int64], hasDiscarded: Bool) {
    let sets = try grid.sets.map { try results.enter($0) }
    var hasDiscarded = false
    for (index, plan) in grid.sets.enumerated() {
      guard let system = systems[index] else { continue }
      if let change = try results.version(of: plan.scenario).flatMap(system.resume) {
        Terminal.log("\(change), so the results of '\(plan.scenario)' in \(results.directory) are discarded.\n")
        try results.restart(sets[index], as: plan)
        hasDiscarded = true
      }
      // A worker that crashed or hung could not report which files its run used.
      if try results.deleteUnfinishedRuns(sets[index]) > 0 { hasDiscarded = true }
      try results.store(system.version, of: plan.scenario)
    }
    return (sets, hasDiscarded)
  }

  /// Records the input files that runs accessed. Must be called before the results of those runs are stored.
  func record(_ accesses: [FileAccess], ofSet index: Int, in results: ResultSet) throws {
    guard let system = systems[index], try !system.record(accesses).isEmpty else { return }
    try results.store(system.version, of: grid.sets[index].scenario)
  }
}
