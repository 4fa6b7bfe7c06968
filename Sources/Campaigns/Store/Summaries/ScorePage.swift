import FaultlineHTML

/// A static HTML report of the scores of healing policies.
package struct ScorePage {
  private let tables: ScoreTables
  private var scores: Scores { tables.scores }

  package init(_ tables: ScoreTables) { self.tables = tables }

  package var bytes: [UInt8] {
    PageFrame.page("Scores of healing policies", [tables.title]) { html in
      html.element("section id=\"scores\"") { html in
        html.element("h1", "Ranking")
        Self.table(tables.ranking, &html)
        html.note(tables.legend)
      }
      html.element("section") { worstCases(&$0) }
      html.element("section") { html in
        html.element("h2", "Families")
        html.note("Points of utility above \(tables.reference).")
        Self.table(tables.families, &html)
        html.table(
          headers: ["family", "incident"], rows: scores.families.map { [.text($0.name), .text($0.summary)] })
      }
    }
  }

  private static func table(_ rows: [[String]], _ html: inout Markup) {
    html.table(
      headers: rows[0], numbers: Set(1..<rows[0].count), rows: rows.dropFirst().map { $0.map(Markup.Cell.text) })
  }

  private func worstCases(_ html: inout Markup) {
    html.element("h2", "Worst cases")
    html.note("For each policy, the run in which it lost most against \(tables.reference).")
    let rows = tables.order.map { policy -> [Markup.Cell] in
      let trial = scores.worstTrial(policy)
      let run = trial.runs[policy]
      let sentence =
        "\(trial.scenario): \(ScoreTables.text(run.utility)) % instead of \(ScoreTables.text(trial.lower)) %"
      return [.text(run.policy), .command(sentence, command: run.command)]
    }
    html.table(headers: ["policy", "run"], rows: rows)
  }
}
