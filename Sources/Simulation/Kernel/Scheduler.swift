import FaultlinePrimitives

/// Decides which pending event is next.
///
/// A scheduler is a value that is stored and forked together with the event queue. It has access to the whole
/// queue, because a strategy may do more than order simultaneous events. Every scheduler must follow two rules:
/// events in the same lane (an ordered sequence of events; see `Schedulable`) stay in order, and an event without a
/// lane runs at its scheduled time.
@usableFromInline package enum Scheduler: Sendable {
  /// Runs events in (time, sequence) order.
  case earliest
  /// Runs events in time order and breaks ties randomly.
  case seededTies(SeededTies)
  case priorities(PriorityScheduling)

  /// Creates a scheduler that runs events in time order and breaks ties using `choices`.
  @inlinable
  package static func seededTies(_ choices: Choices) -> Scheduler { .seededTies(SeededTies(choices)) }

  /// Dequeues the next event, or returns nil if none is due at or before `limit`. The returned time never decreases
  /// and never precedes the event's scheduled time.
  @inlinable
  package mutating func next<Payload: Schedulable>(
    from queue: inout EventQueue<Payload>, notAfter limit: Instant = .never
  ) -> EventQueue<Payload>.Event? {
    switch self {
    case .earliest:
      return queue.popFirst(notAfter: limit)
    case .seededTies, .priorities:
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
    }
  }
}

/// Breaks ties between simultaneous events randomly. Each random choice is determined by the seed and the number of
/// ties broken so far.
@usableFromInline package struct SeededTies: Hashable, Sendable {
  @usableFromInline let choices: Choices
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

  /// Chooses which of `count` tied events runs next, and returns its index. If there is only one event, no random
  /// choice is consumed.
  @inlinable
  mutating func choose(among count: Int) -> Int {
    guard count > 1 else { return 0 }
    defer { occurrence += 1 }
    return Int(choices.choose(.tie, Entities(0), occurrence, below: UInt64(count)))
  }
}

extension Purpose {
  /// Identifies the random choice that decides which of several simultaneous events runs next.
  @usableFromInline package static var tie: Purpose { @inlinable get { Purpose(1, "tie") } }
}
