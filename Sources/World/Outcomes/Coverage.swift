/// The states and rare events that the runs of one scenario have reached together, and an estimate of what further runs
/// would add.
package struct Coverage: Sendable {
  /// A rare event, counted over all runs.
  package struct Met: Hashable, Sendable {
    package let name: String
    /// The number of runs in which it happened, and how often it happened in all of them.
    package fileprivate(set) var runs: UInt64 = 0
    package fileprivate(set) var count: UInt64 = 0
    package fileprivate(set) var firstSeed: UInt64?
  }

  /// The number of states that were known after a number of runs.
  package struct Point: Hashable, Sendable, Encodable {
    package let runs: UInt64
    package let states: UInt64
    /// The number of states that were added since the previous point.
    package let new: UInt64
  }

  /// The number of runs that reached each state. Never iterated if the order would affect a result.
  private var reached: [UInt64: UInt32] = [:]
  private var incidences: UInt64 = 0
  /// The points after 1, 2, 4, 8, … runs.
  private var doublings: [Point] = []
  package let scenario: String
  package let seeds: ClosedRange<UInt64>
  package private(set) var runs: UInt64 = 0
  /// The number of runs that did not pass.
  package var failures: UInt64 = 0
  package private(set) var marks: [Met] = []

  package init(scenario: String, seeds: ClosedRange<UInt64>) {
    self.scenario = scenario
    self.seeds = seeds
  }

  /// - Parameters:
  ///   - states: the states of one run, without repeats.
  ///   - counts: all rare events that the scenario can have, in the same order for each run.
  package mutating func add(states: [UInt64], marks counts: [MarkCount], seed: UInt64) {
    runs += 1
    incidences += UInt64(states.count)
    for state in states { reached[state, default: 0] += 1 }
    if marks.isEmpty { marks = counts.map { Met(name: $0.name) } }
    for (place, met) in counts.enumerated() where met.count > 0 {
      marks[place].runs += 1
      marks[place].count += met.count
      if marks[place].firstSeed == nil { marks[place].firstSeed = seed }
    }
    if runs & (runs - 1) == 0 { doublings.append(point) }
  }

  package var states: UInt64 { UInt64(reached.count) }

  private var point: Point { Point(runs: runs, states: states, new: states - (doublings.last?.states ?? 0)) }

  /// The number of known states after 1, 2, 4, 8, … runs, and after all of them.
  package var curve: [Point] { doublings.last.map { $0.runs == runs } ?? true ? doublings : doublings + [point] }

  /// The number of states that exactly one run has reached.
  package var singletons: UInt64 { UInt64(reached.values.count { $0 == 1 }) }

  /// The Good–Turing estimate (I. J. Good, Biometrika 40, 1953): the share of the states of the next run that no run so
  /// far has reached. It is 1 after a single run, because every state has been reached only once.
  package var unseenMass: Double { incidences == 0 ? 1 : Double(singletons) / Double(incidences) }

  /// The expected number of new states in the next run.
  package var expectedOfNextRun: Double { runs == 0 ? 0 : Double(singletons) / Double(runs) }

  /// Whether more runs of the scenario are worthwhile.
  package enum Outlook: String, Sendable {
    /// Fewer than one new state is expected in the next hundred runs.
    case saturated
    case slowing
    /// At least one new state is expected in the next ten runs.
    case growing
  }

  package var outlook: Outlook {
    let expected = expectedOfNextRun
    return expected < 0.01 ? .saturated : expected < 0.1 ? .slowing : .growing
  }
}
