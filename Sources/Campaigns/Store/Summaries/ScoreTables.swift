import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineStatistics
import FaultlineText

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

  /// Explains the scale of the scores and the columns of `ranking`.
  var legend: String {
    let lower = Self.text(scores.mean(\.lower).value)
    let upper = Self.text(scores.mean(\.upper).value)
    let references = scores.trials.map {
      $0.runs.contains { $0.policy == Scores.oracle } ? "the oracle" : "perfect service"
    }
    let best = "the best fixed configuration (\(lower) % utility)"
    let top = "\(references.distinct.joined(separator: " or ")) (\(upper) %)"
    let scale =
      scores.score(0) == nil
      ? "There are no scores, because \(top) is less than one point above \(best)."
      : "0 is \(best), and 100 is \(top)."
    return
      "\(scale)\nIntervals are 95 %, and differences are paired. The worst case is in points of utility, relative to 0."
  }

  var ranking: [[String]] {
    let standard = scores.policies.firstIndex(of: Scores.defaultPolicy)
    let comparison = standard == nil ? [] : ["vs. \(Scores.defaultPolicy)"]
    var rows = [["policy", "score", "vs. next"] + comparison + ["utility, %", "worst case"]]
    for (rank, policy) in order.enumerated() {
      let others = [order.dropFirst(rank + 1).first] + comparison.map { _ in standard }
      let differences = others.map { other in
        Self.text(other.flatMap { $0 == policy ? nil : scores.difference(policy, minus: $0) })
      }
      let worst = scores.worstTrial(policy)
      rows.append(
        ["\(rank + 1). \(scores.policies[policy])", Self.text(scores.score(policy))] + differences + [
          Self.text(scores.mean { $0.runs[policy].utility }.value),
          "\(worst.scenario): \(Self.text(worst.gain(policy)))",
        ])
    }
    return rows
  }

  /// The score of each row's policy minus that of each column's.
  var differences: [[String]] {
    let header = ["policy"] + order.indices.map { "minus \($0 + 1)." }
    return [header]
      + order.enumerated().map { rank, policy in
        ["\(rank + 1). \(scores.policies[policy])"]
          + order.map { Self.text($0 == policy ? nil : scores.difference(policy, minus: $0)) }
      }
  }

  /// For each family, the utility at score 0, and the gains of the policies and of the upper reference over it.
  var families: [[String]] {
    let header = ["family", "utility at 0"] + order.map { scores.policies[$0] } + ["at 100"]
    return [header]
      + scores.families.map { family in
        func mean(_ figure: (Scores.Trial) -> Double) -> Estimate { Intervals.mean(family.trials.map(figure)) }
        return [family.name, Self.text(mean(\.lower).value)]
          + order.map { policy in Self.text(mean { $0.gain(policy) }) } + [Self.text(mean { $0.upper - $0.lower })]
      }
  }

  package var rankingMarkdown: String {
    let trials = HumanFormat.count(UInt64(scores.trials.count), "trial")
    return "Scores of \(title) (\(trials)):\n\n\(MarkdownTable.text(ranking, textColumns: 1))\n\(legend)\n"
  }

  package var fullMarkdown: String {
    "\(rankingMarkdown)\nPoints of utility above the best fixed configuration:\n\n"
      + MarkdownTable.text(families, textColumns: 1)
  }
}
