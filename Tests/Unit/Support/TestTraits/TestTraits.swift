import Foundation
import Testing

/// Whether to run only the short suite. `./faultline test --all` sets the variable.
private let isShort = ProcessInfo.processInfo.environment["FAULTLINE_TESTS"] != "all"

extension Trait where Self == ConditionTrait {
  /// Leaves a test or a suite out of the short suite. Use it for anything that takes more than about a second in the default build.
  package static var slow: Self { .disabled(if: isShort, "needs --all") }
}

/// Returns all the seeds or other test cases, or only the first two in the short suite.
package func sampled<Cases: Collection>(_ cases: Cases) -> [Cases.Element] {
  Array(cases.prefix(isShort ? 2 : .max))
}
