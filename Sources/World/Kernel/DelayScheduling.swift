import FaultlinePrimitives

/// Delay-bounded scheduling (Emmi, Qadeer and Rakamarić, POPL 2011) on virtual time. The earliest event is next, except
/// at most `bound` times in a run: then the lane of that event is delayed. A few delays are enough to expose most bugs,
/// and apart from them the run is a normal one.
@usableFromInline package struct DelayScheduling: Sendable {
  @usableFromInline var choices: Choices
  @usableFromInline let delay: Nanoseconds
  /// Whether events of the same instant are in a random order of their lanes.
  @usableFromInline let shufflesTies: Bool
  @usableFromInline var points: SchedulePoints
  @usableFromInline var waiting: ContiguousArray<WaitingLane> = []
  /// The time of the last event that was taken.
  @usableFromInline var clock = Instant.zero

  /// - Precondition: `bound >= 0`, `delay` and `duration` above zero.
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
        waiting[place(of: lane)].until = time + delay
        continue
      }
      clock = time
      return queue.take(pick.event.handle).map { (time, $0.sequence, $0.payload) }
    }
    return nil
  }

  /// The event to take next; nil if none is due up to `limit`. A delayed event may still have to wait for longer.
  @inlinable
  mutating func pick<Payload: Schedulable>(
    from queue: inout EventQueue<Payload>, notAfter limit: Instant
  ) -> Pick? {
    var best = firstWaiting(in: queue)
    // Whichever event is next, it is not taken before `first` is due. So the queue may advance to that time.
    while let first = queue.first(notAfter: min(limit, best?.time ?? limit)) {
      let lane = queue.withPayload(of: first.handle) { $0.lane }
      let place = waiting.firstIndex { $0.lane == lane }
      let until = place.map { waiting[$0].until } ?? .zero
      let pick = candidate(first, of: lane, notBefore: until)
      let isNext = isBefore(pick, best)
      guard until > first.time || shufflesTies else { return isNext ? pick : best }
      queue.setAside(first.handle)
      waiting[place ?? self.place(of: lane)].events.append(first)
      if isNext { best = pick }
    }
    return best
  }

  /// The next one of the events that wait. Forgets the lanes that no longer matter.
  @inlinable
  mutating func firstWaiting<Payload>(in queue: EventQueue<Payload>) -> Pick? {
    guard !waiting.isEmpty else { return nil }
    var best: Pick?
    var kept = 0
    for place in waiting.indices {
      if waiting[place].until <= clock { waiting[place].until = .zero }
      let first = waiting[place].first(in: queue)
      guard first != nil || waiting[place].until > clock else { continue }
      if let first {
        let pick = candidate(first, of: waiting[place].lane, notBefore: waiting[place].until)
        if isBefore(pick, best) { best = pick }
      }
      if kept != place { waiting.swapAt(kept, place) }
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

  /// The position of a lane in `waiting`, to which it is added if necessary.
  @inlinable
  mutating func place(of lane: Lane?) -> Int {
    if let place = waiting.firstIndex(where: { $0.lane == lane }) { return place }
    waiting.append(WaitingLane(lane: lane))
    return waiting.count - 1
  }

  @inlinable
  func tie(of lane: Lane, at time: Instant) -> UInt64 {
    choices.word(.tie, Entities(UInt64(lane.from), UInt64(lane.to)), UInt64(bitPattern: time.nanoseconds))
  }
}

extension DelayScheduling {
  /// A candidate for the next event. It may be taken at `time`, which is later than its own time if it is delayed.
  @usableFromInline typealias Pick = (time: Instant, tie: UInt64, event: EventPosition, lane: Lane?)

  /// The events of a lane that wait outside the order of the queue. They are due before all others of the lane.
  @usableFromInline struct WaitingLane: Sendable {
    /// Nil for the events without a lane, which are never delayed.
    @usableFromInline let lane: Lane?
    /// None of the lane's events is taken before this time, so that later ones do not overtake a delayed one.
    @usableFromInline var until = Instant.zero
    /// In the order in which they are due.
    @usableFromInline var events: ContiguousArray<EventPosition> = []
    /// The number of events at the beginning that no longer wait.
    @usableFromInline var passed = 0

    @inlinable
    init(lane: Lane?) { self.lane = lane }

    /// The first event that still waits. Others have been taken or canceled, or were moved to another time.
    @inlinable
    mutating func first<Payload>(in queue: EventQueue<Payload>) -> EventPosition? {
      while passed < events.count {
        if queue.isPending(events[passed]) { return events[passed] }
        passed += 1
      }
      events.removeAll(keepingCapacity: true)
      passed = 0
      return nil
    }
  }
}

extension Purpose {
  static let delayPoint = Purpose(4, "delay-point")
}
