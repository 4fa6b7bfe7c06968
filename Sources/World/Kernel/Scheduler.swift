import FaultlinePrimitives

/// Decides which pending event is next.
///
/// A scheduler is a value that is kept next to the queue and forked with it. It has access to the whole queue, because
/// a strategy may need more than a choice among simultaneous events. It must keep two rules: an event without a lane
/// happens at its time, and the events of a lane stay in order (see `Schedulable`).
@usableFromInline package enum Scheduler: Sendable {
  /// In order of (time, sequence).
  case earliest
  /// In the order of time. Events of the same instant are in a random order.
  case seededTies(SeededTies)
  case priorities(PriorityScheduling)
  case delays(DelayScheduling)

  /// In the order of time. Events of the same instant are in a random order, which `choices` determines.
  @inlinable
  package static func seededTies(_ choices: Choices) -> Scheduler { .seededTies(SeededTies(choices)) }

  /// Takes the next event from the queue; nil if there is none up to and including `limit`. The returned times never
  /// decrease, and are never before the event's own time.
  @inlinable
  package mutating func next<Payload: Schedulable>(
    from queue: inout EventQueue<Payload>, notAfter limit: Instant = .never
  ) -> EventQueue<Payload>.Event? {
    switch self {
    case .earliest:
      return queue.popFirst(notAfter: limit)
    case .seededTies, .priorities, .delays:
      return chosen(from: &queue, notAfter: limit)
    }
  }

  @inlinable
  @inline(never)
  mutating func chosen<Payload: Schedulable>(
    from queue: inout EventQueue<Payload>, notAfter limit: Instant
  ) -> EventQueue<Payload>.Event? {
    // Moved out of `self` during the call, so that its arrays are not copied.
    let strategy = self
    self = .earliest
    switch consume strategy {
    case .earliest: return queue.popFirst(notAfter: limit)
    case .seededTies(var ties):
      defer { self = .seededTies(ties) }
      return ties.next(from: &queue, notAfter: limit)
    case .priorities(var priorities):
      defer { self = .priorities(priorities) }
      return priorities.next(from: &queue, notAfter: limit)
    case .delays(var delays):
      defer { self = .delays(delays) }
      return delays.next(from: &queue, notAfter: limit)
    }
  }

  /// Calls `body` for the pending events that the scheduler has set aside. `EventQueue.forEachPending(notAfter:)` does
  /// not show them. All of them are due.
  package func forEachWaiting<Payload>(in queue: EventQueue<Payload>, _ body: (EventPosition, Lane?) -> Void) {
    guard case .delays(let delays) = self else { return }
    for lane in delays.waiting {
      for event in lane.events[lane.passed...] where queue.isPending(event) { body(event, lane.lane) }
    }
  }

  /// Bases all further random decisions on `choices`.
  package mutating func draw(from choices: Choices) {
    switch self {
    case .earliest: break
    case .seededTies(var ties):
      ties.choices = choices
      self = .seededTies(ties)
    case .priorities(var priorities):
      priorities.choices = choices
      priorities.points.draw(from: choices, after: priorities.clock)
      self = .priorities(priorities)
    case .delays(var delays):
      delays.choices = choices
      delays.points.draw(from: choices, after: delays.clock)
      self = .delays(delays)
    }
  }
}

/// Selects one of several simultaneous events at random. The number of the selection is the key of the choice.
@usableFromInline package struct SeededTies: Hashable, Sendable {
  @usableFromInline var choices: Choices
  @usableFromInline var occurrence: UInt64 = 0

  @inlinable
  package init(_ choices: Choices) { self.choices = choices }

  @inlinable
  mutating func next<Payload: Schedulable>(
    from queue: inout EventQueue<Payload>, notAfter limit: Instant
  ) -> EventQueue<Payload>.Event? {
    guard let first = queue.first(notAfter: limit) else { return nil }
    var ties: [(handle: EventHandle, lane: Lane?)] = []
    queue.forEachPending(notAfter: first.time) { event, payload in ties.append((event.handle, payload.lane)) }
    let chosen = ties[choose(among: ties.count)]
    // If an earlier event of the same lane is pending, it is taken instead.
    let next = chosen.lane.flatMap { lane in ties.first { $0.lane == lane } } ?? chosen
    return queue.take(next.handle)
  }

  /// The index of the event to take. A single event needs no choice, and does not count as one.
  @inlinable
  mutating func choose(among count: Int) -> Int {
    guard count > 1 else { return 0 }
    defer { occurrence += 1 }
    return Int(choices.choose(.tie, Entities(0), occurrence, below: UInt64(count)))
  }
}

extension Purpose {
  /// Which of several simultaneous events is next.
  @usableFromInline package static var tie: Purpose { @inlinable get { Purpose(1, "tie") } }
}
