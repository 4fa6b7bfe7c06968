/// Portable logarithm, exponential and uniform fraction functions that use only basic arithmetic. They avoid libm
/// because its results differ between systems in the last bits, which would be enough to change a run's digest.
package enum PortableMath {
  static let ln2 = 0.693147180559945309417232121458

  /// The reciprocals 1/14, 1/13, …, 1/1 for the Taylor series of `exponential`.
  private static let inverses = (1...14).reversed().map { 1 / Double($0) }

  /// Maps the upper 52 bits of `word` to a fraction strictly between 0 and 1, by adding 0.5 and dividing by 2⁵².
  /// The sum fits in a `Double`'s 53-bit significand, so the result is exact and never rounds up to 1.
  package static func unit(_ word: UInt64) -> Double { (Double(word >> 12) + 0.5) / 4503599627370496.0 }

  /// The natural logarithm of a positive, finite, normal number; relative error below 1e-15.
  package static func logarithm(_ value: Double) -> Double {
    precondition(value > 0 && value.isFinite, "the argument must be positive and finite")
    // Splits `value` into significand × 2^exponent with the significand in [√½, √2), then uses the series of atanh.
    var exponent = Int(value.exponent)
    var significand = value.significand
    if significand > 1.4142135623730951 {
      significand /= 2
      exponent += 1
    }
    let ratio = (significand - 1) / (significand + 1)
    let square = ratio * ratio
    var sum = 0.0
    var power = ratio
    var divisor = 1.0
    while divisor < 30 {
      sum += power / divisor
      power *= square
      divisor += 2
    }
    return 2 * sum + Double(exponent) * ln2
  }

  /// Returns e raised to the power `value`. The result is 0 for values up to −700, and +∞ for values of 700 or
  /// more.
  package static func exponential(_ value: Double) -> Double {
    guard value > -700 else { return 0 }
    guard value < 700 else { return .infinity }
    let halvings = (value / ln2).rounded(.toNearestOrEven)
    let rest = value - halvings * ln2
    // The Taylor series by Horner's rule. |rest| ≤ ln 2 / 2, so the omitted terms are below 1e-17.
    var sum = 1.0
    for factor in inverses { sum = 1 + sum * rest * factor }
    return Double(sign: .plus, exponent: Int(halvings), significand: sum)
  }
}
