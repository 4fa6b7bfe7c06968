/// A probability or proportion from 0 to 1, stored as an integer fraction so that no decision depends on
/// floating-point rounding.
public struct Ratio: Hashable, Sendable {
  public let numerator: UInt64
  public let denominator: UInt64

  /// Creates a ratio. `denominator` must be between 1 and 10¹², and `numerator` must not exceed it.
  @inlinable
  public init(_ numerator: UInt64, _ denominator: UInt64) {
    precondition(denominator > 0 && denominator <= 1_000_000_000_000, "a ratio's denominator must be in 1...10^12")
    precondition(numerator <= denominator, "a ratio must not exceed 1")
    self.numerator = numerator
    self.denominator = denominator
  }

  public static let zero = Ratio(0, 1)
  public static let one = Ratio(1, 1)

  @inlinable
  public var isZero: Bool { numerator == 0 }

  /// The ratio as a floating-point number, for statistics and charts.
  @inlinable
  public var double: Double { Double(numerator) / Double(denominator) }

  /// Compares the values of the fractions: 1/2 equals 2/4.
  @inlinable
  public static func == (left: Ratio, right: Ratio) -> Bool {
    left.numerator.multipliedFullWidth(by: right.denominator)
      == right.numerator.multipliedFullWidth(by: left.denominator)
  }

  public func hash(into hasher: inout Hasher) {
    // Equal fractions have the same quotient in units of 2⁻²⁰. Unequal ones may collide.
    hasher.combine((numerator << 20) / denominator)
  }
}
