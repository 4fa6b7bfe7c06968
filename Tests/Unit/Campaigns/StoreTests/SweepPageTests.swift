import FaultlineEngine
import FaultlineOutcomes
import FaultlineStore
import FaultlineText
import Foundation
import FoundationXML
import Testing

@Suite("Text and HTML reports for sweeps and comparisons")
struct SweepPageTests {
  /// A sweep whose runs all pass, with one value for each measure.
  ///
  /// - Parameter change: changes the run of a seed at a point.
  private static func make(
    _ directory: String, _ plan: PlannedSet, _ change: (inout RunSummary, _ point: Int, _ seed: Int64) -> Void
  ) throws -> ResultSet {
    let results = try ResultSet.openOrCreate(directory)
    let id = try results.enter(plan)
    for point in plan.points.indices {
      try results.keep(
        plan.seeds.map { seed in
          var summary = RunSummary(seed: UInt64(seed), verdict: .pass)
          change(&summary, point, seed)
          return (set: id, point: point, run: RunRow(summary, fingerprint: "recovers", cpuNS: 0))
        })
    }
    return results
  }

  private static func measure(_ name: String, _ value: Double, unit: String = "1") -> Measure {
    Measure(name: name, unit: unit, count: 1, values: Statistic.allCases.map { _ in value })
  }

  private static func fail(_ summary: inout RunSummary, _ detail: String) {
    summary.verdict = .violation
    summary.expectations = [.init("recovers", .violated(detail))]
  }

  private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

  /// Whether the HTML report has at least one chart and all of its charts are valid XML.
  private static func hasValidCharts(_ page: String) -> Bool {
    let drawings = page.matches(of: /<svg[\s\S]*?<\/svg>/).map { String($0.output) }
    return !drawings.isEmpty && drawings.allSatisfy { XMLParser(data: Data($0.utf8)).parse() }
  }

