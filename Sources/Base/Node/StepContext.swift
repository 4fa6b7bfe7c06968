import FaultlinePrimitives

/// The number of random choices that a process has made for each of its purposes. The host keeps these counters when
/// the process crashes, so that a restarted process does not repeat earlier choices.
public struct DrawCounters: Sendable {
  @usableFromInline package var counts: InlineArray<8, UInt32> = .init(repeating: 0)

  @inlinable
  public init() {}
}

/// The services that the host provides to a process during a step: two clocks and randomness.
public struct StepContext: Sendable {
  /// The clock for timers, leases and timeouts. It never runs backwards.
  @inlinable public var monotonic: Instant { monotonicReading }
  @usableFromInline var monotonicReading: Instant
  /// The wall-clock time, in nanoseconds since 1970. Use it for certificates, hybrid clocks and display. Unlike the
  /// monotonic clock, it may jump.
  ///
  /// The host records each access so that it can tell whether a clock fault had any effect on the program.
  public var wall: Instant {
    @inlinable
    mutating get {
      readsWall = true
      return wallReading
    }
  }
  /// The wall-clock time, for use by the host. Accessing this property does not set `readsWall`, so it does not
  /// count as a clock read by the program.
  @usableFromInline package var wallReading: Instant
  /// Whether the program read the wall clock in this step.
  @usableFromInline package var readsWall = false
  /// Whether spans and metrics are recorded. Nothing but telemetry may depend on this.
  public let telemetry: Bool
  /// Whether metrics are recorded.
  @usableFromInline package var measures: Bool
  /// Whether the input carries a span or the process has open spans. If false, only root spans can be recorded, so
  /// the program can skip creating child spans.
  @usableFromInline package var isTraced: Bool
  @usableFromInline package var choices: Choices
  @usableFromInline var process: Entities
  @usableFromInline package var draws: DrawCounters
  /// A hash of the random values drawn in this step, which is folded into the process's digest.
  @usableFromInline package var drawn: UInt64 = 0

  @inlinable
  package init(
    monotonic: Instant, wall: Instant, telemetry: Bool, choices: Choices, process: Entities, draws: DrawCounters
  ) {
    monotonicReading = monotonic
    wallReading = wall
    self.telemetry = telemetry
    measures = telemetry
    isTraced = telemetry
    self.choices = choices
    self.process = process
    self.draws = draws
  }

  /// Resets the context for the next step. Reusing one context avoids creating and destroying one per step.
  @inlinable
  @inline(__always)
  package mutating func begin(monotonic: Instant, wall: Instant, process: Entities, draws: DrawCounters) {
    monotonicReading = monotonic
    wallReading = wall
    readsWall = false
    self.process = process
    self.draws = draws
    drawn = 0
  }

  /// Returns a random duration from `distribution`. `slot` identifies the counter that numbers the draws for
  /// `purpose`. Each purpose must use its own slot, which must be less than `StepLimits.draws`.
  @inlinable
  public mutating func choose(
    _ purpose: Purpose, slot: Int, from distribution: Distribution
  ) -> Nanoseconds {
    let value = choices.choose(purpose, process, nextOccurrence(slot), from: distribution)
    drawn = foldedProduct(drawn ^ UInt64(bitPattern: value.count), 0x9E37_79B9_7F4A_7C15)
    return value
  }

  /// Returns a uniformly distributed random number in `0..<bound`.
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
