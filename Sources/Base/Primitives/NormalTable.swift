/// A lookup table for the standard normal distribution's cumulative distribution function (CDF), sampled at
/// multiples of 1/64 from −9 to +9. The table is computed once with `PortableMath`. Intermediate values use cubic
/// Hermite interpolation, with the exact density as the slope. The error is below 1e-9.
package struct NormalTable: Sendable {
  private static let step = 1.0 / 64
  private static let bound = 9.0
  private static let half = 576
  /// The number of equal-width probability intervals in the `cells` index.
  private static let ranges = 1024

  private static let inverseRootTwoPi = 0.398942280401432677939946059934

  private static let shared = NormalTable()

  /// The 0.99 quantile of the standard normal distribution. It is used to derive a distribution's standard
  /// deviation from its 99th percentile.
  package static let upperPercentile = quantile(0.99)

  /// The cumulative probabilities. Element i is the value at −9 + i/64, integrated with Simpson's rule (error below
  /// 1e-14 per cell).
  private let points: ContiguousArray<Double>
  /// The slope used for interpolation at each point of the table: the probability density multiplied by the
  /// distance between points.
  private let slopes: ContiguousArray<Double>
  /// An index for quantile lookups. Element i is the last table cell that begins at or below probability i/1024.
  private let cells: ContiguousArray<Int>

  private init() {
    var points = ContiguousArray<Double>(repeating: 0, count: 2 * Self.half + 1)
    var sum = 0.0
    for index in 1...Self.half {
      let left = -Self.bound + Double(index - 1) * Self.step
      let middle = Self.density(left + Self.step / 2)
      sum += Self.step / 6 * (Self.density(left) + 4 * middle + Self.density(left + Self.step))
      points[index] = sum
    }
    // The value in the middle is exactly ½. Scaling to it corrects for the omitted part below −9 and for the error of
    // Simpson's rule. The upper half follows by symmetry.
    let scale = 0.5 / points[Self.half]
    for index in 0...Self.half {
      points[index] *= scale
      points[2 * Self.half - index] = 1 - points[index]
    }
    var cells = ContiguousArray<Int>()
    var cell = 0
    for range in 0...Self.ranges {
      while cell < 2 * Self.half - 1, points[cell + 1] <= Double(range) / Double(Self.ranges) { cell += 1 }
      cells.append(cell)
    }
    self.points = points
    self.cells = cells
    slopes = ContiguousArray(
      points.indices.map { Self.density(-Self.bound + Double($0) * Self.step) * Self.step })
  }

  private static func density(_ value: Double) -> Double {
    inverseRootTwoPi * PortableMath.exponential(-value * value / 2)
  }

  /// Returns the cumulative probability P(X ≤ value).
  package static func cumulative(_ value: Double) -> Double {
    guard value > -bound else { return 0 }
    guard value < bound else { return 1 }
    let position = (value + bound) / step
    let cell = Swift.min(Int(position), 2 * half - 1)
    return shared.curve(of: cell).value(at: position - Double(cell))
  }

  /// Returns the quantile of the standard normal distribution for `probability`. The result is between −9 and 9.
  package static func quantile(_ probability: Double) -> Double { shared.quantile(probability) }

  private func quantile(_ probability: Double) -> Double {
    guard probability > points[1] else { return -Self.bound + Self.step }
    guard probability < points[2 * Self.half - 1] else { return Self.bound - Self.step }
    let range = Int(probability * Double(Self.ranges))
    let next = (cells[range] + 1..<cells[range + 1] + 1).partitioningIndex { points[$0] > probability }
    return -Self.bound + (Double(next - 1) + curve(of: next - 1).position(of: probability)) * Self.step
  }

  private func curve(of cell: Int) -> Cubic {
    Cubic(from: points[cell], to: points[cell + 1], slopes: slopes[cell], slopes[cell + 1])
  }
}

/// A cubic Hermite polynomial with given values and slopes at 0 and 1, increasing over that interval.
private struct Cubic {
  let constant: Double
  let linear: Double
  let quadratic: Double
  let cubic: Double

  init(from: Double, to: Double, slopes first: Double, _ second: Double) {
    constant = from
    linear = first
    quadratic = 3 * (to - from) - 2 * first - second
    cubic = first + second - 2 * (to - from)
  }

  func value(at t: Double) -> Double { ((cubic * t + quadratic) * t + linear) * t + constant }

  /// Returns the position in 0...1 at which this cubic polynomial equals `value`, using four iterations of Newton's
  /// method. Four are enough because the polynomial is nearly linear: the error is below 1e-9 after two.
  func position(of value: Double) -> Double {
    var t = (value - constant) / (linear + quadratic + cubic)
    for _ in 0..<4 {
      let slope = (3 * cubic * t + 2 * quadratic) * t + linear
      t -= (self.value(at: t) - value) / slope
      t = Swift.min(Swift.max(t, 0), 1)
    }
    return t
  }
}
