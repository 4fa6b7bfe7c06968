/// The states and rare events reached by all runs of a scenario, with an estimate of what more runs would add.
package struct Coverage: Sendable {
  /// A rare event, counted over all runs.
  package struct RareEventCount: Hashable, Sendable {
    package let name: String
    /// The number of runs in which the event occurred. `count` is the total number of occurrences.
    package fileprivate(set) var runs: UInt64 = 0
    package fileprivate(set) var count: UInt64 = 0
    package fileprivate(set) var firstSeed: UInt64?
  }

  /// A point on the coverage curve: the number of distinct states reached by the first `runs` runs.
  package struct Point: Hashable, Sendable, Encodable {
    package let runs: UInt64
    package let states: UInt64
    /// The number of new states reached since the previous point on the coverage curve.
    package let new: UInt64
  }

  /// The number of runs that reached each state, keyed by state hash. The dictionary's iteration order is
  /// nondeterministic, so results must not depend on it.
  private var reached: [UInt64: UInt32] = [:]
  private var incidences: UInt64 = 0
  /// The points of the coverage curve after 1, 2, 4, 8, … runs.
  private var doublings: [Point] = []
  package let scenario: String
  package let seeds: ClosedRange<UInt64>
  package private(set) var runs: UInt64 = 0
  /// The number of runs that did not pass.
  package var failures: UInt64 = 0
  package private(set) var marks: [RareEventCount] = []

  package init(scenario: String, seeds: ClosedRange<UInt64>) {
    self.scenario = scenario
    self.seeds = seeds
  }

  /// Records the states and rare events that one run reached.
  ///
  /// - Parameters:
  ///   - states: the states of one run, without duplicates.
  ///   - counts: all rare events that the scenario can have, in the same order for each run.
  package mutating func add(states: [UInt64], marks counts: [MarkCount], seed: UInt64) {
    runs += 1
    incidences += UInt64(states.count)
    for state in states { reached[state, default: 0] += 1 }
    if marks.isEmpty { marks = counts.map { RareEventCount(name: $0.name) } }
    for (index, mark) in counts.enumerated() where mark.count > 0 {
      marks[index].runs += 1
      marks[index].count += mark.count
      if marks[index].firstSeed == nil { marks[index].firstSeed = seed }
    }
    if runs & (runs - 1) == 0 { doublings.append(point) }
  }

  package var states: UInt64 { UInt64(reached.count) }

  private var point: Point { Point(runs: runs, states: states, new: states - (doublings.last?.states ?? 0)) }

  /// The coverage curve: the number of distinct states after 1, 2, 4, 8, … runs, and after the last run.
  package var curve: [Point] { doublings.last.map { $0.runs == runs } ?? true ? doublings : doublings + [point] }

  /// The number of states reached by exactly one run.
  package var singletons: UInt64 { UInt64(reached.values.count { $0 == 1 }) }

  /// The estimated fraction of states in the next run that will be new, using the Good–Turing estimator (I. J.
  /// Good, Biometrika 40, 1953). The estimate is 1 after the first run, because every state has been seen only
  /// once.
  package var unseenMass: Double { incidences == 0 ? 1 : Double(singletons) / Double(incidences) }

  /// The expected number of new states in the next run.
  package var expectedNewStates: Double { runs == 0 ? 0 : Double(singletons) / Double(runs) }

  /// Whether more runs of the scenario are worthwhile.
  package enum Outlook: String, Sendable {
    /// Fewer than one new state is expected in the next hundred runs.
    case saturated
    case slowing
    /// At least one new state is expected in the next ten runs.
    case growing
  }

  package var outlook: Outlook {
    let expected = expectedNewStates
    return expected < 0.01 ? .saturated : expected < 0.1 ? .slowing : .growing
  }
}
