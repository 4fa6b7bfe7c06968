import FaultlinePrimitives

/// Capped exponential backoff with jitter. After k earlier consecutive failures, the upper bound of the delay is
/// `initial` · `factor`ᵏ, capped at `longest`. The delay is a random value between (1 − `jitter`) times the bound
/// and the bound.
///
/// A jitter of 1 is the "full jitter" of Brooker, "Exponential Backoff And Jitter" (2015), and one half is its "equal
/// jitter". Without jitter, clients that failed together retry together.
public struct Backoff: Hashable, Sendable {
  /// The upper bound of the first delay.
  public package(set) var initial: Nanoseconds
  /// The factor by which the delay's upper bound grows with each failure, in thousandths.
  public package(set) var factorThousandths: UInt32
  /// The maximum delay.
  public package(set) var longest: Nanoseconds
  /// The fraction of each delay that is randomized.
  public package(set) var jitter: Ratio

  /// Creates a backoff policy.
  ///
  /// - Precondition: `.zero < initial <= longest <= Distribution.longest`, and the factor is between 1 and 100.
  public init(initial: Nanoseconds, factorThousandths: UInt32, longest: Nanoseconds, jitter: Ratio) {
    precondition(initial > .zero && initial <= longest && longest <= Distribution.longest)
    precondition(factorThousandths >= 1_000 && factorThousandths <= 100_000)
    self.initial = initial
    self.factorThousandths = factorThousandths
    self.longest = longest
    self.jitter = jitter
  }

  /// Returns the distribution of the delay before the next retry.
  ///
  /// - Parameter failures: the number of consecutive backoffs so far. Pass 0 after the first failure.
  public func pause(after failures: UInt32) -> Distribution {
    let bound = self.bound(after: failures)
    let (high, low) = UInt64(bound.count).multipliedFullWidth(by: jitter.numerator)
    // Not above the bound, because a ratio is at most 1.
    let open = jitter.denominator.dividingFullWidth((high, low)).quotient
    return open == 0 ? .constant(bound) : .uniform(bound - Nanoseconds(Int64(open)), bound)
  }

  private func bound(after failures: UInt32) -> Nanoseconds {
    guard factorThousandths > 1_000 else { return initial }
    var bound = UInt64(initial.count)
    var left = failures
    while left > 0, bound < UInt64(longest.count) {
      let (high, low) = bound.multipliedFullWidth(by: UInt64(factorThousandths))
      // If the quotient does not fit into 64 bits, it is above `longest`.
      guard high < 1_000 else { return longest }
      let next = UInt64(1_000).dividingFullWidth((high, low)).quotient
      // With a small factor, a bound of a few nanoseconds is rounded down to itself and stops growing.
      guard next > bound else { break }
      bound = min(next, UInt64(longest.count))
      left -= 1
    }
    return Nanoseconds(Int64(bound))
  }

  /// The default backoff for client requests: initially 5 to 25 ms, doubling with each failure, up to 250 ms.
  public static let callDefault = Backoff(
    initial: .milliseconds(25), factorThousandths: 2_000, longest: .milliseconds(250), jitter: Ratio(4, 5))

  /// The default backoff for failed connection attempts: initially at most 1 s, growing by a factor of 1.6 up to 2
  /// minutes, with 20 % jitter. The values come from gRPC (connection-backoff.md). However, gRPC measures the delay
  /// from the start of the previous attempt and applies jitter in both directions.
  public static let connectionDefault = Backoff(
    initial: .seconds(1), factorThousandths: 1_600, longest: .seconds(120), jitter: Ratio(1, 5))
}