  @Test("The sweep report shows failures, and charts of each varying measure")
  func sweepPage() throws {
    let plan = Sets.plan("grid", points: ["a=1, b=[x, y]", "a=1, b=[z]", "a=2, b=[x, y]", "a=2, b=[z]"])
    try Sets.within { directory in
      let results = try Self.make(directory, plan) { summary, point, seed in
        summary.measures = [
          Self.measure("client_latency", Double(point + 1) * 1e7 + Double(seed), unit: "ns"),
          Self.measure("leader_changes", 2),
        ]
        if seed % 10 == 0 { Self.fail(&summary, "<late> & slow") }
      }
      let page = Self.text(try SweepPage(results.summary(), results.distributions()).bytes)
      #expect(page.contains("grid failed in 16 of 160"))
      #expect(page.contains("failed: recovers violated: &lt;late&gt; &amp; slow") && !page.contains("<late>"))
      #expect(page.contains("./faultline run grid.yaml --set &#39;a=1, b=[x, y]&#39; --seed 10"))
      #expect(
        page.contains(">b=[x, y]</text>") && page.contains(">b=[z]</text>"), "a value with a comma is one value")
      #expect(page.contains(">client latency (ms)</text>") && page.contains(">20</text>"), "ticks are round")
      #expect(page.contains("<a download=\"client-latency-ms-a.svg\""))
      #expect(page.contains("These measures were the same in every run: leader changes 2."))
      #expect(
        page.components(separatedBy: "class=\"series\"").count == 9, "one for each point, and two in each curve")
      #expect(!page.contains("<script"), "nothing moves")
      #expect(Self.hasValidCharts(page))
    }
  }

  @Test("A measure has the same charts at every point, and they say if some runs lack it")
  func unevenMeasures() throws {
    try Sets.within { directory in
      let results = try Self.make(directory, Sets.plan("s")) { summary, point, seed in
        guard seed > 1 else { return }
        summary.measures = [Self.measure("outage", Double(seed))]
        summary.measures[0].count += UInt64(point)
      }
      let summary = try results.summary()
      #expect(summary.points[0].figures.map(\.name) == summary.points[1].figures.map(\.name))
      let page = Self.text(try SweepPage(summary, results.distributions()).bytes)
      #expect(page.contains(">outage, max, 78 of 80 runs</text>"))
      #expect(ResultsText.text(summary, style: .plain, width: 100).contains(/outage p50 \(39\sseeds\)/))
    }
  }

  private static func page(of points: [String]) throws -> String {
    try Sets.within { directory in
      let results = try make(directory, Sets.plan(points: points)) { summary, point, _ in
        summary.measures = [measure("outage", Double(point))]
      }
      return text(try SweepPage(results.summary(), results.distributions()).bytes)
    }
  }

  @Test("Unevenly spaced quantities are drawn to scale, unless they span orders of magnitude")
  func scale() throws {
    #expect(try Self.page(of: ["a=100ms", "a=200ms", "a=1s"]).contains(">a (s)</text>"))
    #expect(try Self.page(of: ["a=1ms", "a=10ms", "a=1s"]).contains(">10ms</text>"))
  }

  @Test("Series that one chart cannot tell apart continue in another one")
  func manySeries() throws {
    let page = try Self.page(of: (1...9).map { "a=\($0)" })
    #expect((1...9).allSatisfy { page.contains(">a=\($0)</text>") })
  }

  @Test("The comparison report starts with new failures and regressed measures")
  func comparisonPage() throws {
    try Sets.within { directory in
      let sweeps = try [false, true].map { isLater in
        try Self.make("\(directory)/\(isLater)", Sets.plan("crash", points: [""])) { summary, _, seed in
          let change = isLater ? 10 + Double(seed) / 10 : 0
          summary.measures = [
            Self.measure("availability", 50 + change), Self.measure("election_time", 50 + change),
            Self.measure("leader_changes", Double(seed)),
          ]
          if isLater, seed == 4 || seed == 5 { Self.fail(&summary, "<it>") }
        }
      }
      let page = Self.text(ComparisonPage(try Comparison.of(sweeps[0], sweeps[1])).bytes)
      #expect(
        page.contains(
          "2\u{A0}seeds newly failing; 1\u{A0}measure significantly worse and 1\u{A0}measure significantly better"))
      #expect(page.contains("Seed 4 failed: recovers violated: &lt;it&gt;."))
      let positions = try ["worse</td>", "better</td>", "without statistical significance"].map {
        try #require(page.range(of: $0)).lowerBound
      }
      #expect(positions == positions.sorted() && Self.hasValidCharts(page))
    }
  }

  @Test("Text from a result set cannot inject tags or attributes into an HTML report")
  func hostile() throws {
    let poison = "'\"><img src=x onerror=alert(1)>"
    try Sets.within { directory in
      let sweeps = try [1.0, 2].map { value in
        let points = ["a=\(poison)", "a=2, b=\(poison)"].map {
          PlannedSet.Point(settings: $0, command: "./faultline run x")
        }
        let plan = PlannedSet(
          scenario: poison, path: poison, text: poison, version: poison, build: poison, seeds: 1...40,
          points: points)
        return try Self.make("\(directory)/\(value)", plan) { summary, point, seed in
          summary.measures = [Self.measure(poison, value * Double(point + 1) + Double(seed), unit: poison)]
          summary.marks = [MarkCount(name: poison, count: 0)]
          summary.faults = [FaultRecord(id: 1, name: poison, timed: false, effects: ByName([]))]
          if value == 2 { Self.fail(&summary, poison) }
        }
      }
      let pages = [
        try SweepPage(sweeps[1].summary(), sweeps[1].distributions()).bytes,
        ComparisonPage(try Comparison.of(sweeps[0], sweeps[1])).bytes,
      ].map(Self.text)
      for page in pages {
        #expect(!page.contains("<img") && page.components(separatedBy: "&lt;img src=x").count > 8)
      }
    }
  }

  @Test("An incomplete sweep without failures is inconclusive")
  func incomplete() throws {
    func last(_ summary: SweepSummary) -> Substring {
      ResultsText.text(summary, style: .plain, width: 120).split(separator: "\n").last!.drop { $0 == " " }
    }
    try Sets.within { directory in
      let plan = Sets.plan(points: [""])
      // Every seventh seed fails, and these are missing.
      var summary = try Sets.make("\(directory)/a", plan) { seed, _ in seed % 7 != 0 }.summary()
      #expect(last(summary) == "? storm finished 35 of 40 runs, none of them failed.")
      #expect(summary.exitCode == 2)
      #expect(Self.text(ResultsJSON.line(summary)).hasPrefix("{\"verdict\":\"inconclusive\""))
      let page = Self.text(SweepPage(summary, []).bytes)
      #expect(page.contains("storm finished 35 of 40\u{A0}runs, none of them failed."))
      #expect(page.contains("class=\"verdict inconclusive\"") && !page.contains("✓"))
      summary.isStopped = true
      #expect(last(summary).hasSuffix("none of them failed; run the same command again to continue."))
      // A shard is complete once its own runs finish.
      summary.isStopped = false
      #expect(last(summary) == "✓ storm passed all 35 runs.")
      #expect(Self.text(ResultsJSON.line(summary)).hasPrefix("{\"verdict\":\"pass\""))
      #expect(last(try Sets.make("\(directory)/b", plan).summary()) == "✗ storm failed in 5 of 40 runs.")
    }
  }

  @Test("A table of selected measures has a row for each setting, as Markdown and as cells")
  func measureTable() throws {
    try Sets.within { directory in
      var plan = Sets.plan("s")
      plan.seeds = 1...9
      let results = try Self.make(directory, plan) { summary, point, seed in
        summary.measures = [Self.measure("availability", 97 + Double(seed % 3) / 2, unit: "%")]
        guard point == 1 else { return }
        summary.measures.append(
          Measure(name: "election_time", unit: "ns", count: 5, values: Statistic.allCases.map { _ in 2e6 }))
      }
      let table = MeasureTable(try results.summary(), measures: ["availability", "election_time"])
      #expect(
        table.markdown == """
          | settings        | seeds | availability, mean ± 95 % | election_time.max, mean ± 95 % |
          |-----------------|------:|--------------------------:|-------------------------------:|
          | cluster.nodes=3 |     9 |           97.5 % ± 0.33 % |                              – |
          | cluster.nodes=5 |     9 |           97.5 % ± 0.33 % |                 2.00 ms ± 0 ns |

          """)
      #expect(table.cells[1].prefix(5) == ["s", "cluster.nodes=3", "3", "9", "97.5"])
    }
  }
}
