import FaultlinePrimitives

/// The learned detection thresholds, in ppm of their default values (900,000 to 1,000,000). Learning can only make
/// detection more sensitive.
public struct Thresholds: Hashable, Sendable {
  public static let range: ClosedRange<Int64> = 900_000...1_000_000

  private var cpu: Int32 = 1_000_000
  private var memory: Int32 = 1_000_000
  private var queue: Int32 = 1_000_000
  private var latency: Int32 = 1_000_000
  private var loss: Int32 = 1_000_000

  public init() {}

  /// The threshold for `metric`, in ppm of its default. Out-of-range values are clamped. Setting a metric that has
  /// no threshold has no effect.
  public subscript(metric: Metric) -> Int64 {
    get {
      switch metric {
      case .cpu: Int64(cpu)
      case .memory: Int64(memory)
      case .queue: Int64(queue)
      case .latency: Int64(latency)
      case .loss: Int64(loss)
      default: Self.range.upperBound
      }
    }
    set {
      let share = Int32(min(max(newValue, Self.range.lowerBound), Self.range.upperBound))
      switch metric {
      case .cpu: cpu = share
      case .memory: memory = share
      case .queue: queue = share
      case .latency: latency = share
      case .loss: loss = share
      default: break
      }
    }
  }
}

/// Remediation statistics and thresholds that the group learned from earlier incidents. The caller stores this
/// value and updates it from the loop's `checked` and `threshold` reports.
public struct Experience: Hashable, Sendable {
  /// The statistics of one remediation for one cause.
  public struct Record: Hashable, Sendable {
    public var tries: Int64
    public var successes: Int64
    /// The total time that all successful remediations took, in milliseconds. Each is measured from the first
    /// attempt until its effect was verified.
    public var milliseconds: Int64

    public init(tries: Int64 = 0, successes: Int64 = 0, milliseconds: Int64 = 0) {
      self.tries = tries
      self.successes = successes
      self.milliseconds = milliseconds
    }

    /// Estimates the probability that the next attempt succeeds, using Laplace's rule of succession. The result is
    /// at least `floor`, so that a series of failures never rules out a remediation permanently.
    ///
    /// - Parameter floor: the minimum probability, in ppm.
    public func chance(floor: Int64) -> Double {
      max((Double(min(successes, tries)) + 1) / (Double(tries) + 2), Double(floor) / 1e6)
    }

    /// Returns the success probability divided by the mean time to success (at least 0.1 s).
    ///
    /// - Parameter expected: a prior for the time to success. Counts as one extra sample, so that a remediation
    ///   that never succeeded still has a score.
    public func score(floor: Int64, expected: Nanoseconds) -> Double {
      chance(floor: floor) / max((Double(milliseconds) / 1e3 + expected.seconds) / (Double(successes) + 1), 0.1)
    }
  }

  private struct Pair: Hashable, Sendable {
    let cause: Cause
    let remediation: Remediation
  }

  public var thresholds = Thresholds()
  private var records: [Pair: Record] = [:]

  public init() {}

  public subscript(cause: Cause, remediation: Remediation) -> Record {
    get { records[Pair(cause: cause, remediation: remediation)] ?? Record() }
    set { records[Pair(cause: cause, remediation: remediation)] = newValue }
  }
}

/// The cluster state that the caller passes to each cycle of the loop.
public struct LoopContext: Hashable, Sendable {
  public var experience: Experience
  /// Whether this node is responsible for acting on dead peers.
  public var isDecider: Bool
  /// Whether this node is failed over or quarantined.
  public var isOutOfService: Bool
  /// The peers that are out of service, in any order. Used only if `isDecider` is true.
  public var outOfService: [NodeID]
  /// The optional remediations (`scaleUp` and `clearCache`) that are currently available.
  public var possible: RemediationSet = []
  /// Whether this node's capacity is needed: the node is out of service, and the nodes that are in service are
  /// overloaded.
  public var isNeeded = false

  public init(
    experience: Experience = Experience(), isDecider: Bool = false, isOutOfService: Bool = false,
    outOfService: [NodeID] = []
  ) {
    self.experience = experience
    self.isDecider = isDecider
    self.isOutOfService = isOutOfService
    self.outOfService = outOfService
  }
}
