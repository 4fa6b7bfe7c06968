import FaultlinePrimitives

/// What the seeds of one scenario, with one combination of settings, have shown together.
package struct SeedTally: Hashable, Sendable {
  package struct Fault: Hashable, Sendable, Encodable {
    package var name: String
    package var timed: Bool
    /// The number of seeds in which the fault had an effect.
    package var bit: Int
    package var runs: Int

    package init(name: String, timed: Bool, bit: Int, runs: Int) {
      self.name = name
      self.timed = timed
      self.bit = bit
      self.runs = runs
    }
  }

  package struct Mark: Hashable, Sendable, Encodable {
    package var name: String
    /// The number of runs in which the rare event or assertion was reached.
    package var seen: Int
    package var runs: Int
    package var times: Int

    package init(name: String, seen: Int, runs: Int, times: Int) {
      self.name = name
      self.seen = seen
      self.runs = runs
      self.times = times
    }
  }

  /// The number of runs from which it is no coincidence that a rare event never occurs.
  package static let minRunsForRareEvents = 1_000
  /// The same for a random fault that never has an effect.
  private static let minRunsForFaults = 10

  /// The name of the scenario, with its settings if they vary.
  package var subject: String
  /// Whether the scenario is run more than once, at any settings. One run need not reach every assertion.
  package var isRepeated: Bool
  package var verdicts: [Verdict: Int]
  package var faults: [Fault]
  /// The assertions, the expected rare events, and the other rare events that occurred.
  package var marks: [Mark]

  package init(
    _ subject: String, isRepeated: Bool, verdicts: [Verdict: Int] = [:], faults: [Fault] = [], marks: [Mark] = []
  ) {
    self.subject = subject
    self.isRepeated = isRepeated
    self.verdicts = verdicts
    self.faults = faults
    self.marks = marks
  }

  package var runs: Int { verdicts.values.reduce(0, +) }

  /// Adds a run, which may have reached the rare events that the scenario expects.
  package mutating func add(_ run: RunSummary, expecting rareEvents: [String]) {
    verdicts[run.verdict, default: 0] += 1
    for (index, fault) in run.faults.enumerated() {
      if index == faults.count { faults.append(Fault(name: fault.name, timed: fault.timed, bit: 0, runs: 0)) }
      faults[index].runs += 1
      if fault.hadEffect { faults[index].bit += 1 }
    }
    for name in rareEvents + run.marks.map(\.name) where !marks.contains(where: { $0.name == name }) {
      marks.append(Mark(name: name, seen: 0, runs: 0, times: 0))
    }
    let runs = runs
    for index in marks.indices {
      let count = run.marks.first { $0.name == marks[index].name }?.count ?? 0
      marks[index].runs = runs
      marks[index].times += Int(count)
      if count > 0 { marks[index].seen += 1 }
    }
  }

  /// The expected rare events that have not occurred, if there are too few runs to tell whether they can.
  package var undecidedEvents: [String] {
    marks.filter { $0.seen == 0 && !MarkCount.isProperty($0.name) && !isMissed($0) }.map(\.name)
  }

  private func isMissed(_ mark: Mark) -> Bool {
    mark.seen == 0 && (MarkCount.isProperty(mark.name) ? isRepeated : mark.runs >= Self.minRunsForRareEvents)
  }

  /// Describes what the scenario was written to test, and no run has tested.
  fileprivate var gaps: [String] {
    let idle = faults.filter { !$0.timed && $0.bit == 0 && $0.runs >= Self.minRunsForFaults }
    return idle.map { "\(subject): “\($0.name)” had no effect in any of \($0.runs) runs" }
      + marks.filter(isMissed).map {
        "\(subject): never reached in \(HumanFormat.count(UInt64($0.runs), "run")): \($0.name)"
      }
  }
}

extension [SeedTally] {
  /// Returns the reasons why these runs are inconclusive, even if each of them has passed.
  ///
  /// - Parameter isComplete: whether all planned runs were made. Those of a shard need not include every scenario.
  package func inconclusiveReasons(isComplete: Bool) -> [String] {
    let hasFailed = contains { $0.verdicts.failing > 0 }
    let untested = isComplete || hasFailed ? [] : filter { $0.runs == 0 }
    return flatMap(\.gaps) + untested.map { "\($0.subject): no run finished" }
  }
}
