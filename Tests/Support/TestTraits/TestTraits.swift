import Foundation
import Testing

/// Whether this is the default suite of `./faultline test`. With `--all`, and in a plain `swift test`, everything runs.
private let isQuick = ProcessInfo.processInfo.environment["FAULTLINE_TESTS"] == "quick"

extension Trait where Self == ConditionTrait {
  /// Leaves a test or a suite out of the default suite. Use it for anything that takes more than about a second without the optimizer.
  package static var slow: Self { .disabled(if: isQuick, "needs --all") }
}

/// Returns all the seeds or other test cases, or only the first two in the default suite.
package func sampled<Cases: Collection>(_ cases: Cases) -> [Cases.Element] {
  Array(cases.prefix(isQuick ? 2 : .max))
}
