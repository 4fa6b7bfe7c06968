import FaultlineConfiguration
import FaultlineConsole
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineText
import Foundation

/// Evaluates rules against a run's metrics using `promtool test rules`, which embeds the Prometheus query engine
/// and rule manager. That command prints a result only if it differs from the expected one, so every query declares
/// an empty expected result to force the actual result to be printed.
package struct RuleEngine: Sendable {
  package struct Evaluation: Sendable {
    /// The fired alerts, ordered by start time. `rule` is an index into the rule set.
    package var firings: [(rule: Int, alert: FiringAlert)] = []
    /// The PromQL selectors in the rules that matched at least one time series.
    package var matched: Set<String> = []

    package init() {}
  }

  package let rules: RuleSet
  /// The name and version of the engine. Its major versions differ in which samples a range includes.
  package let name: String
  private let promtool: ExternalTool
  private let selectors: [RuleExpression.Selector]

  /// Loads a Prometheus rule file and validates it with `promtool`.
  ///
  /// - Throws: if `promtool` is missing, or rejects the rules.
  package init(path: String, shortenedBy divisor: Int64, isInterrupted: @escaping @Sendable () -> Bool) throws {
    let text = try SourceText.read(path: path)
    promtool = try ExternalTool(
      "promtool", installHint: "install Prometheus (Debian package prometheus) to evaluate the rules",
      isInterrupted: isInterrupted)
    let version = try promtool.run(files: [:]) { _ in ["--version"] }.output.firstMatch(of: /version ([\d.]+)/)
    name = "Prometheus \(version?.1 ?? "of an unknown version")"
    for part in try RuleSet.ruleFiles(in: text, file: path) {
      let check = try promtool.run(files: ["rules.yml": Array(part.utf8)]) {
        ["check", "rules", "--lint=none", "\($0)/rules.yml"]
      }
      guard check.status == 0 else {
        let message = Self.errorMessage(in: check.output)
        // A position in an extracted part would be wrong for the user's file.
        throw CommandError(
          .badInput, "\(path): \(part == text ? message : message.replacing(/^\d+:\d+:\s/, with: ""))")
      }
    }
    rules = try RuleSet(text, file: path, shortenedBy: divisor)
    selectors = Set(rules.rules.flatMap(\.expression.selectors)).sorted { $0.text < $1.text }
  }

  private static func errorMessage(in output: String) -> String {
    let lines = (output.components(separatedBy: output.contains("got:") ? " err: " : "FAILED:").last ?? "").split(
      separator: "\n"
    ).prefix(2)
    return String(lines.map { $0.replacing(/^\s*(\S*rules.yml: )?/, with: "") }.joined(separator: " ").prefix(600))
  }

  /// Evaluates all rules at every multiple of the sampling interval.
  package func evaluate(_ source: TelemetrySource, every interval: Nanoseconds) throws -> Evaluation {
    let times = source.recording.metrics.times.map(\.nanoseconds)
    let steps = times.filter { $0 % interval.count == 0 }.map { Nanoseconds($0) }
    let firing = #"count by (alertname, \#(RuleSet.indexLabel), instance) (ALERTS{alertstate="firing"})"#
    // A run's series exist from the start, but series produced by rules can appear at any time.
    let end = steps.last ?? .zero
    let searches = selectors.map { selector -> (String, Nanoseconds) in
      guard rules.producedNames.contains(selector.metric) || !source.recording.exported.series.isEmpty else {
        return ("count(\(selector.text))", .zero)
      }
      return ("count(last_over_time(\(selector.text)[\((end + interval).promQL)]))", end)
    }
    let queries = steps.map { (firing, $0) } + searches
    var test = TextBytes()
    test.append(
      text:
        "rule_files: [rules.yml]\nevaluation_interval: \(interval.promQL)\ntests:\n- interval: \(interval.promQL)\n  input_series:\n"
    )
    writeSeries(of: source, at: steps, into: &test)
    test.append("  promql_expr_test:\n")
    for (query, time) in queries {
      test.append(text: "  - {expr: \(CanonicalYAML.quoted(query + " or vector(0)")), eval_time: \(time.promQL)}\n")
    }
    let output = try promtool.run(files: ["rules.yml": Array(rules.yaml.utf8), "test.yml": test.bytes]) {
      ["test", "rules", "\($0)/test.yml"]
    }.output
    let results = output.split(separator: "\n").map { $0.drop { $0 == " " } }.filter { $0.hasPrefix("got:") }
    guard results.count == queries.count else {
      throw CommandError(.badInput, "Prometheus could not evaluate the rules: \(Self.errorMessage(in: output))")
    }
    var evaluation = Evaluation()
    evaluation.firings = firings(zip(steps, results).map { ($0.count, $1) }, end: times.last ?? 0)
    evaluation.matched = Set(
      zip(selectors, results.dropFirst(steps.count)).filter { !$1.hasSuffix(" 0E+00") }.map(\.0.text))
    return evaluation
  }

  /// Writes the time series that the rules reference as `promtool` test input, as Prometheus would have scraped
  /// them. While a process is down or paused, `up` is 0 and the series that the process exports are marked stale.
  private func writeSeries(of source: TelemetrySource, at steps: [Nanoseconds], into text: inout TextBytes) {
    let names = Set(selectors.map(\.metric))
    func write(_ name: String, _ labels: String, _ value: (Int, inout TextBytes) -> Void) {
      guard names.contains(name) || names.contains("") else { return }
      text.append(text: "  - series: \(CanonicalYAML.quoted("\(name){\(labels)}"))\n    values:")
      for sample in steps.indices {
        text.append(" ")
        value(sample, &text)
      }
      text.append("\n")
    }
    let exported = source.recording.exported
    for series in exported.series {
      write(series.name, TelemetrySource.text(of: source.labels(of: series))) { sample, text in
        text.append(
          text: exported.value(of: series, at: .zero + steps[sample]).map(OpenMetricsText.text) ?? "stale")
      }
    }
    let all = source.recording.metrics.sorted
    var isResponsive: [Int: [Bool]] = [:]
    for (up, paused) in zip(all.filter { $0.metric == .processUp }, all.filter { $0.metric == .processPaused }) {
      guard let process = up.process else { continue }
      let values = zip(up.values, paused.values).map { $0 > $1 }
      isResponsive[process] = values
      // If servers are scraped, `up` refers to those scrape targets instead.
      guard exported.targets.isEmpty else { continue }
      write("up", source.labelText(of: up)) { $1.append(values[$0] ? "1" : "0") }
    }
    for series in all {
      let isReportedBySimulator = [.processUp, .processPaused, .processRestarts, .linkCut].contains(series.metric)
      let isResponsive = isReportedBySimulator ? nil : series.process.flatMap { isResponsive[$0] }
      for row in OpenMetricsText.rows(of: series, source) {
        write(row.name, row.labels) { sample, text in
          if isResponsive?[sample] ?? true { row.write(sample: sample, into: &text) } else { text.append("stale") }
        }
      }
    }
  }

  /// Parses `promtool` results into the intervals during which each alert fired.
  ///
  /// - Parameter results: lines such as `got: {} 0E+00, {alertname="Down", instance="n1"} 1E+00`.
  private func firings(_ results: [(time: Int64, line: Substring)], end: Int64) -> [(rule: Int, alert: FiringAlert)]
  {
    var firings: [(rule: Int, alert: FiringAlert)] = []
    var open: [Substring: Int] = [:]
    var previous: Substring = ""
    for (time, line) in results where exchange(&previous, with: line) != line {
      var earlier = exchange(&open, with: [:])
      for match in line.matches(
        of: /\{alertname="((?:[^"\\]|\\.)*)"(?:, ?faultline_rule="(\d+)")?(?:, ?instance="((?:[^"\\]|\\.)*)")?\}/)
      {
        let name = match.output.1.replacing(/\\(.)/) { $0.output.1 }
        let index = match.output.2.flatMap { Int($0) }
        guard let rule = rules.alerts.first(where: { index == nil ? rules.rules[$0].name == name : $0 == index })
        else { continue }
        let position = earlier.removeValue(forKey: match.output.0) ?? firings.count
        open[match.output.0] = position
        guard position == firings.count else { continue }
        let instance = match.output.3.map(String.init)
        firings.append((rule, FiringAlert(name: rules.title(of: rule), instance: instance, from: time, until: end)))
      }
      for position in earlier.values { firings[position].alert.until = time }
    }
    return firings
  }
}
