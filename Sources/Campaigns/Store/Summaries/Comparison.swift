import FaultlineOutcomes
import FaultlineSQL
import FaultlineStatistics

/// Compares the results of two sweeps seed by seed. A seed makes the same random choices in both sweeps, so any
/// difference is due to the change under test.
package enum Comparison {
  /// Compares two result sets. Throws `ResultError` if they have no seed in common.
  package static func of(_ before: ResultSet, _ after: ResultSet) throws(ResultError) -> SweepComparison {
    var pairing = try Pairing(before, after)
    var verdicts: [SweepComparison.Verdicts] = []
    var differences: [SweepComparison.Difference] = []
    let distributions = try before.distributionNames().union(after.distributionNames())
    for pair in pairing.points {
      let found = try self.verdicts(pair)
      guard found.pairs > 0 else {
        pairing.notes.append("\(pair.title): the sweeps have no seed in common")
        continue
      }
      verdicts.append(found)
      differences += try self.differences(pair, distributions: distributions)
    }
    guard !verdicts.isEmpty else {
      throw .bad(
        path: after.directory,
        "has no seed in common with \(before.directory); compare sweeps of the same scenarios and seeds")
    }
    let adjusted = PairedTests.holm(differences.map(\.wilcoxon))
    for index in differences.indices {
      differences[index].adjusted = adjusted[index]
      differences[index].change = change(differences[index])
    }
    return SweepComparison(
      before: before.directory, after: after.directory, verdicts: verdicts, differences: differences,
      notes: pairing.notes
    )
  }

  /// The measures for which higher values are better. For all other measures, lower values are better.
  static let higherIsBetter: Set<String> = ["operations_ok", "availability", "heal_rate", "utility", "benefit"]

  private static func change(_ difference: SweepComparison.Difference) -> SweepComparison.Change {
    guard difference.adjusted < 1 - Intervals.confidence, difference.mean.value != 0 else { return .same }
    let rises = difference.mean.value > 0
    return rises == higherIsBetter.contains(difference.measure) ? .better : .worse
  }

  // MARK: Points

  /// A grid point that occurs in both result sets.
  struct PointPair {
    let scenario: String
    let settings: String
    let before: (set: ResultSet, id: Int64, point: Int)
    let after: (set: ResultSet, id: Int64, point: Int)
    /// The command that reproduces a run of the later sweep, without its `--seed` option.
    let command: String

    var title: String { settings.isEmpty ? scenario : "\(scenario) at \(settings)" }
  }

  struct Pairing {
    var points: [PointPair] = []
    var notes: [String] = []

    init(_ before: ResultSet, _ after: ResultSet) throws(ResultError) {
      let old = try before.sets()
      let new = try after.sets()
      for (id, set) in old {
        guard let (otherID, other) = new.first(where: { $0.set.scenario == set.scenario }) else {
          notes.append("\(set.scenario): only in \(before.directory)")
          continue
        }
        for (number, point) in set.points.enumerated() {
          guard let otherNumber = other.points.firstIndex(where: { $0.settings == point.settings }) else {
            notes.append("\(set.scenario) at \(point.settings): only in \(before.directory)")
            continue
          }
          points.append(
            PointPair(
              scenario: set.scenario, settings: point.settings, before: (before, id, number),
              after: (after, otherID, otherNumber), command: other.points[otherNumber].command))
        }
        for point in other.points where !set.points.contains(where: { $0.settings == point.settings }) {
          notes.append("\(set.scenario) at \(point.settings): only in \(after.directory)")
        }
      }
      for (_, set) in new where !old.contains(where: { $0.set.scenario == set.scenario }) {
        notes.append("\(set.scenario): only in \(after.directory)")
      }
    }
  }

  // MARK: Verdicts

  private static func verdicts(_ pair: PointPair) throws(ResultError) -> SweepComparison.Verdicts {
    let old = Dictionary(try rows(pair.before).map { ($0.seed, $0.verdict) }) { _, last in last }
    var found = SweepComparison.Verdicts(scenario: pair.scenario, settings: pair.settings)
    for row in try rows(pair.after) {
      guard let earlier = old[row.seed] else { continue }
      found.pairs += 1
      if row.verdict == .inconclusive { found.inconclusive += 1 }
      if row.verdict.isFailure { found.failing += 1 }
      if row.verdict.isFailure, !earlier.isFailure {
        found.newlyFailing += 1
        found.example = found.example ?? (row.seed, row.sentence, "\(pair.command) --seed \(row.seed)")
      }
      if earlier.isFailure, row.verdict == .pass { found.newlyPassing += 1 }
      if earlier != .inconclusive, row.verdict == .inconclusive { found.newlyInconclusive += 1 }
    }
    found.pValue = PairedTests.sign(found.newlyFailing, found.newlyPassing)
    return found
  }

  private static func rows(
    _ side: (set: ResultSet, id: Int64, point: Int)
  ) throws(ResultError) -> [(seed: Int64, verdict: Verdict, sentence: String)] {
    try side.set.read { database in
      let runs = PointRuns(database: database, set: side.id, point: side.point)
      return try runs.select("seed, verdict, sentence", "ORDER BY seed") { ($0[0], try $0.verdict(1), $0[2]) }
    }
  }

  // MARK: Measures

  private static func differences(_ pair: PointPair, distributions: Set<String>) throws(ResultError)
    -> [SweepComparison.Difference]
  {
    let old = try observations(pair.before)
    let new = try observations(pair.after)
    var differences: [SweepComparison.Difference] = []
    for (name, before) in old {
      guard let after = new.first(where: { $0.name == name })?.observed else { continue }
      let common = indices(before.seeds, after.seeds)
      guard !common.isEmpty else { continue }
      let isDistribution = distributions.contains(name)
      for statistic in isDistribution ? Statistic.allCases : [.mean] {
        let values = common.map { (before.values[statistic.index][$0.0], after.values[statistic.index][$0.1]) }
        let distances = values.map { $0.1 - $0.0 }
        let count = Double(values.count)
        differences.append(
          SweepComparison.Difference(
            scenario: pair.scenario, settings: pair.settings, measure: name,
            statistic: isDistribution ? statistic.rawValue : "value", unit: after.unit,
            pairs: values.count, before: values.reduce(0) { $0 + $1.0 } / count,
            after: values.reduce(0) { $0 + $1.1 } / count, mean: Intervals.mean(distances),
            median: Intervals.percentile(50, sorted: distances.sorted()), sign: PairedTests.sign(distances),
            wilcoxon: PairedTests.wilcoxon(distances), adjusted: 1, change: .same))
      }
    }
    return differences
  }

  private static func observations(
    _ side: (set: ResultSet, id: Int64, point: Int)
  ) throws(ResultError) -> [(name: String, observed: PointRuns.Observed)] {
    try side.set.read { try PointRuns(database: $0, set: side.id, point: side.point).observations() }
  }

  /// Returns the index in `left` and the index in `right` of each seed that occurs in both arrays.
  private static func indices(_ left: [Int64], _ right: [Int64]) -> [(Int, Int)] {
    let positions = Dictionary(zip(right, right.indices)) { first, _ in first }
    return zip(left.indices, left).compactMap { position, seed in positions[seed].map { (position, $0) } }
  }
}
