import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineReferenceExperiments
import FaultlineScenarioLanguage
import Foundation
import Testing

@Suite("Reference experiments")
struct ReferenceExperimentTests {
  init() { Repository.addPrograms }

  static let names = [
    "leader-crash-elections", "partial-connectivity", "refloated-elections", "split-votes", "wide-area-elections",
  ]

  @Test("Every reference experiment in the repository loads with all its scenarios", arguments: names)
  func reads(name: String) throws {
    let experiment = try ReferenceExperimentReader.read(
      path: "\(Repository.root)/Benchmarks/lab/reference-experiments/\(name).yaml")
    #expect(experiment.name == name && !experiment.cases.isEmpty)
    for each in experiment.cases { #expect(!each.path.contains("..")) }
  }

  @Test(
    "An invalid reference experiment is rejected with the error's position and reason",
    arguments: [
      ("", "1:1: the file is empty; expected a reference experiment, starting with 'reference_experiment: 1'"),
      ("reference_experiment: 2\n", "1:23: reference_experiment: found '2'; expected a whole number from 1 to 1"),
      (head + "case: []\n", "7:1: unknown key 'case' in the reference experiment; did you mean 'cases'?"),
      (head + "cases: []\n", "7:8: cases: found a list; expected at least one case"),
      (head + "cases: [{name: a}, {name: a}]\n", "7:20: cases: 'a' appears twice; expected it once"),
      (
        head + "cases: [{name: a, gate: {ks: 3%}}]\n",
        "7:9: cases: 'a': the gate 'ks' needs quantiles"
      ),
      (
        head + "cases: [{name: a, published: {quantiles: {50%: 2s, 40%: 3s}}}]\n",
        "7:52: cases.published.quantiles: '40%' is out of order; expected ascending quantiles"
      ),
      (
        head + "cases: [{name: a}]\norder: [{cases: [a, b]}]\n",
        "8:21: order.cases: found 'b'; expected the name of a case; did you mean 'a'?"
      ),
      (
        head + "cases: [{name: a}]\norder: [{cases: [a, a]}]\n",
        "8:21: order.cases: 'a' appears twice; expected it once"
      ),
      (
        head + "cases: [{name: a, published: {mean: 1s}}]\n",
        "7:9: cases: 'a' has no gate and is not listed in 'order'; add a gate or list it there"
      ),
      (
        head + "cases: [{name: a, holds: true}]\n",
        "7:9: cases: 'a' uses 'elections', which does not support 'holds'; use a gate instead"
      ),
      (
        head + "cases: [{name: a, published: {mean: 1s}, gate: {mean: 100%}}]\n",
        "7:55: cases.gate.mean: found '100%'; expected a percentage above 0 % and below 100 %"
      ),
      (head + "cases: [{name: ''}]\n", "7:16: cases.name: found ''; expected a name without '|'"),
      (
        head.replacingOccurrences(of: "elections", with: "runs") + "cases: [{name: a}]\n",
        "7:9: cases: 'a' has no 'holds'; expected true, false or reported"
      ),
      (
        head.replacingOccurrences(of: "elections", with: "runs")
          + "cases: [{name: a, holds: true, gate: {ks: 3%}}]\n",
        "7:9: cases: 'a': the gate 'ks' needs quantiles"
      ),
      (
        head + "cases: [{name: a, set: {cluster.nodes: none}, gate: {split_vote: closed_form}}]\n",
        "7:24: cases: 'a': cluster.nodes: found 'none'; expected a number from 1 to 10000, or a list of names"
      ),
    ])
  func rejected(text: String, diagnostic: String) throws {
    let path = "\(Repository.root)/Benchmarks/lab/reference-experiments/.\(UUID().uuidString).yaml"
    try Data(text.utf8).write(to: URL(fileURLWithPath: path))
    defer { try? FileManager.default.removeItem(atPath: path) }
    let found = #expect(throws: ScenarioError.self) { try ReferenceExperimentReader.read(path: path) }
    #expect(found.map { "\($0.line):\($0.column): \($0.message)" } == diagnostic)
  }

  static let head = """
    reference_experiment: 1
    name: a
    title: A
    source: Somebody
    scenario: ../../../scenarios/papers/split-vote.yaml
    elections: 10

    """

  @Test("An invalid `--set` value for a reference experiment is reported as an error in `--set`")
  func badSetting() throws {
    let path = "\(Repository.root)/Benchmarks/lab/reference-experiments/split-votes.yaml"
    let found = #expect(throws: ScenarioError.self) {
      try ReferenceExperimentReader.read(path: path, settings: [("cluster.nodes", "none")])
    }
    #expect(found?.file == "--set")
  }

