import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives

/// A setting of the scenario for which each run of a hunt draws a value.
package struct VariedSetting: Hashable, Sendable {
  package enum Values: Hashable, Sendable {
    case list([Tree])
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

  /// The alternatives of a list, or the ends of a range.
  package var extremes: [Tree] {
    switch values {
    case .list(let alternatives): alternatives
    case .integers(let range): [range.lowerBound, range.upperBound].map { .number($0) }
    case .durations(let range): [range.lowerBound, range.upperBound].map(Tree.duration)
    }
  }

  /// Returns a value. Ranges are sampled log-uniformly, with extra weight on their ends.
  package func draw(_ draws: Draws) -> Tree {
    switch values {
    case .integers(let range) where !draws.happens(.extremeSetting):
      // The shift allows a lower bound of zero.
      .number(draws.logarithmic(range.lowerBound + 1...range.upperBound + 1) - 1)
    case .durations(let range) where !draws.happens(.extremeSetting):
      .duration(max(range.lowerBound, draws.time(range.lowerBound, range.upperBound)))
    default: draws.one(of: extremes)
    }
  }
}
