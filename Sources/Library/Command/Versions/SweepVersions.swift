import FaultlineProcesses
import FaultlineReports
import FaultlineResults

/// Keeps the results of a sweep tied to the system under test of each of its scenarios.
struct SweepVersions {
  private let grid: SweepGrid
  /// In the order of `grid.sets`.
  private let systems: [SystemUnderTest?]

  /// - Parameter outputs: the files and directories that the command writes.
  init(_ grid: SweepGrid, outputs: [String]) throws {
    self.grid = grid
    systems = try zip(grid.sets, grid.pointsWithProcesses).map {
      try SystemUnderTest($1, at: $0.path, outputs: outputs)
    }
  }

  /// Enters the scenarios into the results, and deletes the runs that may belong to another version.
  ///
  /// - Returns: the ids of the sets, and whether any run has to be repeated.
  func resume(_ results: ResultSet) throws -> (sets: [Int64], hasDiscarded: Bool) {
    let sets = try grid.sets.map { try results.enter($0) }
    var hasDiscarded = false
    for (index, plan) in grid.sets.enumerated() {
      guard let system = systems[index] else { continue }
      if let change = try results.version(of: plan.scenario).flatMap(system.resume) {
        Terminal.tell("\(change), so the results of '\(plan.scenario)' in \(results.directory) are discarded.\n")
        try results.restart(sets[index], as: plan)
        hasDiscarded = true
      }
      // A worker that has crashed or hung could not report which files its run had used.
      if try results.forgetUnfinished(sets[index]) > 0 { hasDiscarded = true }
      try results.store(system.version, of: plan.scenario)
    }
    return (sets, hasDiscarded)
  }

  /// Stores the inputs of runs whose results are stored next.
  func record(_ accesses: [FileAccess], ofSet index: Int, in results: ResultSet) throws {
    guard let system = systems[index], try !system.record(accesses).isEmpty else { return }
    try results.store(system.version, of: grid.sets[index].scenario)
  }
}
