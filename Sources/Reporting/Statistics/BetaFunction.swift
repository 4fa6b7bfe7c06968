import Foundation

/// The regularized incomplete beta function, from which Student's t distribution and the binomial distribution are
/// calculated.
enum BetaFunction {
  /// Computes I_x(a, b) for a, b > 0 and 0 ≤ x ≤ 1 by evaluating a continued fraction (DLMF 8.17.22) with Lentz's
  /// method. Accurate to about twelve digits.
  static func regularized(_ x: Double, _ a: Double, _ b: Double) -> Double {
    guard x > 0 else { return 0 }
    guard x < 1 else { return 1 }
    // The fraction converges quickly only up to about the mean. Beyond it, the complement is calculated.
    guard x <= (a + 1) / (a + b + 2) else { return 1 - regularized(1 - x, b, a) }
    let front = exp(logGamma(a + b) - logGamma(a) - logGamma(b) + a * log(x) + b * log1p(-x))
    return front * fraction(x, a, b) / a
  }

  private static func fraction(_ x: Double, _ a: Double, _ b: Double) -> Double {
    let tiny = 1e-300
    func kept(_ value: Double) -> Double { abs(value) < tiny ? tiny : value }
    var c = 1.0
    var d = 1 / kept(1 - (a + b) * x / (a + 1))
    var result = d
    for step in 1...10_000 {
      let m = Double(step)
      let even = m * (b - m) * x / ((a + 2 * m - 1) * (a + 2 * m))
      d = 1 / kept(1 + even * d)
      c = kept(1 + even / c)
      result *= d * c
      let odd = -(a + m) * (a + b + m) * x / ((a + 2 * m) * (a + 2 * m + 1))
      d = 1 / kept(1 + odd * d)
      c = kept(1 + odd / c)
      result *= d * c
      if abs(d * c - 1) < 1e-15 { break }
    }
    return result
  }

  private static func logGamma(_ value: Double) -> Double { lgamma(value) }
}

/// Student's t distribution.
package enum StudentT {
  /// The cumulative distribution function, P(T ≤ t).
  package static func cumulative(_ t: Double, freedom: Double) -> Double {
    let tail = BetaFunction.regularized(freedom / (freedom + t * t), freedom / 2, 0.5) / 2
    return t < 0 ? tail : 1 - tail
  }

  /// Returns the two-sided critical value t, for which P(−t ≤ T ≤ t) equals `confidence`. For example, t is 2.262
  /// for nine degrees of freedom and a confidence of 0.95.
  package static func quantile(confidence: Double, freedom: Double) -> Double {
    let share = (1 + confidence) / 2
    var low = 0.0
    var high = 1.0
    while cumulative(high, freedom: freedom) < share, high < 1e12 { high *= 2 }
    for _ in 0..<200 {
      let middle = (low + high) / 2
      if middle == low || middle == high { break }
      if cumulative(middle, freedom: freedom) < share { low = middle } else { high = middle }
    }
    return high
  }
}

/// The binomial distribution: the number of successes in `trials`, each with the same `probability`.
package enum Binomial {
  /// The cumulative distribution function, P(X ≤ successes).
  package static func cumulative(_ successes: Int, trials: Int, probability: Double) -> Double {
    guard successes >= 0 else { return 0 }
    guard successes < trials else { return 1 }
    return BetaFunction.regularized(1 - probability, Double(trials - successes), Double(successes + 1))
  }
}

/// The standard normal distribution.
package enum Normal {
  /// The two-sided tail probability, P(|Z| ≥ |z|).
  package static func twoSided(_ z: Double) -> Double { erfc(abs(z) / 2.0.squareRoot()) }
}
