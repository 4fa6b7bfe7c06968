import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineReports
import FaultlineWorld

/// The lower half of a run's page: expectations, faults, incidents, measures, messages and the scenario.
struct RunTables {
  private let record: RunRecord
  private var summary: RunSummary { record.summary }

  private let story: RunStory

  init(_ record: RunRecord, _ story: RunStory) {
    self.record = record
    self.story = story
  }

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
    _ html: inout Markup, _ title: String, _ id: StaticString, heads: [String], numbers: Set<Int> = [],
    rows: [[Cell]]
  ) {
    html += "<section id=\"\(id)\">\n"
    html.element("h2", title)
    html.table(heads: heads, numbers: numbers, rows: rows)
    html += "</section>\n"
  }

  // MARK: Tables

  private func assertions(_ html: inout Markup) {
    let rows: [[Cell]] = summary.marks.filter { MarkCount.isProperty($0.name) }.map {
      [.text($0.count > 0 ? "✓ reached" : "? not reached"), .text($0.name)]
    }
    if !rows.isEmpty { table(&html, "The programs' own assertions", "assertions", heads: [], rows: rows) }
  }

  private func expectations(_ html: inout Markup) {
    guard !summary.expectations.isEmpty || !summary.violations.isEmpty else { return }
    var rows: [[Cell]] = summary.violations.map { violation in
      [
        .text("✗ broken"), .text(violation.invariant), .moment(violation.atNS),
        .text(
          [
            violation.node.map { "on \($0)" } ?? "",
            summary.sentence.contains(violation.detail) ? "" : violation.detail,
          ]
          .filter { !$0.isEmpty }.joined(separator: ": ")),
      ]
    }
    // The violated invariants already say that `safety` was missed.
    let others = summary.expectations.filter { $0.name != "safety" || summary.violations.isEmpty }
    rows += others.map { expectation in
      let verdict =
        switch expectation.outcome {
        case .held: "✓ held"
        case .violated: "✗ missed"
        case .inconclusive: "? not judged"
        }
      return [.text(verdict), .text(expectation.name), .text(""), .text(expectation.detail)]
    }
    table(&html, "What was expected", "expectations", heads: [], rows: rows)
  }

  private func faults(_ html: inout Markup) {
    guard !record.faults.isEmpty else { return }
    let rows: [[Cell]] = record.faults.enumerated().map { place, fault in
      let strikes = record.strikes.filter { $0.fault == place }.map { strike in
        let hosts = strike.hosts.map { record.processes[$0] }
        let who =
          !fault.name.hasPrefix(strike.words)
          ? " \(strike.words)"
          : hosts.isEmpty ? "" : hosts.count > 6 ? " \(hosts.count) hosts" : " \(hosts.joined(separator: ", "))"
        let until = strike.until.map { $0 == strike.from ? "" : " to \(HumanFormat.moment($0))" } ?? " to the end"
        return (strike.from, until + who)
      }
      return [
        .text("\(fault.id)"), .text(fault.name), .text(fault.hadEffect ? "had an effect" : "had no effect"),
        .moments(strikes),
        .text(fault.inWords),
      ]
    }
    table(
      &html, "What was done to the cluster", "faults",
      heads: ["", "fault", "", "when, and on whom", "what it did"], rows: rows)
  }

  private func incidents(_ html: inout Markup) {
    guard !summary.incidents.isEmpty else { return }
    let rows: [[Cell]] = summary.incidents.map { incident in
      let actions = incident.actions.map { action in
        let whose = action.subject == incident.subject ? "" : " \(action.subject)"
        return (action.atNS, " \(action.remedy)\(whose): \(action.isOpen ? "under way" : action.outcome)")
      }
      let length = incident.endNS.map { " after \(HumanFormat.duration($0 - incident.atNS))" } ?? ""
      let handOver = incident.handedOver.map { ["handed over \($0)"] } ?? []
      let early = story.faultsStillActing(as: incident).map { "✗ while “\($0)” still acted" }
      return [
        .moment(incident.atNS), .text(incident.node),
        .lines(["\(incident.cause.inWords) of \(incident.subject)", incident.diagnosedBy ?? ""]),
        .text(incident.isTrue ? "a fault explains it" : "no fault explains it"), .moments(actions),
        .lines([incident.end + length, incident.closedBy ?? ""] + handOver + early),
      ]
    }
    table(
      &html, "What the loops found and did", "incidents",
      heads: ["diagnosed", "by", "what", "true?", "actions", "how it ended"], rows: rows)
  }

  private func measures(_ html: inout Markup) {
    guard !summary.measures.isEmpty else { return }
    let rows: [[Cell]] = summary.measures.filter { $0.count > 1 }.map { measure in
      [.text(measure.name.inWords), .text(HumanFormat.count(measure.count))]
        + [Statistic.p50, .p90, .p99, .max].map {
          .text(HumanFormat.figure(measure[$0], unit: measure.unit))
        } + [.drawing(Self.range(measure))]
    }
    let single = summary.measures.filter { $0.count == 1 }.map {
      "\($0.name.inWords) \(HumanFormat.figure($0[.mean], unit: $0.unit))"
    }
    html.element("section id=\"measures\"") { html in
      html.element("h2", "What was measured")
      if !single.isEmpty { html.element("p", single.joined(separator: " · ")) }
      guard !rows.isEmpty else { return }
      html.table(
        heads: ["", "count", "median", "90 %", "99 %", "most", "median, 90 %, 99 %, most"],
        numbers: [1, 2, 3, 4, 5], rows: rows)
    }
  }

  /// A bar from zero to the maximum, with marks at the percentiles.
  private static func range(_ measure: Measure) -> Markup {
    let most = measure[.max]
    guard most > 0 else { return "" }
    func x(_ statistic: Statistic) -> String {
      String((max(0, min(1, measure[statistic] / most)) * 1_600).rounded() / 10)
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
      case .underWay: break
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
      &html, "Messages", "messages", heads: ["kind", "sent", "arrived", "lost", "copies made"],
      numbers: [1, 2, 3, 4], rows: rows)
  }

  private func scenario(_ html: inout Markup) {
    guard !record.scenario.isEmpty else { return }
    html.element("section id=\"scenario\"") { html in
      html.element("details") { html in
        html.element("summary", "The scenario, with every default")
        html.element("pre", record.scenario)
      }
    }
  }
}
