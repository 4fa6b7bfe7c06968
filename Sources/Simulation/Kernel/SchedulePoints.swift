import FaultlinePrimitives

/// Random points at which a scheduler deviates from its normal order. Each point consists of a time and a number of
/// events to skip after that time. Skipping lets a point fall in the middle of a burst of events, not just at its
/// start.
@usableFromInline struct SchedulePoints: Hashable, Sendable {
  @usableFromInline struct Point: Hashable, Sendable {
    /// The point's zero-based index in the order of generation.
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
  @usableFromInline private(set) var remaining: ContiguousArray<Point> = []

  /// Draws `count` random points within `duration`, which must be positive unless `count` is 0.
  init(_ count: Int, over duration: Nanoseconds, _ purpose: Purpose, _ choices: Choices) {
    self.count = count
    self.duration = duration
    self.purpose = purpose
    remaining = drawn(from: choices)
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

  /// Removes and returns the scheduling point that applies to an event at `time`, if any. Call this method exactly
  /// once per event, because each call decrements the `skip` counter of the next due point.
  @usableFromInline mutating func take(at time: Instant) -> Point? {
    guard let next = remaining.last, next.moment <= time else { return nil }
    guard next.skip == 0 else {
      remaining[remaining.count - 1].skip -= 1
      return nil
    }
    return remaining.removeLast()
  }
}
