import ArgumentParser
import FaultlineCommand
import FaultlineMutants
import FaultlinePrimitives
import FaultlineSystem
import Foundation

/// Checks that each mutant still fails its regression scenarios.
struct RegressionTrials {
  /// A regression scenario and the seed that its file specifies.
  typealias StoredRegression = (regression: Regression, firstSeed: UInt64)

  let core: String
  let log: String
  private(set) var count = 0
  private(set) var problems: [String] = []

  /// Returns the regression scenarios stored in the package, keyed by mutant name.
  ///
  /// - Throws: `ExitCode` 65 if a file is not a valid scenario, or if its name does not identify a mutant and a
  ///   check. The errors are printed first.
  static func stored(in home: String) throws -> [String: [StoredRegression]] {
    guard let paths = ScenarioFiles.yamlFiles(in: "\(home)/scenarios/regressions") else { return [:] }
    var stored: [String: [StoredRegression]] = [:]
    var allNamesAreValid = true
    for file in try ScenarioFiles.read(paths) {
      guard let regression = Regression(path: file.path) else {
        Terminal.logError(
          "\(file.path): found an invalid file name; expected one such as D01-election-safety-2.yaml")
        allNamesAreValid = false
        continue
      }
      stored[regression.mutant, default: []].append((regression, file.scenario.seed))
    }
    if !allNamesAreValid { throw ExitCode.badInput }
    return stored
  }

  /// Runs one mutant's regression scenarios. Logs an error for each scenario that passes on the mutant or fails on
  /// the unmodified program.
  mutating func execute(
    _ regressions: [StoredRegression], of mutant: Mutant, on executable: String,
    logProgress: (String) -> Void
  ) throws {
    guard !regressions.isEmpty else { return }
    let start = ContinuousClock.now
    let before = problems.count
    for (regression, firstSeed) in regressions where !Interruption.isRequested {
      count += 1
      do {
        let problem = try regression.problem(executable, core: core, firstSeed: firstSeed, log: log) {
          Interruption.isRequested
        }
        guard let problem else { continue }
        Terminal.logError(problem)
        problems.append(problem)
      } catch {
        throw CommandError(.internalError, "\(error)")
      }
    }
    guard !Interruption.isRequested else { return }
    let failing = regressions.count - (problems.count - before)
    let time = HumanFormat.duration(start.elapsed.count)
    logProgress(
      "\(mutant.id): fails \(failing) of \(HumanFormat.count(UInt64(regressions.count), "regression")), in \(time)\n"
    )
  }

  /// A one-line summary of how many regression scenarios fail on their mutants and pass on the unmodified program.
  var sentence: String {
    let passedCount = count - problems.count
    return
      "\(passedCount) of \(HumanFormat.count(UInt64(count), "regression scenario")) fail only on their mutants"
  }
}
