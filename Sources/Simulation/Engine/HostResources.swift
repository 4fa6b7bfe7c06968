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
