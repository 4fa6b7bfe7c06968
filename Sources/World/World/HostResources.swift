import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives

/// The memory of a host's process.
@usableFromInline package struct ResourceProfile: Hashable, Sendable {
  /// The limit in bytes, at which the process is killed; nil for no limit.
  @usableFromInline package var limit: UInt64?
  /// The number of bytes that an idle process uses.
  @usableFromInline package var idle: UInt64

  /// - Precondition: `idle` is below the limit.
  @usableFromInline package init(limit: UInt64? = nil, idle: UInt64 = 0) {
    precondition(limit.map { $0 > idle } ?? true, "a process can live")
    self.limit = limit
    self.idle = idle
  }
}

/// How a host's process uses the processor and the memory.
@usableFromInline struct HostResources: Sendable {
  /// A whole processor. Shares are given in millionths of it.
  @inlinable static var whole: UInt64 { 1_000_000 }
  /// The maximum share that other load can take. At least a hundredth is left for the process.
  static let mostLoad: UInt64 = 990_000

  /// In order of submission. Only the first job runs.
  @usableFromInline var jobs: ContiguousArray<(id: WorkID, remaining: Nanoseconds, memory: UInt64)> = []
  /// The event that completes the first job.
  @usableFromInline var completion: EventHandle?
  /// The moment up to which processor time is accounted for.
  @usableFromInline var since = Instant.zero
  /// The share of the processor that other load takes, in millionths.
  @usableFromInline var load: UInt64 = 0
  /// The processor time since `readAt` that the process's work took, and that other load took.
  @usableFromInline var worked = Nanoseconds.zero
  @usableFromInline var loaded = Nanoseconds.zero
  @usableFromInline var readAt = Instant.zero
  /// The bytes that jobs use, that the process keeps, and that are leaked.
  @usableFromInline var held: UInt64 = 0
  @usableFromInline var retained: UInt64 = 0
  @usableFromInline var leaked: UInt64 = 0
  @usableFromInline var leakRate: UInt64 = 0
  @usableFromInline var leakSince = Instant.zero
  /// The event at which the memory limit is reached.
  @usableFromInline var full: EventHandle?
}

extension Nanoseconds {
  /// `self × numerator ÷ denominator`, rounded down.
  func scaled(by numerator: UInt64, over denominator: UInt64) -> Nanoseconds {
    let product = count.magnitude.multipliedFullWidth(by: numerator)
    return Nanoseconds(Int64(denominator.dividingFullWidth(product).quotient))
  }

  /// This share of the time, in millionths, rounded down.
  @usableFromInline func share(_ millionths: UInt64) -> Nanoseconds { scaled(by: millionths, over: 1_000_000) }

  /// How long work of this duration takes with this share of a processor, in millionths and at least 1.
  @usableFromInline func stretched(over millionths: UInt64) -> Nanoseconds {
    Self.ratio(count.magnitude, times: 1_000_000, over: millionths)
  }

  /// How long it takes to accumulate an amount at a rate above zero.
  @usableFromInline static func until(_ amount: UInt64, perSecond rate: UInt64) -> Nanoseconds {
    ratio(amount, times: 1_000_000_000, over: rate)
  }

  /// `value × factor ÷ divisor`, rounded up; at most a hundred years.
  private static func ratio(_ value: UInt64, times factor: UInt64, over divisor: UInt64) -> Nanoseconds {
    let most: UInt64 = 3_200_000_000_000_000_000
    let product = value.multipliedFullWidth(by: factor)
    guard product.high < divisor else { return Nanoseconds(Int64(most)) }
    let (quotient, remainder) = divisor.dividingFullWidth(product)
    return Nanoseconds(Int64(min(most, quotient &+ (remainder > 0 ? 1 : 0))))
  }

  /// The ratio of this time to another, in millionths; 0 if the other is zero.
  @usableFromInline func millionths(of whole: Nanoseconds) -> UInt64 {
    guard whole > .zero else { return 0 }
    let product = count.magnitude.multipliedFullWidth(by: 1_000_000)
    return product.high < whole.count.magnitude
      ? whole.count.magnitude.dividingFullWidth(product).quotient : 1_000_000
  }

  /// The amount that accumulates in this time at a rate per second, rounded down.
  @inlinable
  func amount(perSecond rate: UInt64) -> UInt64 {
    let product = count.magnitude.multipliedFullWidth(by: rate)
    return product.high < 1_000_000_000 ? UInt64(1_000_000_000).dividingFullWidth(product).quotient : .max
  }
}
