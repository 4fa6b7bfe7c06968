import FaultlineOutcomes
import FaultlinePrimitives

/// A limit on how much a measure may regress between two sweeps. Examples: `client_latency.p99=+5%`,
/// `availability=-0.5%`, `recovery_time=+20ms`, `leader_changes=+0.5`, `failures=+0`.
///
/// `+` limits an increase, `-` a decrease. A percentage is relative to the earlier value, or in percentage points
/// if the measure is itself a percentage. `failures` counts the seeds that failed only in the later sweep.
package struct Threshold: Hashable, Sendable {
  package enum Amount: Hashable, Sendable {
    /// A relative change, in percent.
    case relative(Double)
    /// An absolute change, in the measure's unit.
    case absolute(Double)
    case duration(Nanoseconds)
  }

  package let text: String
  package let measure: String
  package let statistic: String?
  package let rises: Bool
  package let amount: Amount

  /// Parses a threshold, using `duration` for amounts such as `20ms`. Returns nil if it is malformed.
  package init?(_ text: String, duration: (String) -> Nanoseconds?) {
    guard let equals = text.firstIndex(of: "=") else { return nil }
    let name = text[..<equals].split(separator: ".", omittingEmptySubsequences: false)
    let value = text[text.index(after: equals)...]
    guard (1...2).contains(name.count), !name.contains(""), let sign = value.first, sign == "+" || sign == "-"
    else { return nil }
    let digits = value.dropFirst()
    guard let first = digits.utf8.first, (48...57).contains(first) else { return nil }
    if digits.hasSuffix("%"), let percent = Double(digits.dropLast()) {
      amount = .relative(percent)
    } else if let number = Double(digits) {
      amount = .absolute(number)
    } else if let length = duration(String(digits)) {
      amount = .duration(length)
    } else {
      return nil
    }
    if name.count == 2, Statistic(rawValue: String(name[1])) == nil { return nil }
    self.text = text
    measure = String(name[0])
    statistic = name.count == 2 ? String(name[1]) : nil
    rises = sign == "+"
  }

  /// Evaluates the threshold at each grid point that has the measure.
  ///
  /// - Throws: `ResultError` if no point has the measure, or if the unit of the amount does not fit the measure.
  package func gates(_ comparison: SweepComparison, path: String) throws(ResultError) -> [SweepComparison.Gate] {
    if measure == "failures" { return try failures(comparison, path) }
    let found = comparison.differences.filter {
      $0.measure == measure && ($0.statistic == "value" || $0.statistic == statistic ?? "mean")
    }
    guard !found.isEmpty else {
      let known = (["failures"] + comparison.differences.map(\.measure)).distinct.joined(separator: ", ")
      throw .bad(path: path, "--threshold \(text): unknown measure; expected \(known)")
    }
    return try found.map { difference throws(ResultError) in try gate(difference, path) }
  }

  private func failures(_ comparison: SweepComparison, _ path: String) throws(ResultError) -> [SweepComparison.Gate]
  {
    guard case .absolute(let maximum) = amount, rises, statistic == nil else {
      throw .bad(path: path, "--threshold \(text): expected a number of seeds, such as failures=+0")
    }
    return comparison.verdicts.map { found in
      SweepComparison.Gate(
        text: text, scenario: found.scenario, settings: found.settings,
        holds: Double(found.newlyFailing) <= maximum,
        detail: "\(HumanFormat.count(UInt64(found.newlyFailing), "seed")) newly failing")
    }
  }

  /// Checks a difference between two sweeps against this threshold. The check fails if the mean difference exceeds
  /// the threshold and its confidence interval excludes zero. With only one pair of runs there is no interval, so
  /// only the first condition applies.
  private func gate(_ difference: SweepComparison.Difference, _ path: String) throws(ResultError)
    -> SweepComparison.Gate
  {
    let bound: Double
    switch amount {
    case .relative(let percent):
      bound = difference.unit == "%" ? percent : abs(difference.before) * percent / 100
    case .absolute(let number) where difference.unit != "ns": bound = number
    case .duration(let length) where difference.unit == "ns": bound = Double(length.count)
    case .absolute, .duration:
      throw .bad(
        path: path,
        "--threshold \(text): expected a percentage or \(difference.unit == "ns" ? "a duration such as 20ms" : "a number")"
      )
    }
    let sign = rises ? 1.0 : -1.0
    let distance = sign * difference.mean.value
    let isSignificant = (rises ? difference.mean.low : difference.mean.high.map { -$0 }).map { $0 > 0 } ?? true
    func figure(_ value: Double) -> String { HumanFormat.figure(value, unit: difference.unit) }
    let relative = difference.relative.map { " (\($0 < 0 ? "−" : "+")\(HumanFormat.percent(abs($0) * 100)))" } ?? ""
    return SweepComparison.Gate(
      text: text, scenario: difference.scenario, settings: difference.settings,
      holds: distance <= bound || !isSignificant,
      detail:
        "\(difference.name): \(figure(difference.before)) before, \(figure(difference.after)) after\(relative)")
  }
}
