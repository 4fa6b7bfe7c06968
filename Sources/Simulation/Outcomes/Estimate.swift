/// A sample statistic over seeds, with its 95 % confidence interval. An unknown bound is nil.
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

  /// Encodes missing bounds as null, unlike the synthesized implementation.
  package func encode(to encoder: any Encoder) throws {
    var json = encoder.container(keyedBy: CodingKeys.self)
    try json.encode(value, forKey: .value)
    try json.encode(low, forKey: .low)
    try json.encode(high, forKey: .high)
  }

  /// Returns a proportion with its Wilson score interval, which stays within 0...1 and is wide for small samples.
  package static func share(_ part: Int, of whole: Int) -> Estimate {
    guard whole > 0 else { return Estimate(value: 0, low: nil, high: nil) }
    let n = Double(whole)
    let p = Double(part) / Double(whole)
    let z = 1.959963984540054
    let center = (p + z * z / (2 * n)) / (1 + z * z / n)
    let half = z / (1 + z * z / n) * (p * (1 - p) / n + z * z / (4 * n * n)).squareRoot()
    // At the ends the bound is exactly 0 or 1, which the formula gives only up to rounding errors.
    return Estimate(
      value: p, low: part == 0 ? 0 : max(0, center - half), high: part == whole ? 1 : min(1, center + half))
  }
}
