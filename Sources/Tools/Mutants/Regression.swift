import Foundation

/// A shrunk scenario that reproduces a mutant's defect. The mutant fails the same check with any seed, and the
/// unmodified program passes.
package struct Regression: Hashable, Sendable {
  /// The mutant's id.
  package let mutant: String
  /// The name of the violated invariant or expectation, without a qualifier such as "of writes".
  package let checker: String
  package let path: String

  /// Parses a file name that consists of mutant, check and number, such as `D01-election-safety-2.yaml`. Returns
  /// nil for other names.
  package init?(path: String) {
    let name = (path as NSString).lastPathComponent
    guard name.hasSuffix(".yaml") else { return nil }
    let words = name.dropLast(".yaml".count).split(separator: "-", omittingEmptySubsequences: false)
    guard words.count >= 3, !words.contains(""), words.last.flatMap({ Int($0) }) != nil else { return nil }
    mutant = String(words[0])
    checker = words[1..<(words.count - 1)].joined(separator: "-")
    self.path = path
  }

  /// The number of seeds that are tried, beginning with the scenario's own.
  package static let seeds = 5

  /// Runs the regression. Returns an error message, or nil if it behaved as expected or was interrupted.
  ///
  /// - Parameters:
  ///   - executable: the path of the mutant's program.
  ///   - core: the path of the program without the defect.
  package func problem(
    _ executable: String, core: String, firstSeed: UInt64, log: String,
    isInterrupted: @escaping @Sendable () -> Bool
  ) throws -> String? {
    func state(of program: String) throws -> MutantHunt.State {
      var state = MutantHunt.State(key: "", mutant: mutant, scenario: path, firstSeed: firstSeed)
      let hunt = MutantHunt(
        executable: program, scenarioPath: path, log: log, jobs: 1, isInterrupted: isInterrupted)
      try hunt.resume(&state, upTo: Self.seeds) { _ in }
      return state
    }
    let failures = try state(of: executable).detections
    let onCore = try state(of: core)
    guard !isInterrupted() else { return nil }
    if let alarm = onCore.detections.first {
      return "\(path): the unmodified program fails it: \(alarm.checker) with seed \(alarm.seed)"
    }
    if onCore.inconclusive > 0 { return "\(path): inconclusive on the unmodified program" }
    if let other = failures.first(where: { $0.checker.components(separatedBy: " of ")[0] != checker }) {
      return "\(path): found \(other.checker) with seed \(other.seed) on \(mutant); expected \(checker)"
    }
    guard failures.count == Self.seeds else {
      let passed = (firstSeed..<(firstSeed + UInt64(Self.seeds))).filter { seed in
        !failures.contains { $0.seed == seed }
      }
      return "\(path): \(mutant) passes it with seed \(passed[0]); expected \(checker)"
    }
    return nil
  }
}
