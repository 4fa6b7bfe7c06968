/// A statistic of the seeds that were run, with the 95 % confidence interval for all seeds; a bound is nil if it is
/// unknown.
package struct Estimate: Hashable, Sendable, Encodable {
  package var value: Double
  package var low: Double?
  package var high: Double?

  package init(value: Double, low: Double?, high: Double?) {
    self.value = value
    self.low = low
    self.high = high
  }

  private enum CodingKeys: String, CodingKey { case value, low, high }

  /// Unlike the compiler's version, this one writes missing bounds as null.
  package func encode(to encoder: any Encoder) throws {
    var json = encoder.container(keyedBy: CodingKeys.self)
    try json.encode(value, forKey: .value)
    try json.encode(low, forKey: .low)
    try json.encode(high, forKey: .high)
  }

  /// The interval of a share, by Wilson's score. It stays within 0 and 1, and is wide if there are few samples.
  package static func share(_ part: Int, of whole: Int) -> Estimate {
    guard whole > 0 else { return Estimate(value: 0, low: nil, high: nil) }
    let n = Double(whole)
    let p = Double(part) / Double(whole)
    let z = 1.959963984540054
    let centre = (p + z * z / (2 * n)) / (1 + z * z / n)
    let half = z / (1 + z * z / n) * (p * (1 - p) / n + z * z / (4 * n * n)).squareRoot()
    // At the ends the bound is exactly 0 or 1, which the formula gives only up to rounding errors.
    return Estimate(
      value: p, low: part == 0 ? 0 : max(0, centre - half), high: part == whole ? 1 : min(1, centre + half))
  }
}
