import FaultlineConfiguration
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineStatistics
import FaultlineTelemetry
import FaultlineText

/// A report of the incidents that alerting rules detected and missed across many runs, with 95% confidence
/// intervals.
package struct AlertReport: Encodable {
  /// One alert's detection rate and delay for the incidents of one fault.
  private struct Response: Encodable {
    let alert: String
    let share: Estimate
    let median_delay_ns: Estimate
  }

  private struct Fault: Encodable {
    let scenario: String
    let fault: String
    let incidents: Int
    /// The number of incidents during which at least one client operation did not succeed.
    let harmful: Int
    /// The number of incidents that raised no alert of their own, but occurred while an alert from an earlier
    /// incident was still firing.
    let covered: Int
    let missed: Int
    let missed_harmful: Int
    let missed_share: Estimate
    let alerts: [Response]
  }

  private struct Alert: Encodable {
    let alert: String
    let incidents: Int
    let median_delay_ns: Estimate?
    /// The fraction of runs in which the alert fired as a false positive.
    let false_share: Estimate
    /// The names of the scenarios in which the alert fired as a false positive.
    let false_in: [String]
    /// The reason the alert could not be evaluated, or nil if evaluation succeeded.
    let not_judged: String?

    var isEvaluated: Bool { not_judged == nil || incidents > 0 || !false_in.isEmpty }
  }

  private let engine: String
  private let runs: Int
  private let faults_without_effect: Int
  private var faults: [Fault] = []
  private var alerts: [Alert] = []

  /// True if every alert could be evaluated.
  package var isConclusive: Bool { alerts.allSatisfy { $0.not_judged == nil } }

  package init(_ scenarios: [(name: String, runs: [RunAlerts])], _ rules: RuleSet, engine: String) {
    self.engine = engine
    let all = scenarios.flatMap(\.runs)
    runs = all.count
    faults_without_effect = all.reduce(0) { $0 + $1.ineffectiveFaults }
    alerts = rules.alerts.map { rule in
      let delays = all.flatMap(\.incidents).compactMap { $0.delays[rule] }
      let falseRuns = all.count { $0.falseAlerts.contains(rule) }
      return Alert(
        alert: rules.title(of: rule), incidents: delays.count, median_delay_ns: Self.median(delays),
        false_share: .share(falseRuns, of: all.count),
        false_in: scenarios.filter { $0.runs.contains { $0.falseAlerts.contains(rule) } }.map(\.name),
        not_judged: Self.inconclusiveReason(to: rule, rules, all, hasFired: delays.count + falseRuns > 0))
    }
    // If no alert could have fired, do not count any incident as missed.
    for (scenario, runs) in scenarios where alerts.contains(where: \.isEvaluated) {
      let byFault = Dictionary(grouping: runs.flatMap(\.incidents), by: \.fault).sorted { $0.key < $1.key }
      faults += byFault.map { Self.fault($0.value, of: scenario, rules) }
    }
  }

  private static func fault(_ incidents: [RunAlerts.Incident], of scenario: String, _ rules: RuleSet) -> Fault {
    let missed = incidents.filter(\.isMissed)
    let responses = rules.alerts.compactMap { rule in
      let delays = incidents.compactMap { $0.delays[rule] }
      return median(delays).map {
        Response(
          alert: rules.title(of: rule), share: .share(delays.count, of: incidents.count), median_delay_ns: $0)
      }
    }
    return Fault(
      scenario: scenario, fault: incidents[0].name, incidents: incidents.count,
      harmful: incidents.count(where: \.affectsClients),
      covered: incidents.count { $0.delays.isEmpty && $0.isCovered }, missed: missed.count,
      missed_harmful: missed.count(where: \.affectsClients),
      missed_share: .share(missed.count, of: incidents.count),
      alerts: responses.sorted { $0.median_delay_ns.value < $1.median_delay_ns.value })
  }

  private static func median(_ delays: [Int64]) -> Estimate? {
    delays.isEmpty ? nil : Intervals.percentile(50, sorted: delays.map(Double.init).sorted())
  }

  private static func inconclusiveReason(to rule: Int, _ rules: RuleSet, _ runs: [RunAlerts], hasFired: Bool)
    -> String?
  {
    let expressions = rules.closure(of: rule).map(\.expression)
    let known =
      Metric.allCases.flatMap(\.seriesNames) + ["up"] + rules.producedNames + Set(runs.flatMap(\.scraped)).sorted()
    let selectors = expressions.flatMap(\.selectors)
    if let name = selectors.map(\.metric).first(where: { !$0.isEmpty && !known.contains($0) }) {
      return "the metric \(name) does not exist" + suggestion(for: name, among: known)
    }
    if let name = selectors.map(\.metric).first(where: { name in runs.contains { $0.overflowed.contains(name) } }) {
      return "\(name) has more series than telemetry.series_limit"
    }
    guard !hasFired else { return nil }
    let pending = rules.rules[rule].pending + (expressions.map(\.lag).max() ?? .zero)
    if runs.allSatisfy({ $0.duration <= pending }) {
      return "the rule waits for \(Units.text(pending)), but no run lasts longer than that; see --shorten"
    }
    if let window = expressions.flatMap(\.windows).min(), runs.allSatisfy({ window <= $0.interval }) {
      return "the rule's window of \(Units.text(window)) has too few samples; set a shorter telemetry.interval"
        + (runs.allSatisfy(\.scraped.isEmpty) ? "" : " and metrics.every")
    }
    // An alert that never fired has no series, and a recording rule with a condition may have none either.
    let required = selectors.filter { !$0.metric.hasPrefix("ALERTS") && !rules.producedNames.contains($0.text) }
    return required.last { selector in
      !runs.contains { $0.matched.contains(selector.text) }
    }.map {
      "no run has a series for \($0.text)"
    }
  }

  // MARK: Text

  package func text(isMarkdown: Bool) -> String {
    func section(_ title: String, _ header: [String], _ rows: [[String]]) -> String {
      let table = TextTable(header, rows)
      return rows.isEmpty ? "" : isMarkdown ? "**\(title)**\n\n\(table.markdown)\n" : "\(title)\n\(table.text)\n"
    }
    let responses = faults.flatMap { fault in
      fault.alerts.enumerated().map { index, response in
        (index == 0 ? [fault.scenario, fault.fault] : ["", ""])
          + [response.alert, Self.share(response.share), Self.time(response.median_delay_ns)]
      }
    }
    let misses = faults.filter { $0.missed > 0 }.map {
      [
        $0.scenario, $0.fault, "\($0.missed) of \($0.incidents)", Self.share($0.missed_share),
        "\($0.missed_harmful)",
      ]
    }
    let evaluated = alerts.filter(\.isEvaluated).map { alert in
      let more = alert.false_in.count > 3 ? " and \(alert.false_in.count - 3) more" : ""
      return [
        alert.alert, "\(alert.incidents)", alert.median_delay_ns.map(Self.time) ?? "",
        Self.share(alert.false_share),
        alert.false_in.prefix(3).joined(separator: ", ") + more,
      ]
    }
    return [
      section(
        "Faults that fired alerts", ["scenario", "fault", "alert", "detection rate", "median delay"], responses),
      section(
        "Incidents without an alert" + (evaluated.count < alerts.count ? " (evaluated alerts only)" : ""),
        ["scenario", "fault", "incidents", "share", "with failed operations"], misses),
      section(
        "Alerts", ["alert", "incidents", "median delay", "runs with a false alert", "in scenarios"], evaluated),
      section(
        "Alerts that could not be evaluated", ["alert", "reason"],
        alerts.compactMap { alert in alert.not_judged.map { [alert.alert, $0] } }),
      conclusion,
    ].joined()
  }

  private var conclusion: String {
    func sum(_ count: (Fault) -> Int) -> UInt64 { UInt64(faults.map(count).reduce(0, +)) }
    let unevaluated = alerts.count { !$0.isEvaluated }
    guard unevaluated == 0 || unevaluated < alerts.count else {
      return "No alert could be evaluated, so incident coverage is unknown.\n"
    }
    let misses =
      "No \(unevaluated > 0 ? "evaluated " : "")alert fired for \(HumanFormat.count(sum(\.missed))) of them; \(HumanFormat.count(sum(\.missed_harmful))) of those had failed operations."
    var lines = [
      "\(HumanFormat.count(UInt64(runs), "run")) had \(HumanFormat.count(sum(\.incidents), "incident"))."
    ]
    if sum(\.incidents) > 0 {
      lines[0] += " " + (sum(\.missed) > 0 ? misses : "Every incident had an alert.")
    }
    if sum(\.covered) > 0 {
      lines.append(
        "For \(HumanFormat.count(sum(\.covered))) of them, only an earlier incident's alert was firing.")
    }
    if faults_without_effect > 0 {
      lines.append("Not counted: \(HumanFormat.count(UInt64(faults_without_effect), "fault")) with no effect.")
    }
    return (lines + ["Evaluated by \(engine). Parentheses show 95 % confidence intervals.\n"]).joined(
      separator: "\n")
  }

  private static func share(_ share: Estimate) -> String {
    let low = ((share.low ?? 0) * 100).rounded(.down)
    let high = ((share.high ?? 1) * 100).rounded(.up)
    return "\(HumanFormat.percent(share.value * 100)) (\(Int(low))–\(Int(high)))"
  }

  /// Formats an estimated duration with its confidence interval. Omits the interval if there were too few samples
  /// to compute it.
  private static func time(_ time: Estimate) -> String {
    let texts = [time.value, time.low, time.high].compactMap { $0.map { HumanFormat.duration(Int64($0)) } }
    guard texts.count == 3 else { return texts[0] }
    return texts[1] == texts[2] ? "\(texts[0]) (±0)" : "\(texts[0]) (\(texts[1])–\(texts[2]))"
  }
}
