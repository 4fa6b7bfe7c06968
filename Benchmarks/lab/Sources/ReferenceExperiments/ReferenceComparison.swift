import FaultlinePrimitives
import FaultlineScenarios

/// Compares a reference experiment's published results with the simulated results for one or more seed ranges.
package struct ReferenceComparison: Sendable {
  /// The result of one gate: a check of a simulated result against its expected value.
  package struct GateResult: Hashable, Sendable {
    /// The name of the acceptance check: "ks", "mean", "median", "split_vote", "factor", "holds", "reported",
    /// "safety" or "order".
    package let gate: String
    /// The measured value and its limit, formatted for display, such as `0.012 of 0.030`.
    package let detail: String
    package let passes: Bool
  }

  /// The results of running every case of the experiment with one range of seeds.
  package struct Round: Sendable {
    package let seeds: ClosedRange<UInt64>
    package let samples: [CaseSample]

    package init(seeds: ClosedRange<UInt64>, samples: [CaseSample]) {
      self.seeds = seeds
      self.samples = samples
    }

    /// Returns a sample's total as a fraction of the baseline (first) case's total. Returns nil if either total is
    /// unknown or the baseline is 0.
    func share(of sample: CaseSample) -> Double? {
      guard case .total(let part?) = sample, case .total(let whole?) = samples[0], whole > 0 else { return nil }
      return part / whole
    }
  }

  package let experiment: ReferenceExperiment
  package let rounds: [Round]
  /// The results of the tolerance checks, indexed by seed range and then by case.
  package let findings: [[[GateResult]]]
  /// The results of checking that the experiment's cases rank in the expected order, indexed by seed range.
  package let orders: [[GateResult]]
  /// The smallest p-value with which a statistical test still passes.
  package let level: Double

  package init(_ experiment: ReferenceExperiment, _ rounds: [Round]) {
    self.experiment = experiment
    self.rounds = rounds
    let level = Gates.level(of: max(1, experiment.splitVoteCases * rounds.count))
    self.level = level
    findings = rounds.map { round in
      zip(experiment.cases, round.samples).map { Self.findings($0, $1, in: round, level: level) }
    }
    orders = rounds.map { round in experiment.orders.map { Self.order($0, experiment, round) } }
  }

  package var passes: Bool {
    findings.allSatisfy { $0.allSatisfy { $0.allSatisfy(\.passes) } }
      && orders.allSatisfy { $0.allSatisfy(\.passes) }
  }

  package func passes(case index: Int) -> Bool { findings.allSatisfy { $0[index].allSatisfy(\.passes) } }

  /// Returns whether a case of the experiment has its own pass criterion: a tolerance or an expected verdict.
  /// Constraints on the order of several cases do not count.
  package func isGated(case index: Int) -> Bool {
    let each = experiment.cases[index]
    return each.gate != ReferenceExperiment.Gate() || each.passes != nil
  }

  // MARK: Gates

  private static func findings(
    _ each: ReferenceExperiment.Case, _ sample: CaseSample, in round: Round, level: Double
  )
    -> [GateResult]
  {
    switch sample {
    case .runs(let runs): [verdict(each, runs)]
    case .total: [factorGate(each, round.share(of: sample))]
    case .elections(let series): safety(series) + gates(each, series, level: level)
    }
  }

  private static func safety(_ series: ElectionSeries) -> [GateResult] {
    guard let first = series.violated.first else { return [] }
    return [GateResult(gate: "safety", detail: "invariant violated with seed \(first)", passes: false)]
  }

  private static func factorGate(_ each: ReferenceExperiment.Case, _ share: Double?) -> GateResult {
    guard let share else { return GateResult(gate: "factor", detail: "no share", passes: false) }
    guard let published = each.published.share?.double else {
      return GateResult(gate: "reported", detail: "", passes: true)
    }
    let isBelowMaximum = each.gate.maxShare.map { share <= $0.double } ?? true
    let isWithinFactor = each.gate.factor.map { (published / Double($0)...published * Double($0)).contains(share) }
    return GateResult(
      gate: "factor", detail: "\(decimal(share / published, places: 2))",
      passes: isBelowMaximum && isWithinFactor != false)
  }

  private static func verdict(_ each: ReferenceExperiment.Case, _ runs: RunTally) -> GateResult {
    let detail = "passed in \(runs.passed) of \(runs.endings.count)"
    let isClear = !runs.endings.contains(.other)
    guard let passes = each.passes else { return GateResult(gate: "reported", detail: detail, passes: isClear) }
    return GateResult(
      gate: "holds", detail: detail, passes: isClear && runs.passed == (passes ? runs.endings.count : 0))
  }

  private static func gates(_ each: ReferenceExperiment.Case, _ series: ElectionSeries, level: Double)
    -> [GateResult]
  {
    let gate = each.gate
    let published = each.published
    var findings: [GateResult] = []
    if let limit = gate.distance?.double {
      let distance = Gates.distance(series.durations, of: series.count, from: published.quantiles)
      findings.append(
        GateResult(gate: "ks", detail: "\(figure(distance)) of \(figure(limit))", passes: distance <= limit))
    }
    func near(_ name: String, _ value: Double?, _ expected: Nanoseconds?, _ within: Ratio?) {
      guard let within, let expected else { return }
      let off = value.map { $0 / Double(expected.count) - 1 }
      findings.append(
        GateResult(
          gate: name, detail: "\(off.map(signedPercent) ?? "never") of ±\(percent(within.double))",
          passes: off.map { abs($0) <= within.double } ?? false))
    }
    // If some elections are undecided, the mean of the others is too low.
    near("mean", series.censored == 0 ? series.durations.mean : nil, published.mean, gate.mean)
    near("median", series.durations.quantile(0.5, of: series.count), published.median, gate.median)
    if gate.splitVote != nil, series.censored > 0 {
      // It is not known whether the first votes of the undecided elections would have been split.
      findings.append(GateResult(gate: "split_vote", detail: "\(series.censored) undecided", passes: false))
    } else if let pValue = pValue(each, series) {
      findings.append(
        GateResult(gate: "split_vote", detail: "p \(figure(pValue)) of \(figure(level))", passes: pValue >= level))
    } else if gate.splitVote != nil {
      findings.append(
        GateResult(gate: "split_vote", detail: "the formula does not apply to this scenario", passes: false))
    }
    return findings
  }

  /// Returns the p-value of the measured split vote rate, or nil if the case has no split vote check or no expected
  /// rate.
  package static func pValue(_ each: ReferenceExperiment.Case, _ series: ElectionSeries) -> Double? {
    switch each.gate.splitVote {
    case .closedForm:
      SplitVoteTheory(each.scenario).map {
        Gates.pValue(of: series.splitVotes, in: series.count, probability: $0.probability)
      }
    case .published:
      each.published.splitVote.map {
        Gates.pValue(
          of: series.splitVotes, in: series.count, published: $0.double, of: Double(each.published.count ?? 1),
          digit: each.published.digit)
      }
    case nil: nil
    }
  }

  /// The deviation of the split vote rate from its expected value, in standard errors. Returns nil if there is no
  /// expected value or the standard error is zero.
  package static func deviation(_ each: ReferenceExperiment.Case, _ series: ElectionSeries) -> Double? {
    let theory = each.gate.splitVote == .closedForm ? SplitVoteTheory(each.scenario)?.probability : nil
    guard let expected = theory ?? each.published.splitVote?.double, each.gate.splitVote != nil else { return nil }
    // A published rate was also measured, so it has its own standard error.
    let trials = theory == nil ? each.published.count.map { 1 / Double($0) } ?? 1 : 0
    let deviation = (expected * (1 - expected) * (1 / Double(series.count) + trials)).squareRoot()
    return deviation > 0 ? (Double(series.splitVotes) / Double(series.count) - expected) / deviation : nil
  }

  private static func order(
    _ order: ReferenceExperiment.CaseOrdering, _ experiment: ReferenceExperiment, _ round: Round
  ) -> GateResult {
    let means = order.cases.map { index -> Double? in
      guard case .elections(let series) = round.samples[index] else { return nil }
      // An undecided election took at least the duration of the scenario.
      let end = Double(experiment.cases[index].scenario.duration.count)
      return (series.durations.reduce(0, +) + end * Double(series.censored)) / Double(max(series.count, 1))
    }
    let passes = zip(means, means.dropFirst()).allSatisfy { first, second in
      guard let first, let second else { return false }
      return first * Double(order.factor) < second
    }
    let names = order.cases.map { experiment.cases[$0].name }.joined(separator: " < ")
    return GateResult(
      gate: "order", detail: order.factor == 1 ? names : "\(names), \(order.factor) times", passes: passes)
  }

  // MARK: Formatting

  static func figure(_ value: Double) -> String {
    value != 0 && abs(value) < 0.001 ? scientific(value) : decimal(value, places: 3)
  }

  static func percent(_ value: Double) -> String { "\(decimal(value * 100, places: value < 0.1 ? 1 : 0)) %" }

  private static func signedPercent(_ value: Double) -> String {
    "\(value < 0 ? "−" : "+")\(decimal(abs(value) * 100, places: 1)) %"
  }
}