  @Test("A plain scenario is compared with the formula, and fails if the formula does not apply")
  func scenarioAlone() throws {
    func checked(_ name: String, _ settings: (key: String, value: String)...) throws -> ReferenceComparison {
      let experiment = try ReferenceExperimentReader.read(
        path: "\(Repository.root)/scenarios/papers/\(name).yaml", settings: settings)
      let series = try Repository.series(experiment.cases[0].scenario, 500)
      return ReferenceComparison(experiment, [.init(seeds: 1...500, samples: [.elections(series)])])
    }
    #expect(try checked("split-vote", ("cluster.nodes", "11"), ("faults.0.crash", "[n10, n11]")).passes)
    #expect(try !checked("wide-area-election").passes)
    let found = #expect(throws: ScenarioError.self) {
      try ReferenceExperimentReader.read(path: "\(Repository.root)/scenarios/gossip/spread.yaml")
    }
    #expect(
      found?.message == "the scenario uses the program 'gossip'; expected 'raft-kv', or a reference experiment")
  }

  @Test("Scenario paths are relative to the experiment's directory, however its own path is written")
  func paths() throws {
    let direct = try ReferenceExperimentReader.read(
      path: "\(Repository.root)/Benchmarks/lab/reference-experiments/split-votes.yaml")
    let around = try ReferenceExperimentReader.read(
      path: "\(Repository.root)/./docs/../Benchmarks/lab/reference-experiments/./split-votes.yaml")
    #expect(direct.cases.map(\.path) == around.cases.map(\.path))
  }

  // MARK: Gates

  @Test("The distance of two distributions is the largest difference at the published quantiles")
  func distance() {
    let sorted = (1...100).map { Double($0) }
    func quantiles(_ pairs: [(UInt64, Int64)]) -> [ReferenceExperiment.Quantile] {
      pairs.map { ReferenceExperiment.Quantile(share: Ratio($0.0, 100), value: Nanoseconds($0.1)) }
    }
    #expect(Gates.distance(sorted, of: 100, from: quantiles([(10, 10), (50, 50), (90, 90)])) == 0)
    #expect(abs(Gates.distance(sorted, of: 100, from: quantiles([(10, 10), (50, 57), (90, 90)])) - 0.06) < 1e-12)
    #expect(abs(Gates.distance(sorted, of: 100, from: quantiles([(50, 43)])) - 0.07) < 1e-12)
    // Half of the 200 elections were never decided.
    #expect(abs(Gates.distance(sorted, of: 200, from: quantiles([(50, 50)])) - 0.25) < 1e-12)
    // If all values are equal, the distribution jumps from 0 to 1 there, which matches every quantile.
    #expect(Gates.distance([5, 5, 5], of: 3, from: quantiles([(1, 5), (99, 5)])) == 0)
  }

  @Test("The binomial test accepts the expected count and rejects one that is 10% higher")
  func pValue() {
    #expect(Gates.pValue(of: 5_000, in: 100_000, probability: 0.05) > 0.9)
    #expect(Gates.pValue(of: 5_500, in: 100_000, probability: 0.05) < 1e-9)
    #expect(Gates.pValue(of: 0, in: 100_000, probability: 0) == 1)
    // Two-sided, for ten throws of a coin: at most one head or at least nine.
    #expect(abs(Gates.pValue(of: 1, in: 10, probability: 0.5) - 22.0 / 1_024) < 1e-9)
    #expect(abs(Gates.level(of: 60) - 0.000_167_5) < 1e-6)
  }

  @Test("A reference experiment fails if its published value is wrong, and the report shows the result")
  func comparison() throws {
    var experiment = try ReferenceExperimentReader.read(
      path: "\(Repository.root)/Benchmarks/lab/reference-experiments/split-votes.yaml")
    let index = try #require(experiment.cases.firstIndex { $0.name == "n = 5, s = 3, l = 0.2" })
    experiment.cases = [experiment.cases[index]]
    func checked(_ experiment: ReferenceExperiment) throws -> ReferenceComparison {
      let series = try Repository.series(experiment.cases[0].scenario, 2_000)
      return ReferenceComparison(experiment, [.init(seeds: 1...2_000, samples: [.elections(series)])])
    }
    let good = try checked(experiment)
    #expect(good.passes)
    #expect(
      ReferenceExperimentReport(command: "x", [good], charts: [:]).markdown.contains(
        "**1 of 1 reference experiments passed.**"))
    experiment.cases[0].gate = .init(splitVote: .published)
    experiment.cases[0].published.splitVote = Ratio(60, 100)
    experiment.cases[0].published.count = 100_000
    let bad = try checked(experiment)
    #expect(!bad.passes)
    // The deviation in standard errors is small if the experiment passes, and large if it fails.
    func deviation(_ comparison: ReferenceComparison) throws -> Double {
      guard case .elections(let series) = comparison.rounds[0].samples[0] else { return .nan }
      return try #require(ReferenceComparison.deviation(comparison.experiment.cases[0], series))
    }
    #expect(abs(try deviation(good)) < 4)
    #expect(try deviation(bad) < -8)
    #expect(ReferenceExperimentReport(command: "x", [bad], charts: [:]).markdown.contains("✗ |"))
  }

  @Test("The gates for mean, median, distribution and order each detect a deviation")
  func times() throws {
    var experiment = try ReferenceExperimentReader.read(
      path: "\(Repository.root)/Benchmarks/lab/reference-experiments/wide-area-elections.yaml")
    experiment.cases = Array(experiment.cases[1...2])
    let series = try experiment.cases.map { CaseSample.elections(try Repository.series($0.scenario, 2_000)) }
    func checked(_ change: (inout ReferenceExperiment) -> Void) -> ReferenceComparison {
      var changed = experiment
      change(&changed)
      return ReferenceComparison(changed, [.init(seeds: 1...2_000, samples: series)])
    }
    func finding(_ comparison: ReferenceComparison, _ gate: String) -> Bool? {
      comparison.findings[0][0].first { $0.gate == gate }?.passes
    }
    for (factor, passes) in [(Int64(100), true), (107, false), (93, false)] {
      let comparison = checked { experiment in
        let published = experiment.cases[0].published
        experiment.cases[0].published.mean = published.mean.map { Nanoseconds($0.count / 100 * factor) }
        experiment.cases[0].published.quantiles = published.quantiles.map {
          .init(share: $0.share, value: Nanoseconds($0.value.count / 100 * factor))
        }
        experiment.cases[0].gate = .init(distance: Ratio(5, 100), mean: Ratio(4, 100), median: Ratio(4, 100))
      }
      for gate in ["mean", "median", "ks"] { #expect(finding(comparison, gate) == passes, "\(gate), \(factor)") }
    }
    #expect(checked { $0.orders = [.init(cases: [0, 1], factor: 1)] }.passes)
    #expect(!checked { $0.orders = [.init(cases: [1, 0], factor: 1)] }.passes)
    #expect(!checked { $0.orders = [.init(cases: [0, 1], factor: 2)] }.passes)
  }

  @Test("A safety violation in one range of seeds fails the case, and the report shows it")
  func safety() throws {
    var experiment = try ReferenceExperimentReader.read(
      path: "\(Repository.root)/Benchmarks/lab/reference-experiments/refloated-elections.yaml")
    experiment.cases = [experiment.cases[0]]
    experiment.orders = []
    let whole = try Repository.series(experiment.cases[0].scenario, 200)
    var broken = whole
    broken.violated = [203]
    let comparison = ReferenceComparison(
      experiment,
      [
        .init(seeds: 1...200, samples: [.elections(whole)]),
        .init(seeds: 201...400, samples: [.elections(broken)]),
      ])
    #expect(!comparison.passes(case: 0))
    let page = ReferenceExperimentReport(command: "x", [comparison], charts: [:]).markdown
    #expect(page.contains("safety – / invariant violated with seed 203"))
    #expect(page.contains("**0 of 1 reference experiments passed.**"))
  }

  @Test("Undecided elections fail a reference experiment and are reported")
  func undecided() throws {
    var experiment = try ReferenceExperimentReader.read(
      path: "\(Repository.root)/Benchmarks/lab/reference-experiments/split-votes.yaml")
    let index = try #require(experiment.cases.firstIndex { $0.name == "n = 5, s = 3, l = 0.3" })
    let scenario = try ScenarioReader.read(
      path: "\(Repository.root)/scenarios/papers/split-vote.yaml",
      settings: experiment.cases[index].settings + [("duration", "3s"), ("heal_at", "3s")])
    experiment.cases = [experiment.cases[index]]
    experiment.cases[0].scenario = scenario
    let series = try Repository.series(scenario, 300)
    #expect(series.censored > 20 && series.count == 300)
    let comparison = ReferenceComparison(experiment, [.init(seeds: 1...300, samples: [.elections(series)])])
    #expect(!comparison.passes)
    #expect(comparison.findings[0][0].contains { $0.detail == "\(series.censored) undecided" })
  }

  @Test("A case fails if the verdicts of its runs are not the expected ones")
  func verdicts() throws {
    let experiment = try ReferenceExperimentReader.read(
      path: "\(Repository.root)/Benchmarks/lab/reference-experiments/partial-connectivity.yaml")
    var chained = experiment
    chained.cases = experiment.cases.filter { $0.name.hasPrefix("chained") }
    let samples = try chained.cases.map { each -> CaseSample in
      .runs(try #require(RunTally(each.scenario, seeds: 1...4, jobs: 2) { _ in true }))
    }
    #expect(ReferenceComparison(chained, [.init(seeds: 1...4, samples: samples)]).passes)
    for index in chained.cases.indices { chained.cases[index].passes?.toggle() }
    let contrary = ReferenceComparison(chained, [.init(seeds: 1...4, samples: samples)])
    for index in chained.cases.indices {
      // Cases without an expected verdict are reported, but cannot fail.
      #expect(contrary.passes(case: index) == (chained.cases[index].passes == nil))
    }
  }

  @Test("The same seeds give the same elections with any number of parallel jobs")
  func sameElections() throws {
    let scenario = try Repository.scenario("wide-area-election")
    let one = try #require(ElectionSeries(scenario, seeds: 5...600, jobs: 1) { _ in true })
    let two = try #require(ElectionSeries(scenario, seeds: 5...600, jobs: 2) { _ in true })
    #expect(one.durations == two.durations && one.terms == two.terms && !one.terms.isEmpty)
    #expect(ElectionSeries(scenario, seeds: 1...600, jobs: 2) { _ in false } == nil)
  }
}
