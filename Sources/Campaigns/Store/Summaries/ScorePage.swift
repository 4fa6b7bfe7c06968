import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives

/// A static HTML report of the scores of healing policies.
package struct ScorePage {
  private let scores: Scores
  private let descriptions: [String: String]

  /// Creates the report. `descriptions` maps scenario names to their descriptions.
  package init(_ scores: Scores, descriptions: [String: String]) {
    self.scores = scores
    self.descriptions = descriptions
  }

  package var bytes: [UInt8] {
    let headerItems = [
      HumanFormat.count(UInt64(scores.scenarios.count), "scenario"),
      "seeds \(scores.seeds.lowerBound)..\(scores.seeds.upperBound)",
    ]
    return PageFrame.page("Scores of healing policies", headerItems) { html in
      html.element("section id=\"scores\"") { html in
        html.element("h1", "Scores of healing policies")
        html.note(
          "Values are means with 95 % confidence intervals. No healing scores 0, and the oracle scores 100."
        )
        let table = scores.table
        html.table(
          headers: table[0], numbers: Set(1...scores.policies.count),
          rows: table.dropFirst().map { $0.map(Markup.Cell.text) })
      }
      for index in scores.scenarios.indices { scenario(index, &html) }
    }
  }

  private func scenario(_ index: Int, _ html: inout Markup) {
    let name = scores.scenarios[index]
    html.element("section") { html in
      html.element("h2", name)
      html.note(descriptions[name] ?? "")
      let rows = scores.policies.enumerated().map { policy, name -> [Markup.Cell] in
        let utility = scores.utility(policy, in: index)
        let figures = [utility, scores.gain(policy, in: index), scores.score(policy, in: index)]
        return [.text(name), .drawing(Self.bar(utility))] + figures.map { .text(Scores.text($0)) }
      }
      html.table(headers: ["policy", "", "utility, %", "gain over none", "score"], numbers: [2, 3, 4], rows: rows)
    }
  }

  private static func bar(_ utility: Estimate) -> Markup {
    func x(_ percent: Double) -> Double { 3 * min(max(percent, 0), 100) }
    var svg = SVGText(width: 300, height: 10, title: Scores.text(utility), style: "")
    svg.rect("range-half", x: 0, y: 1, width: x(utility.value), height: 8, title: "")
    if let low = utility.low, let high = utility.high { svg.line("interval", from: (x(low), 5), to: (x(high), 5)) }
    return svg.finished
  }
}
