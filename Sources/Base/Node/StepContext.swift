import FaultlinePrimitives

/// The number of random choices that a process has made for each of its purposes. The host keeps these counters when
/// the process crashes, so that a restarted process does not repeat earlier choices.
public struct DrawCounters: Sendable {
  @usableFromInline package var counts: InlineArray<8, UInt32> = .init(repeating: 0)

  @inlinable
  public init() {}
}

/// What the host provides to a process during a step: two clocks and random choices.
public struct StepContext: Sendable {
  /// The clock for timers, leases and timeouts. It never runs backwards.
  @inlinable public var monotonic: Instant { shownMonotonic }
  @usableFromInline var shownMonotonic: Instant
  /// The wall clock, in nanoseconds since 1970: for certificates, hybrid clocks and display. It may jump.
  ///
  /// The host records whether it was read, because a fault of a clock that is never read has no effect.
  public var wall: Instant {
    @inlinable
    mutating get {
      readsWall = true
      return shownWall
    }
  }
  /// The wall clock's reading, for the host itself.
  @usableFromInline package var shownWall: Instant
  /// Whether the program has read the wall clock in this step.
  @usableFromInline package var readsWall = false
  /// Whether spans and metrics are recorded. Nothing but telemetry may depend on this.
  public let telemetry: Bool
  /// Whether metrics are recorded.
  @usableFromInline package var measures: Bool
  /// Whether the input has a span or the process has open ones. If not, only a span that begins a trace can be recorded, so
  /// that a program can save the work for all others.
  @usableFromInline package var isTraced: Bool
  @usableFromInline package var choices: Choices
  @usableFromInline var process: Entities
  @usableFromInline package var draws: DrawCounters
  /// A hash of the values that were chosen in this step, for the process's digest.
  @usableFromInline package var drawn: UInt64 = 0

  @inlinable
  package init(
    monotonic: Instant, wall: Instant, telemetry: Bool, choices: Choices, process: Entities, draws: DrawCounters
  ) {
    shownMonotonic = monotonic
    shownWall = wall
    (self.telemetry, measures, isTraced) = (telemetry, telemetry, telemetry)
    self.choices = choices
    self.process = process
    self.draws = draws
  }

  /// Prepares this context for another step. A host that keeps one context saves the cost of making and destroying one for each step.
  @inlinable
  @inline(__always)
  package mutating func begin(monotonic: Instant, wall: Instant, process: Entities, draws: DrawCounters) {
    shownMonotonic = monotonic
    shownWall = wall
    readsWall = false
    self.process = process
    self.draws = draws
    drawn = 0
  }

  /// A random duration from `distribution`. `slot` selects the counter for this purpose, and is below
  /// `StepLimits.draws`. Each purpose of a program needs a slot of its own.
  @inlinable
  public mutating func choose(
    _ purpose: Purpose, slot: Int, from distribution: Distribution
  ) -> Nanoseconds {
    let value = choices.choose(purpose, process, nextOccurrence(slot), from: distribution)
    drawn = foldedProduct(drawn ^ UInt64(bitPattern: value.count), 0x9E37_79B9_7F4A_7C15)
    return value
  }

  /// A random number that is uniform over 0..<bound.
  @inlinable
  public mutating func choose(_ purpose: Purpose, slot: Int, below bound: UInt64) -> UInt64 {
    let value = choices.choose(purpose, process, nextOccurrence(slot), below: bound)
    drawn = foldedProduct(drawn ^ value, 0x9E37_79B9_7F4A_7C15)
    return value
  }

  @inlinable
  mutating func nextOccurrence(_ slot: Int) -> UInt64 {
    let occurrence = draws.counts[slot]
    draws.counts[slot] = occurrence &+ 1
    return UInt64(occurrence)
  }
}
