/// Logarithm, exponential function and uniform fractions, computed with + − × ÷ only. The results of libm differ
/// between systems in the last bits, which would be enough to change a digest.
package enum PortableMath {
  static let ln2 = 0.693147180559945309417232121458

  /// The reciprocals 1/14, 1/13, …, 1/1 for the Taylor series of `exponential`.
  private static let inverses = (1...14).reversed().map { 1 / Double($0) }

  /// Maps the upper 52 bits of `word` to a fraction strictly between 0 and 1. Adding 0.5 needs 53 bits, so the
  /// result is exact and never rounds up to 1.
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

  /// e to the power `value`; 0 if `value` is −700 or less, +∞ if it is 700 or more.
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
