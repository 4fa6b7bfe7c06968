import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftChecking
import FaultlineRaftKVProgram
import FaultlineScenarios

/// Runs a scenario to measure a single election. The run ends as soon as the election is decided. This saves time
/// when reproducing published experiments, which consist of tens of thousands of elections.
package struct ElectionTrial: Sendable {
  package struct Outcome: Hashable, Sendable {
    /// The measured election, or nil if no leader was elected within the scenario's duration.
    package let election: ElectionMeter.Election?
    package let violation: Violation?
  }

  private let scenario: Scenario
  private let raft: RaftSettings
  /// The index of the election to measure: 1 if the scenario first elects an initial leader, and 0 otherwise.
  private let number: Int

  /// Creates a trial. Returns nil if the scenario's program has no elections.
  package init?(_ scenario: Scenario) {
    guard let raft = scenario.cluster.raft else { return nil }
    self.scenario = scenario
    self.raft = raft
    number = raft.begin.leader == nil ? 0 : 1
  }

  package func run(seed: UInt64) -> Outcome {
    var simulation = raft.simulation(of: scenario, seed: seed, digests: false)
    let end = Instant.zero + scenario.duration
    while true {
      // Running up to 15 events too many costs less than checking after each event.
      let stop = simulation.run(until: end, budget: 16)
      let elections = simulation.checker.elections.meter.elections(at: simulation.checker.observedAt)
      if stop != .budget || elections.count > number {
        return Outcome(
          election: elections.count > number ? elections[number] : nil,
          violation: simulation.checker.violations.first)
      }
    }
  }
}
