import FaultlinePrimitives

extension Distribution {
  /// The longest time for which a fault lasts. A distribution without an upper bound is cut at its 99th percentile.
  package var limit: Nanoseconds {
    switch self {
    case .constant(let length), .uniform(_, let length), .truncatedNormal(_, _, _, let length): length
    case .logNormal(let minimum, _, let p99): minimum + p99
    case .exponential: value(at: .max / 100 * 99)
    }
  }
}

/// A fault of a scenario. Its id stays the same when other faults are added or removed.
@usableFromInline package struct PlannedFault: Hashable, Sendable {
  package enum Schedule: Hashable, Sendable {
    case once(at: Instant, until: Instant, FaultAction)
    /// Repeatedly, like a nemesis in Jepsen.
    case repeating(Nemesis)
  }

  /// Injects a fault after each interval from `every`, within `from..<to`, with a branch that is drawn by weight.
  package struct Nemesis: Hashable, Sendable {
    package var every: Distribution
    package var from: Instant
    package var to: Instant
    package var branches: [Branch]
    /// Whether each seed leaves out some of the branches at random, so that the others act without interference.
    package var swarms: Bool
    /// Whether an occurrence is skipped if an earlier one of this fault is still active or waits for a target.
    package var oneAtATime: Bool

    package init(
      every: Distribution, from: Instant, to: Instant, branches: [Branch], swarms: Bool = false,
      oneAtATime: Bool = false
    ) {
      self.every = every
      self.from = from
      self.to = to
      self.branches = branches
      self.swarms = swarms
      self.oneAtATime = oneAtATime
    }
  }

  package struct Branch: Hashable, Sendable {
    package var action: FaultAction
    package var length: Distribution
    /// The longest that it can last.
    package var duration: Nanoseconds { length.limit }
    /// How often the branch is drawn in relation to the others; at least 1.
    package var weight: UInt64

    package init(action: FaultAction, duration: Nanoseconds, weight: UInt64 = 1) {
      self.action = action
      length = .constant(duration)
      self.weight = weight
    }
  }

  /// Identifies one occurrence of a fault, on which its random choices depend. A fault with the same value repeats
  /// them.
  @usableFromInline package struct ChoiceKey: Hashable, Sendable {
    package var fault: UInt32
    package var number: UInt32

    package init(fault: UInt32, number: UInt32) {
      self.fault = fault
      self.number = number
    }
  }

  package var id: UInt32
  /// The random choices of another fault, if this fault reproduces a single occurrence of it.
  package var choiceKey: ChoiceKey?
  /// The name in reports, such as `partition leader→others at 10s`.
  package var name: String
  package var schedule: Schedule { didSet { length = nil } }
  /// How long a fault that happens once lasts, if that is random. Its schedule has the latest end.
  package var length: Distribution?
  /// If a fault that happens once has a place, it waits for it from its time on, and then lasts as long as it would have.
  package var place: FaultPlace?

  package init(id: UInt32, name: String, schedule: Schedule, place: FaultPlace? = nil) {
    self.place = place
    self.id = id
    self.name = name
    self.schedule = schedule
  }

  /// The same fault at a later time.
  package func delayed(by delay: Nanoseconds) -> PlannedFault {
    var fault = self
    switch schedule {
    case .once(let at, let until, let action): fault.schedule = .once(at: at + delay, until: until + delay, action)
    case .repeating(var nemesis):
      (nemesis.from, nemesis.to) = (nemesis.from + delay, nemesis.to + delay)
      fault.schedule = .repeating(nemesis)
    }
    fault.length = length
    return fault
  }

  /// What the fault does, one action for each branch.
  package var actions: [FaultAction] {
    switch schedule {
    case .once(_, _, let action): [action]
    case .repeating(let nemesis): nemesis.branches.map(\.action)
    }
  }
}
