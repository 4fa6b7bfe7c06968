import FaultlinePrimitives

/// How far a host's clocks may deviate from virtual time. Each run draws two uniform values: a drift from `slowest` to
/// `fastest` for both clocks, in parts per million of virtual time, and an offset of the wall clock.
@usableFromInline package struct ClockProfile: Hashable, Sendable {
  @usableFromInline package var slowest: Int64
  @usableFromInline package var fastest: Int64
  /// The maximum offset of the wall clock, in either direction.
  @usableFromInline package var offset: Nanoseconds

  /// The range of possible drifts in parts per million: from half the speed of virtual time to one and a half times.
  package static let limits: ClosedRange<Int64> = -500_000...500_000

  @usableFromInline package static let exact = ClockProfile(slowest: 0, fastest: 0)

  /// - Precondition: `slowest <= fastest`, both within `limits`, and `offset` is not negative.
  @usableFromInline package init(slowest: Int64, fastest: Int64, offset: Nanoseconds = .zero) {
    precondition(slowest <= fastest && Self.limits.contains(slowest) && Self.limits.contains(fastest))
    precondition(offset >= .zero)
    self.slowest = slowest
    self.fastest = fastest
    self.offset = offset
  }
}

/// What a fault does to a host's clocks.
@usableFromInline package enum ClockChange: Hashable, Sendable {
  case step(Nanoseconds)
  /// The wall clock runs fast by this many parts per million of the monotonic clock; negative if it runs slow.
  case slew(Int64)
  /// Both clocks run fast by this many parts per million of virtual time, instead of with their own drift.
  case drift(Int64)
  case freeze
}

/// The clocks of one host. The monotonic clock starts at zero with the run, and the wall clock at an offset from the beginning of
/// the year 2000. Drift and freezing affect both clocks, steps and slews only the wall clock. Readings are whole
/// nanoseconds, rounded down.
@usableFromInline struct HostClock: Hashable, Sendable {
  /// The parts per million by which the clocks run fast; negative if they run slow.
  @usableFromInline private(set) var drift: Int64
  /// The drift while no fault changes it.
  let ownDrift: Int64
  @usableFromInline private(set) var isFrozen = false
  /// When the rate last changed, and the reading of the monotonic clock at that moment.
  @usableFromInline private(set) var anchor = Instant.zero
  @usableFromInline private(set) var shown = Instant.zero
  /// Whether the monotonic clock shows virtual time.
  @usableFromInline private(set) var isExact: Bool
  /// How far the wall clock was ahead of the monotonic clock plus the epoch when the slew last changed.
  private var ahead: Nanoseconds
  private(set) var slew: Int64 = 0
  private var slewedSince = Instant.zero
  /// Whether the wall clock is exactly the monotonic clock plus the epoch.
  @usableFromInline private(set) var wallIsPlain: Bool

  init(drift: Int64, offset: Nanoseconds = .zero) {
    self.drift = drift
    ownDrift = drift
    isExact = drift == 0
    ahead = offset
    wallIsPlain = offset == .zero
  }

  /// 2000-01-01T00:00:00Z in nanoseconds since 1970.
  @usableFromInline static var epoch: Nanoseconds { @inlinable get { Nanoseconds(946_684_800_000_000_000) } }

  /// The monotonic clock's reading at a moment of virtual time, not before the last change of its rate.
  @inlinable
  func reading(at time: Instant) -> Instant { isExact ? time : inexactReading(at: time) }

  @usableFromInline func inexactReading(at time: Instant) -> Instant {
    isFrozen ? shown : shown + (time - anchor).scaled(by: rate, over: 1_000_000)
  }

  /// The number of microseconds that the clock advances in a second of virtual time.
  private var rate: UInt64 { UInt64(1_000_000 + drift) }

  /// The wall clock's reading at the moment when the monotonic clock shows `reading`.
  @inlinable
  func wall(_ reading: Instant) -> Instant { wallIsPlain ? reading + Self.epoch : setWall(reading) }

  @usableFromInline func setWall(_ reading: Instant) -> Instant {
    max(.zero, reading + Self.epoch + lead(at: reading))
  }

  private func lead(at reading: Instant) -> Nanoseconds {
    let gained = (reading - slewedSince).scaled(by: slew.magnitude, over: 1_000_000)
    return slew < 0 ? ahead - gained : ahead + gained
  }

  /// The first moment from `now` on at which `time` has passed on the monotonic clock, which must not be frozen.
  @inlinable
  func moment(after time: Nanoseconds, from now: Instant) -> Instant {
    isExact ? now + time : firstMoment(showing: reading(at: now) + time, from: now)
  }

  @usableFromInline func firstMoment(showing reading: Instant, from now: Instant) -> Instant {
    // This estimate may be off by a few nanoseconds, because readings are rounded.
    var moment = anchor + max(.zero, reading - shown).scaled(by: 1_000_000, over: rate)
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
    (shown, anchor) = (reading, now)
    self.drift = drift
    isFrozen = frozen
    isExact = drift == 0 && !frozen && shown == anchor
    wallIsPlain = ahead == .zero && slew == 0
  }

  mutating func step(_ distance: Nanoseconds) {
    ahead = ahead + distance
    wallIsPlain = ahead == .zero && slew == 0
  }
}
