import FaultlineOutcomes
import FaultlineScenarios

/// The expectation `sometimes`, evaluated over the runs of one scenario: each of its events must happen in at least one
/// run. If an event never happens, the scenario did not test what it was written for, and the result is inconclusive.
package struct Sometimes: Sendable {
  /// The number of seeds that a verdict needs. With fewer, a rare event may be missing by chance.
  package static let minSeeds = 1_000

  private let awaited: [Scenario.Mark]
  private var met: Set<String> = []
  package private(set) var runs = 0

  package init(_ scenario: Scenario) { awaited = scenario.expectedMarks }

  /// - Parameter marks: the names of the events that happened in a run.
  package mutating func add(_ marks: some Sequence<String>) {
    met.formUnion(marks)
    runs += 1
  }

  /// The events that did not happen in any run, in the order of the scenario.
  package var missing: [String] { awaited.map(\.name).filter { !met.contains($0) } }

  /// The verdict over all runs; nil if there were too few runs or the scenario expects no rare events.
  package var verdict: Verdict? {
    guard !awaited.isEmpty, runs >= Self.minSeeds else { return nil }
    return missing.isEmpty ? .pass : .inconclusive
  }
}
