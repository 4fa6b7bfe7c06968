import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives

/// A setting of the scenario for which each run of a hunt draws a value.
package struct VariedSetting: Hashable, Sendable {
  package enum Values: Hashable, Sendable {
    /// Alternatives in YAML syntax.
    case list([String])
    case integers(ClosedRange<Int>)
    case durations(ClosedRange<Nanoseconds>)
  }

  /// The path of the setting, as in `--set`.
  package let key: String
  package let values: Values

  package init(key: String, values: Values) {
    self.key = key
    self.values = values
  }

  /// The alternatives of a list, or the ends of a range, in YAML syntax.
  package var extremes: [String] {
    switch values {
    case .list(let texts): texts
    case .integers(let range): [range.lowerBound, range.upperBound].map { "\($0)" }
    case .durations(let range): [range.lowerBound, range.upperBound].map(Units.text)
    }
  }

  /// Returns a value in YAML syntax. Ranges are sampled log-uniformly, with extra weight on their ends.
  package func draw(_ draws: Draws) -> String {
    switch values {
    case .integers(let range) where !draws.happens(.extremeSetting):
      // The shift allows a lower bound of zero.
      "\(draws.logarithmic(range.lowerBound + 1...range.upperBound + 1) - 1)"
    case .durations(let range) where !draws.happens(.extremeSetting):
      Units.text(max(range.lowerBound, draws.time(range.lowerBound, range.upperBound)))
    default: draws.one(of: extremes)
    }
  }
}
