import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineStatistics

/// The tables of a score. Each starts with its header row.
package struct ScoreTables {
  let scores: Scores
  /// The suite and the seeds.
  let title: String
  /// The indices of the policies, best first.
  let order: [Int]

  package init(_ scores: Scores, title: String) {
    self.scores = scores
    self.title = title
    order = scores.ranking
  }

  /// Formats a number with one decimal.
  static func text(_ value: Double) -> String { "\(Double(Int((value * 10).rounded())) / 10)" }

  /// Formats an estimate, such as `97.3 ± 0.4`.
  static func text(_ estimate: Estimate?) -> String {
    guard let estimate else { return "–" }
    return text(estimate.value) + (estimate.high.map { " ± \(text($0 - estimate.value))" } ?? "")
  }

  /// What the policies are compared with in each trial.
  var reference: String { scores.hasScale ? "the best fixed configuration" : Scores.defaultPolicy }

  /// Explains the columns of `ranking`.
  var legend: String {
    let lower = "\(reference) (\(Self.text(scores.mean(\.lower).value)) % utility)"
    let upper = "the oracle (\(Self.text(scores.mean { $0.upper ?? 0 }.value)) %)"
    let scale =
      if !scores.hasScale {
        "Each Δ is the difference from \(lower)."
      } else if scores.score(0) == nil {
        "There are no scores, because \(upper) is less than one point above \(lower)."
      } else { "0 is \(lower), and 100 is \(upper)." }
    return "\(scale)\nIntervals are 95 %, and differences are paired. The worst case is in points of utility."
  }

  var ranking: [[String]] {
    let columns = scores.hasScale ? scoreColumns : differenceColumns
    let rows = order.enumerated().map { rank, policy in
      let worst = scores.worstTrial(policy)
      return ["\(rank + 1). \(scores.policies[policy])"] + columns.map { Self.text($0.estimate(policy)) } + [
        Self.text(scores.mean { $0.runs[policy].utility }.value),
        "\(worst.scenario): \(Self.text(worst.gain(policy)))",
      ]
    }
    return [["policy"] + columns.map(\.title) + ["utility, %", "worst case"]] + rows
  }

  private typealias Column = (title: String, estimate: (_ policy: Int) -> Estimate?)

  private var scoreColumns: [Column] {
    func difference(_ policy: Int, _ other: Int?) -> Estimate? {
      other.flatMap { $0 == policy ? nil : scores.difference(policy, minus: $0) }
    }
    var columns: [Column] = [
      ("score", scores.score),
      ("vs. next", { policy in difference(policy, order.drop { $0 != policy }.dropFirst().first) }),
    ]
    if let standard = scores.policies.firstIndex(of: Scores.defaultPolicy) {
      columns.append(("vs. \(Scores.defaultPolicy)", { difference($0, standard) }))
    }
    return columns
  }

  private var differenceColumns: [Column] {
    let measures = [
      ("Δ utility, points", "utility", 1.0), ("Δ remediations", "remediations", 1),
      ("Δ time without redundancy, s", "time_without_redundancy", 1e9),
    ]
    return measures.map { title, name, unit in
      (
        title,
        { policy in
          scores.mean {
            ($0.runs[policy].measures[name, default: 0] - $0.reference.measures[name, default: 0]) / unit
          }
        }
      )
    }
  }

  /// For each family, the utility of the reference, and the gains of the policies and of the oracle over it.
  var families: [[String]] {
    let header =
      ["family", "reference"] + order.map { scores.policies[$0] } + (scores.hasScale ? [Scores.oracle] : [])
    return [header]
      + scores.families.map { family in
        func mean(_ figure: (Scores.Trial) -> Double) -> Estimate { Intervals.mean(family.trials.map(figure)) }
        return [family.name, Self.text(mean(\.lower).value)]
          + order.map { policy in Self.text(mean { $0.gain(policy) }) }
          + (scores.hasScale ? [Self.text(mean(\.possibleGain))] : [])
      }
  }

  package var rankingMarkdown: String {
    let trials = HumanFormat.count(UInt64(scores.trials.count), "trial")
    return "Scores of \(title) (\(trials)):\n\n\(MarkdownTable.text(ranking, textColumns: 1))\n\(legend)\n"
  }

  package var fullMarkdown: String {
    "\(rankingMarkdown)\nPoints of utility above \(reference):\n\n"
      + MarkdownTable.text(families, textColumns: 1)
  }
}
