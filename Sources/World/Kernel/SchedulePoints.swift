import FaultlinePrimitives

/// Random points at which a scheduler deviates from its normal order. Each point is a time plus a number of events
/// to skip, so that it is as likely to hit the middle of a burst as the start.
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

  /// Replaces the remaining points with new random ones.
  mutating func draw(from choices: Choices, after now: Instant) {
    remaining = drawn(from: choices)
    remaining.removeAll { $0.moment <= now }
  }

  /// Removes and returns the point that applies to an event at `time`, if there is one. This counts the skipped events,
  /// so it must be called once for each event that would be next.
  @usableFromInline mutating func take(at time: Instant) -> Point? {
    guard let next = remaining.last, next.moment <= time else { return nil }
    guard next.skip == 0 else {
      remaining[remaining.count - 1].skip -= 1
      return nil
    }
    return remaining.removeLast()
  }
}
