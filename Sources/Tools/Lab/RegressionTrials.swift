import ArgumentParser
import FaultlineCommandCore
import FaultlineMutants
import FaultlinePrimitives
import FaultlineSystem
import Foundation

/// Tests whether the mutants still fail their regressions.
struct RegressionTrials {
  /// A regression, and its scenario's own seed.
  typealias StoredRegression = (regression: Regression, firstSeed: UInt64)

  let core: String
  let log: String
  private(set) var count = 0
  private(set) var problems: [String] = []

  /// The regressions that are stored in the package, by mutant.
  ///
  /// - Throws: `ExitCode` 65, after printing errors, if a file is not a scenario or is not named after a mutant and
  ///   a check.
  static func stored(in home: String) throws -> [String: [StoredRegression]] {
    guard let paths = ScenarioFiles.yamlFiles(in: "\(home)/scenarios/regressions") else { return [:] }
    var stored: [String: [StoredRegression]] = [:]
    var isSound = true
    for file in try ScenarioFiles.read(paths) {
      guard let regression = Regression(path: file.path) else {
        Terminal.logError(
          "\(file.path): found an invalid file name; expected one such as D01-election-safety-2.yaml")
        isSound = false
        continue
      }
      stored[regression.mutant, default: []].append((regression, file.scenario.seed))
    }
    if !isSound { throw ExitCode.badInput }
    return stored
  }

  /// Tests the regressions of one mutant. Reports immediately those that the mutant passes, or that the program without
  /// the defect fails.
  mutating func execute(
    _ regressions: [StoredRegression], of mutant: Mutant, on executable: String,
    tell: (String) -> Void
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
    tell(
      "\(mutant.id): fails \(failing) of \(HumanFormat.count(UInt64(regressions.count), "regression")), in \(time)\n"
    )
  }

  /// A one-line summary, such as "24 of 24 regressions fail on their mutants and pass unmodified".
  var sentence: String {
    let sound = count - problems.count
    return
      "\(sound) of \(HumanFormat.count(UInt64(count), "regression")) fail on their mutants and pass unmodified"
  }
}
