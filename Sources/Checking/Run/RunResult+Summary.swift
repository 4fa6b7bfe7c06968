import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios

extension RunResult {
  /// Builds the run summary that is used for reports and `summary.json`.
  ///
  /// - Parameters:
  ///   - version: the Faultline version.
  ///   - wall: how long the run took in real time.
  ///   - replay: the command that reproduces the run.
  package func summary(version: String = "", wall: Nanoseconds = .zero, replay: String = "") -> RunSummary {
    var summary = RunSummary(seed: seed, verdict: verdict)
    summary.scenario = scenario.name
    summary.description = scenario.description
    summary.version = version
    summary.digest = digest.hexadecimal
    summary.virtualNS = end.nanoseconds
    summary.wallNS = wall.count
    summary.events = events
    summary.messages = .init(recording.messages)
    summary.operations = .init(recording.history)
    summary.expectations = findings + extraFindings
    summary.violations = violations.map {
      .init(
        invariant: "\($0.invariant)", atNS: $0.at.nanoseconds, node: recording.processes[$0.process],
        detail: $0.detail)
    }
    if stop == .stall {
      summary.violations.append(
        .init(
          invariant: "stall", atNS: end.nanoseconds, node: nil,
          detail: "too many events occurred at a single instant of virtual time"))
    }
    summary.tests = tests
    summary.faults = recording.faults
    summary.incidents = incidents
    summary.group = group
    summary.measures = figures.filter { $0.count > 0 }.map { figures in
      var measure = Measure(
        name: figures.measure.name, unit: figures.measure.unit.rawValue, count: UInt64(figures.count),
        values: Statistic.allCases.map { $0.value(of: figures.values) })
      // Omit a measurement error below 10 % of the value.
      measure.resolution = figures.resolution.flatMap { $0 * 10 >= measure[.max] ? $0 : nil }
      return measure
    }
    summary.marks = marks.filter { $0.count > 0 || MarkCount.isProperty($0.name) }
    summary.readyNS = recording.readyAt == .zero ? nil : recording.readyAt.nanoseconds
    if scenario.operationWindow != nil {
      summary.service = ServiceSlice.over(recording, duration: recording.readyAt - .zero + scenario.duration)
    }
    summary.nondeterminismReason = nondeterminismReason
    summary.approximations = approximations
    summary.verification = recovery?.sentence
    summary.pinnedChoices = scenario.choices.isEmpty ? nil : scenario.choices.count
    summary.restarts = recovery?.restarts(names: recording.processes) ?? []
    summary.replay = replay
    return summary
  }

  /// Inconclusive findings that are not tied to any expectation of the scenario.
  private var extraFindings: [Finding] {
    let choices = ScenarioWriter.choices(scenario)
    var found = recording.unreachedChoices.map {
      Finding(name: "choices", outcome: .inconclusive, detail: "the pinned choice \(choices[$0]) was never made")
    }
    if stop == .budget {
      found.append(
        Finding(
          name: "event_budget", outcome: .inconclusive,
          detail: "the run was stopped at its limit of \(HumanFormat.count(events, "event"))"))
    }
    return found
  }
}
