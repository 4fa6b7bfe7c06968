import FaultlineConsole

/// A scenario file and the seed to run it with.
package struct PlannedRun: Sendable {
  package let file: ScenarioFile
  package let seed: UInt64

  package init(file: ScenarioFile, seed: UInt64) {
    self.file = file
    self.seed = seed
  }

  /// Returns the command that reproduces this run.
  package func replay(with arguments: [String]) -> String {
    let paths = file.path == ScenarioFiles.withoutServers ? [] : [file.path]
    return Invocation.command(["run"] + paths + ["--seed", "\(seed)"] + arguments)
  }
}

/// One run for each file and seed, with the runs of a file adjacent. They are computed on demand, because a time limit
/// may end a command after a few of its millions of seeds.
package struct RunPlan: RandomAccessCollection, Sendable {
  private let files: [ScenarioFile]
  /// The first seed of each file.
  var firstSeeds: [UInt64]
  package let runsPerFile: Int

  /// - Parameter seeds: overrides the scenarios' own seeds.
  package init(_ files: [ScenarioFile], seeds: ClosedRange<UInt64>?) {
    self.files = files
    firstSeeds = files.map { seeds?.lowerBound ?? $0.scenario.seed }
    runsPerFile = seeds?.count ?? 1
  }

  package var startIndex: Int { 0 }
  package var endIndex: Int { files.count * runsPerFile }

  package subscript(index: Int) -> PlannedRun {
    let (file, offset) = index.quotientAndRemainder(dividingBy: runsPerFile)
    return PlannedRun(file: files[file], seed: firstSeeds[file] + UInt64(offset))
  }

  /// The lowest and the highest seed.
  package var seeds: ClosedRange<UInt64> {
    (firstSeeds.min() ?? 0)...(firstSeeds.max() ?? 0) + UInt64(runsPerFile - 1)
  }
}
