import FaultlinePrimitives

/// Random moments at which a scheduler deviates from its normal order. Each one consists of a time and a number of
/// events to skip from then on, so that the middle of a burst is as likely as its beginning.
@usableFromInline struct SchedulePoints: Hashable, Sendable {
  @usableFromInline struct Point: Hashable, Sendable {
    /// The number of the point, from 0, in the order in which the points were chosen.
    @usableFromInline let number: UInt64
    @usableFromInline let moment: Instant
    @usableFromInline var skip: UInt64
  }

  /// The exclusive upper bound of `Point.skip`.
  static var burst: UInt64 { 32 }

  private let count: Int
  private let duration: Nanoseconds
  private let purpose: Purpose
  /// The remaining points in descending order of time, so that the next one is last.
  @usableFromInline private(set) var left: ContiguousArray<Point> = []

  /// - Precondition: `duration > 0` if `count > 0`.
  init(_ count: Int, over duration: Nanoseconds, _ purpose: Purpose, _ choices: Choices) {
    self.count = count
    self.duration = duration
    self.purpose = purpose
    left = drawn(from: choices)
  }

  private func drawn(from choices: Choices) -> ContiguousArray<Point> {
    let points = (0..<UInt64(count)).map { number in
      let moment = choices.choose(purpose, Entities(number), 0, below: UInt64(duration.count))
      return Point(
        number: number, moment: Instant(nanoseconds: Int64(moment)),
        skip: choices.choose(purpose, Entities(number), 1, below: Self.burst))
    }
    return ContiguousArray(points.sorted { ($0.moment, $0.number) > ($1.moment, $1.number) })
  }

  /// Replaces the remaining points with new random ones.
  mutating func draw(from choices: Choices, after now: Instant) {
    left = drawn(from: choices)
    left.removeAll { $0.moment <= now }
  }

  /// Removes and returns the point that applies to an event at `time`, if there is one. This counts the skipped events,
  /// so it must be called once for each event that would be next.
  @usableFromInline mutating func take(at time: Instant) -> Point? {
    guard let next = left.last, next.moment <= time else { return nil }
    guard next.skip == 0 else {
      left[left.count - 1].skip -= 1
      return nil
    }
    return left.removeLast()
  }
}
