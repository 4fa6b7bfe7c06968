import FaultlinePrimitives

/// The bounds on a host's clock error. Each run draws a drift rate and a wall-clock offset uniformly within these
/// bounds. The drift rate is in `slowest...fastest` parts per million, and applies to both the monotonic clock and
/// the wall clock.
@usableFromInline package struct ClockProfile: Hashable, Sendable {
  @usableFromInline package var slowest: Int64
  @usableFromInline package var fastest: Int64
  /// The maximum offset of the wall clock, in either direction.
  @usableFromInline package var offset: Nanoseconds

  /// The allowed drift range in parts per million, from 0.5 to 1.5 times the speed of virtual time.
  package static let limits: ClosedRange<Int64> = -500_000...500_000

  @usableFromInline package static let exact = ClockProfile(slowest: 0, fastest: 0)

  /// Creates a profile. `slowest...fastest` must be a valid range within `limits`, and `offset` must not be
  /// negative.
  @usableFromInline package init(slowest: Int64, fastest: Int64, offset: Nanoseconds = .zero) {
    precondition(slowest <= fastest && Self.limits.contains(slowest) && Self.limits.contains(fastest))
    precondition(offset >= .zero)
    self.slowest = slowest
    self.fastest = fastest
    self.offset = offset
  }
}

/// The change that a fault makes to a host's clocks.
@usableFromInline package enum ClockChange: Hashable, Sendable {
  case step(Nanoseconds)
  /// Slews the wall clock relative to the monotonic clock, in parts per million; negative values slow it down.
  case slew(Int64)
  /// Sets the drift of the monotonic and wall clocks, in parts per million of virtual time.
  case drift(Int64)
  case freeze
}

/// The monotonic and wall clocks of one host. The monotonic clock starts at zero, and the wall clock starts at an
/// offset from the beginning of the year 2000. Drift and freezing affect both clocks; steps and slews affect only
/// the wall clock. Readings are rounded down to whole nanoseconds.
@usableFromInline struct HostClock: Hashable, Sendable {
  /// The current drift in parts per million; negative if the clocks run slow.
  @usableFromInline private(set) var drift: Int64
  /// The baseline drift, which applies when no fault overrides it.
  let baselineDrift: Int64
  @usableFromInline private(set) var isFrozen = false
  /// The virtual time of the last rate change. `anchorReading` is the monotonic reading at that time.
  @usableFromInline private(set) var anchor = Instant.zero
  @usableFromInline private(set) var anchorReading = Instant.zero
  /// Whether the monotonic clock equals virtual time.
  @usableFromInline private(set) var isExact: Bool
  /// How far the wall clock was ahead of its nominal value at the last change of the slew rate. The nominal value
  /// is the monotonic time plus `epoch`.
  private var ahead: Nanoseconds
  private(set) var slew: Int64 = 0
  private var slewedSince = Instant.zero
  /// Whether the wall clock is exactly the monotonic clock plus the epoch.
  @usableFromInline private(set) var wallIsPlain: Bool

  init(drift: Int64, offset: Nanoseconds = .zero) {
    self.drift = drift
    baselineDrift = drift
    isExact = drift == 0
    ahead = offset
    wallIsPlain = offset == .zero
  }

  /// The wall clock's origin, 2000-01-01T00:00:00Z, as Unix time in nanoseconds.
  @usableFromInline static var epoch: Nanoseconds { @inlinable get { Nanoseconds(946_684_800_000_000_000) } }

  /// Returns the monotonic reading at a virtual time, which must not precede the last rate change.
  @inlinable
  func reading(at time: Instant) -> Instant { isExact ? time : inexactReading(at: time) }

  @usableFromInline func inexactReading(at time: Instant) -> Instant {
    isFrozen ? anchorReading : anchorReading + (time - anchor).scaled(by: rate, over: 1_000_000)
  }

  /// The number of microseconds that the clock advances in a second of virtual time.
  private var rate: UInt64 { UInt64(1_000_000 + drift) }

  /// Converts a monotonic reading to the corresponding wall-clock time.
  @inlinable
  func wall(_ reading: Instant) -> Instant { wallIsPlain ? reading + Self.epoch : adjustedWall(reading) }

  @usableFromInline func adjustedWall(_ reading: Instant) -> Instant {
    max(.zero, reading + Self.epoch + lead(at: reading))
  }

  private func lead(at reading: Instant) -> Nanoseconds {
    let gained = (reading - slewedSince).scaled(by: slew.magnitude, over: 1_000_000)
    return slew < 0 ? ahead - gained : ahead + gained
  }

  /// Returns the earliest virtual time at which the monotonic clock will read `time` more than it does at `now`.
  /// The clock must not be frozen.
  @inlinable
  func moment(after time: Nanoseconds, from now: Instant) -> Instant {
    isExact ? now + time : firstMoment(showing: reading(at: now) + time, from: now)
  }

  @usableFromInline func firstMoment(showing reading: Instant, from now: Instant) -> Instant {
    // This estimate may be off by a few nanoseconds, because readings are rounded.
    var moment = anchor + max(.zero, reading - anchorReading).scaled(by: 1_000_000, over: rate)
    while self.reading(at: moment) < reading { moment = moment + Nanoseconds(1) }
    while moment > now, self.reading(at: moment - Nanoseconds(1)) >= reading { moment = moment - Nanoseconds(1) }
    return max(moment, now)
  }

  // MARK: Changes

  mutating func run(drift: Int64, frozen: Bool, slew: Int64, at now: Instant) {
    let reading = reading(at: now)
    ahead = lead(at: reading)
    slewedSince = reading
    self.slew = slew
    anchorReading = reading
    anchor = now
    self.drift = drift
    isFrozen = frozen
    isExact = drift == 0 && !frozen && anchorReading == anchor
    wallIsPlain = ahead == .zero && slew == 0
  }

  /// The limit on the sum of all steps, in either direction: 100 years. Repeated steps would otherwise overflow.
  private static var maxOffset: Nanoseconds { .seconds(3_155_760_000) }

  mutating func step(_ distance: Nanoseconds) {
    ahead = min(max(ahead + distance, .zero - Self.maxOffset), Self.maxOffset)
    wallIsPlain = ahead == .zero && slew == 0
  }
}
