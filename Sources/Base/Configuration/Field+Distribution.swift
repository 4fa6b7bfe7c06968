import FaultlinePrimitives

extension Field {
  private static let distributions = ["constant", "uniform", "exponential", "normal", "lognormal"]
  private static let expectedDistribution =
    "a distribution: a duration, a range such as 1ms..5ms, or a map with "
    + alternatives(distributions)

  /// Parses a distribution: `1ms`, `1ms..5ms`, or a map whose key is the distribution's name.
  package func distribution() throws(ScenarioError) -> Distribution {
    if case .text(let text, _) = value.content, !value.isNull {
      do throws(QuantityError) {
        if let range = try Units.range(text) { return .uniform(range.low, range.high) }
        return .constant(try Units.duration(text))
      } catch { throw mismatch(expected: error.message) }
    }
    guard case .map = value.content else { throw mismatch(expected: Self.expectedDistribution) }
    let fields = try FieldReader(value, name: name, keys: Self.distributions)
    let (key, field) = try fields.exactlyOne(of: Self.distributions)
    switch key {
    case "constant": return .constant(try field.duration())
    case "uniform":
      let range = try field.durationRange()
      return .uniform(range.low, range.high)
    case "exponential": return try field.exponential()
    case "normal": return try field.normal()
    default: return try field.logNormal()
    }
  }

  /// Parses a duration range, `[1ms, 5ms]` or `1ms..5ms`. The lower bound must be less than the upper bound.
  package func durationRange() throws(ScenarioError) -> (low: Nanoseconds, high: Nanoseconds) {
    let expected = "two durations, such as [1ms, 5ms]"
    guard case .list(let ends) = value.content else {
      guard let range = try quantity(expected, Units.range) else { throw mismatch(expected: expected) }
      return range
    }
    guard ends.count == 2 else { throw error("found a list of \(ends.count); expected \(expected)") }
    let low = try element(ends[0]).duration()
    let high = try element(ends[1]).duration()
    guard low < high else {
      throw error("found [\(Units.text(low)), \(Units.text(high))]; expected the shorter duration first")
    }
    return (low, high)
  }

  private func exponential() throws(ScenarioError) -> Distribution {
    let fields = try FieldReader(value, name: name, keys: ["mean", "min"])
    let mean = try fields.required("mean").positiveDuration()
    return .exponential(minimum: try fields.optional("min")?.duration() ?? .zero, mean: mean)
  }

  private func normal() throws(ScenarioError) -> Distribution {
    let fields = try FieldReader(value, name: name, keys: ["mean", "deviation", "min", "max"])
    let mean = try fields.required("mean").duration()
    let deviation = try fields.required("deviation").positiveDuration()
    let low = try fields.optional("min")?.duration() ?? .zero
    // The mean and the deviation are at most ten years each, so the sum cannot overflow.
    let high = try fields.optional("max")?.duration() ?? min(mean + deviation * 4, Units.maxDuration)
    guard low < high else {
      throw error("min is \(Units.text(low)) and max is \(Units.text(high)); expected min below max")
    }
    guard low <= mean, mean <= high else {
      throw error(
        "the mean, \(Units.text(mean)), is not between min, \(Units.text(low)), and max, \(Units.text(high))")
    }
    return .truncatedNormal(mean: mean, deviation: deviation, low: low, high: high)
  }

  private func logNormal() throws(ScenarioError) -> Distribution {
    let fields = try FieldReader(value, name: name, keys: ["median", "p99", "min"])
    let median = try fields.required("median").positiveDuration()
    let field = try fields.required("p99")
    let p99 = try field.duration()
    guard median < p99 else { throw field.mismatch(expected: "a duration above the median, \(Units.text(median))") }
    return .logNormal(minimum: try fields.optional("min")?.duration() ?? .zero, median: median, p99: p99)
  }
}
