import Primitives

/// Learned thresholds in ppm of their defaults, from 900,000 to 1,000,000. They can make a node more sensitive than the
/// defaults, but never less.
public struct Thresholds: Hashable, Sendable {
  public static let range: ClosedRange<Int64> = 900_000...1_000_000

  private var cpu: Int32 = 1_000_000
  private var memory: Int32 = 1_000_000
  private var queue: Int32 = 1_000_000
  private var latency: Int32 = 1_000_000
  private var loss: Int32 = 1_000_000

  public init() {}

  /// In ppm of the default. Values out of range are clamped. Setting a metric that has no threshold has no effect.
  public subscript(metric: Metric) -> Int64 {
    get {
      switch metric {
      case .cpu: Int64(cpu)
      case .memory: Int64(memory)
      case .queue: Int64(queue)
      case .latency: Int64(latency)
      case .loss: Int64(loss)
      case .ownCPU, .liveness, .service, .validity, .attestation, .trust: Self.range.upperBound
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
      case .ownCPU, .liveness, .service, .validity, .attestation, .trust: break
      }
    }
  }
}

/// What the group has learned from earlier incidents. The host stores it, and adds what the loop reports as `checked`
/// and as `threshold`.
public struct Experience: Hashable, Sendable {
  /// The results of one remedy against one cause.
  public struct Record: Hashable, Sendable {
    public var tries: Int64
    public var successes: Int64
    /// The total time from the first attempt to the verdict, over all successes; in ms.
    public var milliseconds: Int64

    public init(tries: Int64 = 0, successes: Int64 = 0, milliseconds: Int64 = 0) {
      self.tries = tries
      self.successes = successes
      self.milliseconds = milliseconds
    }

    /// Whether this record has the higher score, which is the success rate ÷ max(mean time, 0.1 s). Multiplies
    /// crosswise instead of dividing, in ppm and ms.
    public func isBetter(than other: Record) -> Bool { rate * other.meanTime > other.rate * meanTime }

    private var rate: Int64 {
      guard tries > 0, successes > 0 else { return 0 }
      let (successes, tries) = (Swift.min(successes, 1 << 40), Swift.min(self.tries, 1 << 40))
      return Swift.min(successes * 1_000_000 / tries, 1_000_000)
    }

    private var meanTime: Int64 {
      guard successes > 0 else { return 100 }
      return Swift.min(Swift.max(milliseconds / successes, 100), 1 << 40)
    }
  }

  private struct Pair: Hashable, Sendable {
    let cause: Cause
    let remedy: Remedy
  }

  public var thresholds = Thresholds()
  private var records: [Pair: Record] = [:]

  public init() {}

  public subscript(cause: Cause, remedy: Remedy) -> Record {
    get { records[Pair(cause: cause, remedy: remedy)] ?? Record() }
    set { records[Pair(cause: cause, remedy: remedy)] = newValue }
  }
}

/// What the host knows at the time of a cycle.
public struct LoopContext: Hashable, Sendable {
  public var experience: Experience
  /// Whether this node is responsible for acting on dead peers.
  public var isDecider: Bool
  /// Whether this node is failed over or quarantined.
  public var isOutOfService: Bool
  /// The peers that are out of service, in any order. Only used by the decider.
  public var outOfService: [NodeID]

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
