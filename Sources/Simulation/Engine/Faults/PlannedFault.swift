import FaultlinePrimitives

extension Distribution {
  /// The maximum fault duration for this distribution. Unbounded distributions are capped at their 99th percentile.
  package var limit: Nanoseconds {
    switch self {
    case .constant(let length), .uniform(_, let length), .truncatedNormal(_, _, _, let length): length
    case .logNormal(let minimum, _, let p99): minimum + p99
    case .exponential: value(at: .max / 100 * 99)
    }
  }
}

/// A fault declared in a scenario. Its ID is stable when other faults are added or removed.
@usableFromInline package struct PlannedFault: Hashable, Sendable {
  package enum Schedule: Hashable, Sendable {
    case once(at: Instant, until: Instant, FaultAction)
    /// Injects faults repeatedly, like a Jepsen nemesis.
    case repeating(Nemesis)
  }

  /// A schedule that injects faults repeatedly during `from..<to`. At intervals sampled from `every`, it picks one
  /// of `branches` at random, according to their weights.
  package struct Nemesis: Hashable, Sendable {
    package var every: Distribution
    package var from: Instant
    package var to: Instant
    package var branches: [Branch]
    /// Whether each seed disables a random subset of `branches` (swarm testing). This exposes bugs that appear only
    /// when certain other faults are absent.
    package var swarms: Bool
    /// Whether an occurrence is skipped while an earlier one is still active or waiting for a target.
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
    /// The maximum duration of the fault that this branch injects.
    package var duration: Nanoseconds { length.limit }
    /// The relative probability that this branch is chosen; at least 1.
    package var weight: UInt64

    package init(action: FaultAction, duration: Nanoseconds, weight: UInt64 = 1) {
      self.action = action
      length = .constant(duration)
      self.weight = weight
    }
  }

  /// The key from which the random choices for one occurrence of a fault are derived. Occurrences with equal keys
  /// make the same choices.
  @usableFromInline package struct ChoiceKey: Hashable, Sendable {
    package var fault: UInt32
    package var number: UInt32

    package init(fault: UInt32, number: UInt32) {
      self.fault = fault
      self.number = number
    }
  }

  package var id: UInt32
  /// If this fault replays one occurrence of another fault, the key that identifies the random choices of that
  /// occurrence; otherwise nil.
  package var choiceKey: ChoiceKey?
  /// The name in reports, such as `partition leader→others at 10s`.
  package var name: String
  package var schedule: Schedule { didSet { length = nil } }
  /// The distribution from which a one-time fault's duration is drawn, or nil if the duration is fixed. With a
  /// random duration, the end time in `schedule` is only an upper bound.
  package var length: Distribution?
  /// The trigger of a one-time fault. It is armed at the scheduled time, and the fault's duration starts when it
  /// fires.
  package var trigger: FaultTrigger?
  /// The event that ends a one-time fault before its duration is over.
  package var endTrigger: FaultTrigger?
  /// Whether this fault is a step that follows the previous fault in the list. The step is then due when that fault has
  /// begun, plus the difference between their scheduled times. Its own scheduled time is only a lower bound.
  package var follows = false

  /// The scheduled time of a one-time fault, or the start of a repeating fault's period.
  package var start: Instant {
    switch schedule {
    case .once(let at, _, _): at
    case .repeating(let nemesis): nemesis.from
    }
  }

  /// Whether the start depends on other steps or on the cluster. Such a fault ends at `heal_at` at the latest.
  package var hasOpenStart: Bool { follows || trigger?.event.isInProcess == false }

  /// Whether this fault is the first step of an episode. An episode does not depend on the earlier ones.
  package var startsEpisode: Bool { !follows || trigger?.event == .cluster(.recovered) }

  /// Whether the simulation must track leaders and values for this fault.
  var observesCluster: Bool {
    let selectors = actions.flatMap(\.selectors) + [trigger?.selector].compactMap(\.self)
    return hasOpenStart || endTrigger != nil || selectors.contains(where: \.dependsOnState)
  }

  package init(id: UInt32, name: String, schedule: Schedule, trigger: FaultTrigger? = nil) {
    self.trigger = trigger
    self.id = id
    self.name = name
    self.schedule = schedule
  }

  /// Returns a copy of the fault scheduled `delay` later.
  package func delayed(by delay: Nanoseconds) -> PlannedFault {
    var fault = self
    switch schedule {
    case .once(let at, let until, let action): fault.schedule = .once(at: at + delay, until: until + delay, action)
    case .repeating(var nemesis):
      nemesis.from = nemesis.from + delay
      nemesis.to = nemesis.to + delay
      fault.schedule = .repeating(nemesis)
    }
    fault.length = length
    return fault
  }

  /// The actions that the fault can inject. A repeating fault has one action per branch.
  package var actions: [FaultAction] {
    switch schedule {
    case .once(_, _, let action): [action]
    case .repeating(let nemesis): nemesis.branches.map(\.action)
    }
  }
}

extension [PlannedFault] {
  /// The faults with valid sequences, after some were removed or moved. A step that has lost its predecessor starts at
  /// its earliest time.
  package var relinked: [PlannedFault] {
    var faults = self
    for index in faults.indices where faults[index].follows {
      guard index > 0, case .once(let previous, _, _) = faults[index - 1].schedule, previous <= faults[index].start
      else {
        faults[index].follows = false
        continue
      }
    }
    return faults
  }
}
