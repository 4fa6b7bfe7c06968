import FaultlinePrimitives

/// Delay-bounded scheduling (Emmi, Qadeer and Rakamarić, POPL 2011) on virtual time. Events run in time order,
/// except that up to `bound` times per run the next event's lane is delayed. A few delays are enough to expose most
/// bugs, and the run is otherwise normal.
@usableFromInline package struct DelayScheduling: Sendable {
  @usableFromInline var choices: Choices
  @usableFromInline let delay: Nanoseconds
  /// Whether ties between simultaneous events on different lanes are broken randomly.
  @usableFromInline let shufflesTies: Bool
  @usableFromInline var points: SchedulePoints
  @usableFromInline var waiting: ContiguousArray<WaitingLane> = []
  /// The time of the last dequeued event.
  @usableFromInline var clock = Instant.zero

  /// Creates the scheduler. `bound` must not be negative; `delay` and `duration` must be positive.
  package init(
    bound: Int, by delay: Nanoseconds, shufflesTies: Bool, over duration: Nanoseconds, _ choices: Choices
  ) {
    self.choices = choices
    self.delay = delay
    self.shufflesTies = shufflesTies
    points = SchedulePoints(bound, over: duration, .delayPoint, choices)
  }

  @inlinable
  @inline(never)
  mutating func next<Payload: Schedulable>(
    from queue: inout EventQueue<Payload>, notAfter limit: Instant
  ) -> EventQueue<Payload>.Event? {
    while let pick = pick(from: &queue, notAfter: limit) {
      let time = max(pick.time, clock)
      guard time <= limit else { return nil }
      if let lane = pick.lane, points.take(at: time) != nil {
        waiting[index(of: lane)].until = time + delay
        continue
      }
      clock = time
      return queue.take(pick.event.handle).map { (time, $0.sequence, $0.payload) }
    }
    return nil
  }

  /// Selects the next event, or returns nil if none is due by `limit`. A delayed event's time may be after `limit`.
  @inlinable
  mutating func pick<Payload: Schedulable>(
    from queue: inout EventQueue<Payload>, notAfter limit: Instant
  ) -> Pick? {
    var best = firstWaiting(in: queue)
    // No event runs before `first` is due, so the queue may advance to that time.
    while let first = queue.first(notAfter: min(limit, best?.time ?? limit)) {
      let lane = queue.withPayload(of: first.handle) { $0.lane }
      let index = waiting.firstIndex { $0.lane == lane }
      let until = index.map { waiting[$0].until } ?? .zero
      let pick = candidate(first, of: lane, notBefore: until)
      let isNext = isBefore(pick, best)
      guard until > first.time || shufflesTies else { return isNext ? pick : best }
      queue.setAside(first.handle)
      waiting[index ?? self.index(of: lane)].events.append(first)
      if isNext { best = pick }
    }
    return best
  }

  /// Returns the earliest waiting event, and removes lanes that are empty and no longer delayed.
  @inlinable
  mutating func firstWaiting<Payload>(in queue: EventQueue<Payload>) -> Pick? {
    guard !waiting.isEmpty else { return nil }
    var best: Pick?
    var kept = 0
    for index in waiting.indices {
      if waiting[index].until <= clock { waiting[index].until = .zero }
      let first = waiting[index].first(in: queue)
      guard first != nil || waiting[index].until > clock else { continue }
      if let first {
        let pick = candidate(first, of: waiting[index].lane, notBefore: waiting[index].until)
        if isBefore(pick, best) { best = pick }
      }
      if kept != index { waiting.swapAt(kept, index) }
      kept += 1
    }
    waiting.removeLast(waiting.count - kept)
    return best
  }

  @inlinable
  func candidate(_ event: EventPosition, of lane: Lane?, notBefore until: Instant) -> Pick {
    let time = max(event.time, until)
    return (time, shufflesTies ? lane.map { tie(of: $0, at: time) } ?? 0 : 0, event, lane)
  }

  @inlinable
  func isBefore(_ pick: Pick, _ other: Pick?) -> Bool {
    guard let other else { return true }
    return (pick.time, pick.tie, pick.event) < (other.time, other.tie, other.event)
  }

  /// Returns the index of `lane` in `waiting`, adding the lane if necessary.
  @inlinable
  mutating func index(of lane: Lane?) -> Int {
    if let index = waiting.firstIndex(where: { $0.lane == lane }) { return index }
    waiting.append(WaitingLane(lane: lane))
    return waiting.count - 1
  }

  @inlinable
  func tie(of lane: Lane, at time: Instant) -> UInt64 {
    choices.word(.tie, Entities(UInt64(lane.from), UInt64(lane.to)), UInt64(bitPattern: time.nanoseconds))
  }
}

extension DelayScheduling {
  /// A candidate for the next event. `time` is when it may run, including any delay.
  @usableFromInline typealias Pick = (time: Instant, tie: UInt64, event: EventPosition, lane: Lane?)

  /// The events of one lane that the scheduler is holding back. They run before all other events of that lane.
  @usableFromInline struct WaitingLane: Sendable {
    /// The lane that the event belongs to, or nil if it has none. Events without a lane are never delayed.
    @usableFromInline let lane: Lane?
    /// The time until which the whole lane is blocked, so that later events do not overtake a delayed one.
    @usableFromInline var until = Instant.zero
    /// The waiting events, ordered by due time.
    @usableFromInline var events: ContiguousArray<EventPosition> = []
    /// The number of leading entries in `events` that are no longer waiting.
    @usableFromInline var head = 0

    @inlinable
    init(lane: Lane?) { self.lane = lane }

    /// Returns the first waiting event, skipping events that were dequeued, canceled or rescheduled.
    @inlinable
    mutating func first<Payload>(in queue: EventQueue<Payload>) -> EventPosition? {
      while head < events.count {
        if queue.isPending(events[head]) { return events[head] }
        head += 1
      }
      events.removeAll(keepingCapacity: true)
      head = 0
      return nil
    }
  }
}

extension Purpose {
  static let delayPoint = Purpose(4, "delay-point")
}
