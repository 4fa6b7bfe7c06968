import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives

/// The memory settings of a host's process.
@usableFromInline package struct ResourceProfile: Hashable, Sendable {
  /// The memory usage in bytes at which the process is killed; nil for no limit.
  @usableFromInline package var limit: UInt64?
  /// The number of bytes that an idle process uses.
  @usableFromInline package var idle: UInt64

  /// Creates a memory profile. The idle memory usage, `idle`, must be less than the memory limit, `limit`.
  @usableFromInline package init(limit: UInt64? = nil, idle: UInt64 = 0) {
    precondition(limit.map { $0 > idle } ?? true, "idle memory must be below the limit")
    self.limit = limit
    self.idle = idle
  }
}

/// Tracks the CPU and memory usage of a host's process.
@usableFromInline struct HostResources: Sendable {
  /// The capacity of one CPU, in parts per million.
  @inlinable static var whole: UInt64 { 1_000_000 }
  /// The maximum background load, which leaves at least 1 % of the CPU for the process.
  static let maxLoad: UInt64 = 990_000

  /// The queued jobs in submission order. Only the first job runs.
  @usableFromInline var jobs: ContiguousArray<(id: WorkID, remaining: Nanoseconds, memory: UInt64)> = []
  /// The scheduled completion event of the running job; nil if no job is running.
  @usableFromInline var completion: EventHandle?
  /// The time up to which CPU usage is accounted for.
  @usableFromInline var since = Instant.zero
  /// The CPU fraction consumed by background load, in parts per million.
  @usableFromInline var load: UInt64 = 0
  /// The CPU time used by the process's work since `readAt`. `loaded` is the time used by background load.
  @usableFromInline var worked = Nanoseconds.zero
  @usableFromInline var loaded = Nanoseconds.zero
  @usableFromInline var readAt = Instant.zero
  /// The memory held by queued jobs, in bytes. Retained and leaked memory are counted separately.
  @usableFromInline var held: UInt64 = 0
  @usableFromInline var retained: UInt64 = 0
  @usableFromInline var leaked: UInt64 = 0
  @usableFromInline var leakRate: UInt64 = 0
  @usableFromInline var leakSince = Instant.zero
  /// The scheduled out-of-memory event; nil if the process is not on course to reach its memory limit.
  @usableFromInline var full: EventHandle?

  // MARK: CPU

  /// Accounts for the CPU time used up to `now`. The first job has made progress if `wasWorking`.
  @inlinable
  mutating func advanceWork(to now: Instant, wasWorking: Bool) {
    let elapsed = now - since
    since = now
    loaded = loaded + elapsed.share(load)
    guard wasWorking else { return }
    let done = elapsed.share(Self.whole - load)
    worked = worked + done
    jobs[0].remaining = max(.zero, jobs[0].remaining - done)
  }

  /// The time that the first job still needs under the current load.
  @inlinable
  var timeToCompletion: Nanoseconds { jobs[0].remaining.stretched(over: Self.whole - load) }

  // MARK: Memory

  /// Accounts for the memory leaked up to `now`. Returns the time that was accounted for, or nil if not one byte has
  /// leaked.
  @inlinable
  mutating func advanceLeak(to now: Instant, wasLeaking: Bool) -> Nanoseconds? {
    let elapsed = now - leakSince
    guard wasLeaking, elapsed > .zero else {
      leakSince = now
      return nil
    }
    let lost = elapsed.amount(perSecond: leakRate)
    guard lost > 0 else { return nil }
    leaked &+= lost
    // Fractions of a byte are left for the next call, so that the total does not depend on the number of calls.
    let settled = min(elapsed, Nanoseconds.until(lost, perSecond: leakRate))
    leakSince = leakSince + settled
    return settled
  }

  @inlinable
  func memory(_ profile: ResourceProfile) -> UInt64 { profile.idle &+ held &+ retained &+ leaked }

  /// Returns the time until the process reaches its memory limit, or nil if it is not on course to do so.
  @inlinable
  func timeToLimit(_ profile: ResourceProfile) -> Nanoseconds? {
    guard let limit = profile.limit else { return nil }
    let used = memory(profile)
    guard used < limit else { return Nanoseconds.zero }
    return leakRate > 0 ? Nanoseconds.until(limit - used, perSecond: leakRate) : nil
  }

  // MARK: Readings, start and termination

  /// Returns the usage since the last reading, and begins the next period.
  @inlinable
  mutating func takeReading(_ profile: ResourceProfile, at now: Instant) -> ResourceReading {
    let elapsed = now - readAt
    let reading = ResourceReading(
      busy: min(Self.whole, (worked + loaded).millionths(of: elapsed)), own: worked.millionths(of: elapsed),
      memory: memory(profile), limit: profile.limit)
    beginPeriod(at: now)
    return reading
  }

  @inlinable
  mutating func beginPeriod(at now: Instant) {
    worked = .zero
    loaded = .zero
    readAt = now
  }

  mutating func startProcess(at now: Instant) {
    beginPeriod(at: now)
    leaked = 0
    leakSince = now
  }

  mutating func endProcess() {
    jobs.removeAll()
    held = 0
    retained = 0
    leaked = 0
  }
}

extension Nanoseconds {
  /// Returns `self × numerator ÷ denominator`, rounded down.
  func scaled(by numerator: UInt64, over denominator: UInt64) -> Nanoseconds {
    let product = count.magnitude.multipliedFullWidth(by: numerator)
    return Nanoseconds(Int64(denominator.dividingFullWidth(product).quotient))
  }

  /// Returns the given fraction of the duration, rounded down.
  @usableFromInline func share(_ millionths: UInt64) -> Nanoseconds { scaled(by: millionths, over: 1_000_000) }

  /// Returns how long this amount of CPU work takes when only a fraction of a CPU is available. `millionths` is
  /// that fraction in parts per million, and must be at least 1.
  @usableFromInline func stretched(over millionths: UInt64) -> Nanoseconds {
    Self.ratio(count.magnitude, times: 1_000_000, over: millionths)
  }

  /// Returns the time needed to accumulate `amount` at a positive rate.
  @usableFromInline static func until(_ amount: UInt64, perSecond rate: UInt64) -> Nanoseconds {
    ratio(amount, times: 1_000_000_000, over: rate)
  }

  /// Returns `value × factor ÷ divisor`, rounded up and capped at about 100 years.
  private static func ratio(_ value: UInt64, times factor: UInt64, over divisor: UInt64) -> Nanoseconds {
    let maximum: UInt64 = 3_200_000_000_000_000_000
    let product = value.multipliedFullWidth(by: factor)
    guard product.high < divisor else { return Nanoseconds(Int64(maximum)) }
    let (quotient, remainder) = divisor.dividingFullWidth(product)
    return Nanoseconds(Int64(min(maximum, quotient &+ (remainder > 0 ? 1 : 0))))
  }

  /// Returns this duration as a fraction of `whole`, in parts per million; 0 if `whole` is zero.
  @usableFromInline func millionths(of whole: Nanoseconds) -> UInt64 {
    guard whole > .zero else { return 0 }
    let product = count.magnitude.multipliedFullWidth(by: 1_000_000)
    return product.high < whole.count.magnitude
      ? whole.count.magnitude.dividingFullWidth(product).quotient : 1_000_000
  }

  /// Returns the amount that accumulates over this duration at `rate`, rounded down.
  @inlinable
  func amount(perSecond rate: UInt64) -> UInt64 {
    let product = count.magnitude.multipliedFullWidth(by: rate)
    return product.high < 1_000_000_000 ? UInt64(1_000_000_000).dividingFullWidth(product).quotient : .max
  }
}
