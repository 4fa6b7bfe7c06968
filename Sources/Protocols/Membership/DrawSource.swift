/// A member's source of random numbers. The protocol draws them in a fixed order, so that the same numbers lead to the
/// same run.
public protocol DrawSource {
  /// Returns a uniformly distributed number in 0..<`bound`. The bound is from 1 to 2⁶³.
  mutating func draw(below bound: UInt64) -> UInt64
}
