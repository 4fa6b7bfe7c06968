import FaultlinePrimitives

/// Probabilistic concurrency testing (Burckhardt, Kothari, Musuvathi and Nagarakatti, ASPLOS 2010) on virtual time.
/// Every lane has a random priority, and the next event is one with the highest priority among the eligible events.
///
/// Events within `window` of the oldest pending event are eligible. A high-priority event runs at its scheduled
/// time. Events that were due before it run late, as if the latency were higher or the process slower, which can
/// also happen in a real system. As a result, no event runs early or is delayed by more than the window, time never
/// runs backwards, and lanes keep their order.
///
/// There are `depth` − 1 priority change points at random times in the run. At each point, the lane that would run
/// next is demoted below all lanes that were never demoted. Demoted lanes are ordered by change point number, as in
/// the paper. Priorities are assigned to links instead of threads, following the event chains of Ozkan, Majumdar,
/// Niksic, Befrouei and Weissenbacher (OOPSLA 2018).
@usableFromInline package struct PriorityScheduling: Sendable {
  @usableFromInline let choices: Choices
  @usableFromInline let window: Nanoseconds
  @usableFromInline var points: ChangePoints
  /// The lanes that were demoted at a priority change point, with their new priorities.
  @usableFromInline var lowered: ContiguousArray<(lane: Lane, priority: UInt64)> = []
  /// The time of the last dequeued event.
  @usableFromInline var clock = Instant.zero

  /// Creates the scheduler. `depth`, `window` and `duration` must be positive.
  package init(depth: Int, window: Nanoseconds, over duration: Nanoseconds, _ choices: Choices) {
    self.choices = choices
    self.window = window
    points = ChangePoints(depth - 1, over: duration, choices)
  }

  @inlinable
  @inline(never)
  mutating func next<Payload: Schedulable>(
    from queue: inout EventQueue<Payload>, notAfter limit: Instant
  ) -> EventQueue<Payload>.Event? {
    guard let first = queue.nextTime, first <= limit else { return nil }
    while true {
      let (next, lane, isFirst) = highest(in: queue, first)
      let time = max(next.time, clock)
      guard time <= limit else { return nil }
      if let lane, let point = points.take(at: time) {
        lowered.removeAll { $0.lane == lane }
        lowered.append((lane, point.number + 1))
        continue
      }
      clock = time
      let event = isFirst ? queue.popFirst(notAfter: next.time) : queue.take(next.handle)
      return event.map { (time, $0.sequence, $0.payload) }
    }
  }

  /// Returns the highest-priority event within the scheduling window, and whether it is also the earliest event in
  /// the queue.
  @inlinable
  func highest<Payload: Schedulable>(
    in queue: EventQueue<Payload>, _ first: Instant
  ) -> (event: EventPosition, lane: Lane?, isFirst: Bool) {
    // An event without a lane must happen at its own time, so later events are not eligible.
    var end = first + window
    queue.forEachPending(notAfter: end) { event, payload in
      if event.time < end, payload.lane == nil { end = event.time }
    }
    var best: (event: EventPosition, lane: Lane?, priority: UInt64)?
    var earliest: EventPosition?
    queue.forEachPending(notAfter: end) { event, payload in
      if earliest.map({ event < $0 }) ?? true { earliest = event }
      let lane = payload.lane
      let priority = lane.map(priority) ?? 0
      if let best {
        guard priority > best.priority || priority == best.priority && event < best.event else { return }
      }
      best = (event, lane, priority)
    }
    guard let best else { preconditionFailure("the queue's first event must be within the window") }
    return (best.event, best.lane, best.event == earliest)
  }

  /// Returns a lane's priority. Demoted lanes rank below all other lanes. An event without a lane has priority 0,
  /// so it runs after all other events that are due at the same time or earlier.
  @inlinable
  func priority(of lane: Lane) -> UInt64 {
    for each in lowered where each.lane == lane { return each.priority }
    return choices.word(.schedulePriority, Entities(UInt64(lane.from), UInt64(lane.to)), 0) | 1 << 63
  }
}

/// The random points at which a priority changes. Each point consists of a time and a number of events to skip after
/// that time. Skipping lets a point fall in the middle of a burst of events, not just at its start.
@usableFromInline struct ChangePoints: Hashable, Sendable {
  @usableFromInline struct Point: Hashable, Sendable {
    /// The point's zero-based index in the order of generation.
    @usableFromInline let number: UInt64
    @usableFromInline let moment: Instant
    @usableFromInline var skip: UInt64
  }

  /// The exclusive upper bound of `Point.skip`.
  private static let burst: UInt64 = 32

  /// The remaining points in descending order of time, so that the next one is last.
  private var remaining: [Point]

  /// Draws `count` random points within `duration`, which must be positive unless `count` is 0.
  init(_ count: Int, over duration: Nanoseconds, _ choices: Choices) {
    let points = (0..<UInt64(count)).map { number in
      let moment = choices.choose(.changePoint, Entities(number), 0, below: UInt64(duration.count))
      let skip = choices.choose(.changePoint, Entities(number), 1, below: Self.burst)
      return Point(number: number, moment: Instant(nanoseconds: Int64(moment)), skip: skip)
    }
    remaining = points.sorted { ($0.moment, $0.number) > ($1.moment, $1.number) }
  }

  /// Removes and returns the change point that applies to an event at `time`, if any. Call this method exactly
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

extension Purpose {
  @usableFromInline package static var schedulePriority: Purpose {
    @inlinable get { Purpose(2, "schedule-priority") }
  }
  static let changePoint = Purpose(3, "change-point")
}
