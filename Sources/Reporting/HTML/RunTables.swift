import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// The tables of a run's HTML report: expectations, faults, incidents, measures, messages and the scenario.
struct RunTables {
  private let record: RunRecord
  private var summary: RunSummary { record.summary }

  init(_ record: RunRecord) { self.record = record }

  func write(into html: inout Markup) {
    expectations(&html)
    assertions(&html)
    faults(&html)
    incidents(&html)
    measures(&html)
    kinds(&html)
    scenario(&html)
  }

  private typealias Cell = Markup.Cell

  private func table(
    _ html: inout Markup, _ title: String, _ id: StaticString, headers: [String], numbers: Set<Int> = [],
    rows: [[Cell]]
  ) {
    html += "<section id=\"\(id)\">\n"
    html.element("h2", title)
    html.table(headers: headers, numbers: numbers, rows: rows)
    html += "</section>\n"
  }

  // MARK: Tables

  private func assertions(_ html: inout Markup) {
    let rows: [[Cell]] = summary.marks.filter { MarkCount.isProperty($0.name) }.map {
      [.text($0.count > 0 ? "✓ reached" : "? not reached"), .text($0.name)]
    }
    if !rows.isEmpty { table(&html, "Program assertions", "assertions", headers: [], rows: rows) }
  }

  private func expectations(_ html: inout Markup) {
    guard !summary.expectations.isEmpty || !summary.violations.isEmpty else { return }
    var rows: [[Cell]] = summary.violations.map { violation in
      [
        .text("✗ violated"), .text(violation.invariant), .moment(violation.atNS),
        .text(
          [
            violation.node.map { "on \($0)" } ?? "",
            summary.sentence.contains(violation.detail) ? "" : violation.detail,
          ]
          .filter { !$0.isEmpty }.joined(separator: ": ")),
      ]
    }
    // The violated invariants already imply that `safety` was violated.
    let others = summary.expectations.filter { $0.name != "safety" || summary.violations.isEmpty }
    rows += others.map { expectation in
      let verdict =
        switch expectation.outcome {
        case .passed: "✓ passed"
        case .violated: "✗ violated"
        case .inconclusive: "? not checked"
        }
      return [.text(verdict), .text(expectation.name), .text(""), .text(expectation.detail)]
    }
    table(&html, "Expectations", "expectations", headers: [], rows: rows)
  }

  private func faults(_ html: inout Markup) {
    guard !record.faults.isEmpty else { return }
    let rows: [[Cell]] = record.faults.enumerated().map { index, fault in
      let faultIntervals = record.faultIntervals.filter { $0.fault == index }.map { interval in
        let hosts = interval.hosts.map { record.processes[$0] }
        let who =
          !fault.name.hasPrefix(interval.action)
          ? " \(interval.action)"
          : hosts.isEmpty ? "" : hosts.count > 6 ? " \(hosts.count) hosts" : " \(hosts.joined(separator: ", "))"
        let until =
          interval.until.map { $0 == interval.from ? "" : " to \(HumanFormat.moment($0))" } ?? " to the end"
        return (interval.from, until + who)
      }
      return [
        .text("\(fault.id)"), .text(fault.name), .text(fault.hadEffect ? "had an effect" : "had no effect"),
        .moments(faultIntervals),
        .text(fault.inWords),
      ]
    }
    table(
      &html, "Injected faults", "faults",
      headers: ["", "fault", "", "time and target", "effects"], rows: rows)
  }

  private func incidents(_ html: inout Markup) {
    guard !summary.incidents.isEmpty else { return }
    let rows: [[Cell]] = summary.incidents.map { incident in
      let actions = incident.actions.map { ($0.atNS, " \($0.remediation.inWords)") }
      return [.moment(incident.atNS), .lines([incident.sentence, incident.closedBy ?? ""]), .moments(actions)]
    }
    table(&html, "Control loop incidents", "incidents", headers: ["diagnosed", "incident", "actions"], rows: rows)
  }

  private func measures(_ html: inout Markup) {
    guard !summary.measures.isEmpty else { return }
    let rows: [[Cell]] = summary.measures.filter { !$0.hasOneValue }.map { measure in
      [.text(measure.name.inWords), .text(HumanFormat.count(measure.count))]
        + [Statistic.p50, .p90, .p99, .max].map {
          .text(HumanFormat.figure(measure[$0], unit: measure.unit))
        } + [.drawing(Self.range(measure))]
    }
    let single = summary.measures.filter(\.hasOneValue).map {
      "\($0.name.inWords) \(HumanFormat.figure($0[.mean], unit: $0.unit))"
    }
    html.element("section id=\"measures\"") { html in
      html.element("h2", "Measures")
      if !single.isEmpty { html.element("p", single.joined(separator: " · ")) }
      guard !rows.isEmpty else { return }
      html.table(
        headers: ["", "count", "median", "p90", "p99", "max", "median, p90, p99, max"],
        numbers: [1, 2, 3, 4, 5], rows: rows)
    }
  }

  /// Draws a measure's distribution as a bar from zero to its maximum, with marks at p50, p90 and p99.
  private static func range(_ measure: Measure) -> Markup {
    let maximum = measure[.max]
    guard maximum > 0 else { return "" }
    func x(_ statistic: Statistic) -> String {
      String((max(0, min(1, measure[statistic] / maximum)) * 1_600).rounded() / 10)
    }
    return """
      <svg width="166" height="14" role="img" aria-label="\(measure.name)">\
      <rect class="range" y="4" width="\(x(.p99))" height="6"/>\
      <rect class="range-half" y="4" width="\(x(.p50))" height="6"/>\
      <path class="range-end" d="M\(x(.p90)) 2v10M\(x(.p99)) 2v10M160 2v10"/></svg>
      """
  }

  private func kinds(_ html: inout Markup) {
    guard let trace = record.trace, !trace.messages.isEmpty else { return }
    var sums = trace.kinds.map { _ in (sent: 0, arrived: 0, lost: 0, copies: 0) }
    for message in trace.messages {
      let kind = Int(message.kind)
      if message.isCopy { sums[kind].copies += 1 } else { sums[kind].sent += 1 }
      switch message.outcome {
      case .inFlight: break
      case .delivered, .waited: sums[kind].arrived += 1
      case .lost: sums[kind].lost += 1
      }
    }
    let rows: [[Cell]] = sums.indices.filter { sums[$0].sent > 0 }.sorted { sums[$0].sent > sums[$1].sent }.map {
      kind in
      let sum = sums[kind]
      return [.text(trace.kinds[kind])]
        + [sum.sent, sum.arrived, sum.lost, sum.copies].map { .text(HumanFormat.count(UInt64($0))) }
    }
    table(
      &html, "Messages", "messages", headers: ["kind", "sent", "arrived", "lost", "duplicates"],
      numbers: [1, 2, 3, 4], rows: rows)
  }

  private func scenario(_ html: inout Markup) {
    guard !record.scenario.isEmpty else { return }
    html.element("section id=\"scenario\"") { html in
      html.element("details") { html in
        html.element("summary", "Scenario, including defaults")
        html.element("pre", record.scenario)
      }
    }
  }
}
