import Foundation

/// A regression scenario, shrunk to reproduce one mutant's defect. With any seed, the mutant fails the same check
/// in this scenario, while the unmodified program passes.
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
    let nameParts = name.dropLast(".yaml".count).split(separator: "-", omittingEmptySubsequences: false)
    guard nameParts.count >= 3, !nameParts.contains(""), nameParts.last.flatMap({ Int($0) }) != nil else {
      return nil
    }
    mutant = String(nameParts[0])
    checker = nameParts[1..<(nameParts.count - 1)].joined(separator: "-")
    self.path = path
  }

  /// The number of consecutive seeds to run, starting with the seed in the scenario file.
  package static let seeds = 5

  /// Runs the regression scenario and checks that the mutant fails while the unmodified program passes. Returns an
  /// error message, or nil if the check succeeded or was interrupted.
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
      return
        "\(path): the unmodified program fails this regression scenario: \(alarm.checker) with seed \(alarm.seed)"
    }
    if onCore.inconclusive > 0 { return "\(path): inconclusive on the unmodified program" }
    if let other = failures.first(where: { $0.checker.components(separatedBy: " of ")[0] != checker }) {
      return "\(path): found \(other.checker) with seed \(other.seed) on \(mutant); expected \(checker)"
    }
    guard failures.count == Self.seeds else {
      let passed = (firstSeed..<(firstSeed + UInt64(Self.seeds))).filter { seed in
        !failures.contains { $0.seed == seed }
      }
      return
        "\(path): \(mutant) passes this regression scenario with seed \(passed[0]); expected it to violate \(checker)"
    }
    return nil
  }
}
