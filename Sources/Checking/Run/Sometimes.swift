import FaultlineOutcomes
import FaultlineScenarios

/// The expectation `sometimes`, evaluated over the runs of one scenario: each of its events must happen in at least one
/// run. If an event never happens, the scenario did not test what it was written for, and the result is inconclusive.
package struct Sometimes: Sendable {
  /// The minimum number of seeds needed to conclude that a rare event never occurs. With fewer seeds, the event may
  /// be missing by chance.
  package static let minSeeds = 1_000

  private let awaited: [Scenario.Mark]
  private var met: Set<String> = []
  package private(set) var runs = 0

  package init(_ scenario: Scenario) { awaited = scenario.expectedMarks }

  /// Records one run, given the names of the rare events that occurred in it.
  package mutating func add(_ marks: some Sequence<String>) {
    met.formUnion(marks)
    runs += 1
  }

  /// The expected rare events that occurred in no run, in the order in which the scenario lists them.
  package var missing: [String] { awaited.map(\.name).filter { !met.contains($0) } }

  /// The verdict over all runs; nil if there were too few runs or the scenario expects no rare events.
  package var verdict: Verdict? {
    guard !awaited.isEmpty, runs >= Self.minSeeds else { return nil }
    return missing.isEmpty ? .pass : .inconclusive
  }
}
