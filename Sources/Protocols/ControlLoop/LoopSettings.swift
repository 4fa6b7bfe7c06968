import FaultlinePrimitives

/// The absolute thresholds above which metrics count as abnormal. A nil value means that the metric has no absolute
/// threshold.
public struct LoopLimits: Hashable, Sendable {
  /// The limits for CPU, memory and queue utilization and for packet loss, in ppm.
  public var cpu: Int64? = 900_000
  public var memory: Int64? = 850_000
  public var queue: Int64? = 800_000
  public var loss: Int64? = 50_000
  /// The limit for the fraction of failed or slow calls to an upstream node, the name service or the disk, in ppm.
  public var dependency: Int64? = 200_000
  /// The latency limit in ns. If nil, the limit is derived from the latency baseline.
  public var latency: Int64?

  public subscript(metric: Metric) -> Int64? {
    switch metric {
    case .cpu: cpu
    case .memory: memory
    case .queue: queue
    case .loss: loss
    case .latency: latency
    case .upstream, .nameService, .disk: dependency
    default: nil
    }
  }
}

/// The control loop settings, shared by all nodes of a group. Fractions are in parts per million (ppm). Unless a
/// source is cited, a default value was carried over from an earlier self-healing system.
public struct LoopSettings: Hashable, Sendable {
  /// The sensors, remediations and playbook of the managed system.
  public var system: ManagedSystem {
    get { boxedSystem.value }
    set { boxedSystem.value = newValue }
  }
  // Boxed, because the settings are often copied.
  private var boxedSystem = Boxed(ManagedSystem.mesh)

  /// The interval between control loop cycles, with one setting for each health mode. While a threshold breach
  /// awaits confirmation, the interval is capped at `criticalInterval`.
  public package(set) var healthyInterval = Nanoseconds.seconds(60)
  public package(set) var degradedInterval = Nanoseconds.seconds(15)
  public package(set) var criticalInterval = Nanoseconds.seconds(3)
  public package(set) var recoveringInterval = Nanoseconds.seconds(5)
  /// The minimum age at which a sample can be considered stale.
  public let staleFloor = Nanoseconds.seconds(5)
  /// The number of cycle intervals after which a sample is considered stale.
  public let staleIntervals = 3

  /// The metric limits, before scaling by the learned thresholds.
  public package(set) var limits = LoopLimits()
  /// A symptom clears when its metric falls below this fraction of the limit, in parts per million.
  public let endShare: Int64 = 900_000
  /// The number of consecutive samples required to confirm or clear a symptom.
  public let confirmations = 2
  /// How far the adaptive latency limit must be above the mean latency, as a multiple of the mean deviation. The
  /// adaptive limit applies only if no absolute limit is set.
  public let latencyDeviations = 6
  /// The minimum ratio of the adaptive latency limit to the mean latency.
  public let latencyFactor = 4
  /// The minimum margin between the mean latency and the adaptive latency limit.
  public let latencyMargin = Nanoseconds.milliseconds(50)
  /// The number of samples required before the baseline of a series is used.
  public let baselineSamples = 5
  /// The minimum fraction of the CPU load, in ppm, that must come from the node's own work. If the fraction is
  /// lower, a runaway process is suspected.
  public let ownShare: Int64 = 600_000
  /// How long a node that is out of service must be healthy to count as recovered. Each relapse doubles this time, up
  /// to eight times the original.
  public package(set) var healthyPeriod = Nanoseconds.seconds(10)
  /// If a node leaves service again within this time after returning to service, this counts as a relapse.
  public let relapseWindow = Nanoseconds.seconds(300)

  /// The remediations that are allowed.
  public package(set) var remediations = RemediationSet.all
  /// The minimum time between the end of a remediation and its next use on the same subject.
  public package(set) var cooldown = Nanoseconds.seconds(30)
  public package(set) var policy = Policy.playbook
  /// The virtual time that the policy takes for each decision.
  public package(set) var decisionLatency = Nanoseconds.zero
  /// Whether the clients of a node lose their requests while it restarts.
  public package(set) var restartLosesClients = false
  /// How long a faulty node stays out of service before such a restart.
  let restartDelay = Nanoseconds.seconds(60)
  /// The number of nodes in the group.
  public package(set) var nodes = Int.max
  /// The fraction of decisions that the `experience` policy makes at random, in ppm.
  public let exploration: Int64 = 100_000
  /// The minimum success probability that a policy assumes for any remediation, in ppm.
  public let chanceFloor: Int64 = 100_000
  /// How long a node waits for an advisor's response before it retries, in addition to the advisor's processing
  /// time.
  public let adviceTimeout = Nanoseconds.seconds(2)
  /// The rate limit for disruptive remediations; nil for no limit.
  public package(set) var limit: RemediationLimit?
  /// If `stormNodes` nodes need a disruptive remediation within this time, they probably share a cause that it cannot
  /// fix. The loops then alert an operator, and wait for `stormPause`. Nil turns this off.
  public package(set) var stormWindow: Nanoseconds?
  let stormNodes = 3
  let stormPause = Nanoseconds.seconds(120)
  /// How long the loop waits for a completed action to take effect before it escalates.
  public package(set) var remediationTimeout = Nanoseconds.seconds(15)
  /// The delay before the loop retries an incident that ran out of remediations.
  public let retryExhausted = Nanoseconds.seconds(120)
  /// The minimum request success rate at which a node's service counts as recovered, in ppm.
  public let serviceTarget: Int64 = 950_000

  /// The maximum number of attempts per action.
  public package(set) var tries = 3
  /// The base retry delay. The actual delay is this value times the number of failed attempts.
  public let retryWait = Nanoseconds.seconds(1)
  /// The timeout for one action, including all retries and retry delays.
  public package(set) var actionLimit = Nanoseconds.seconds(30)
  /// The maximum number of actions that may begin within `rateWindow`.
  public package(set) var rateLimit = 10
  public let rateWindow = Nanoseconds.seconds(60)
  /// The number of consecutive failed actions that open a remediation's circuit breaker.
  public let breakerFailures = 5
  /// The time after which an open circuit breaker becomes half-open.
  public let breakerOpen = Nanoseconds.seconds(60)
  /// The number of consecutive successful actions that close a half-open circuit breaker.
  public let breakerSuccesses = 2

  public static let standard = LoopSettings()

  /// Returns whether a node with this fault hands over its keys first, and restarts only if the fault lasts.
  func defersRestart(against cause: Cause) -> Bool {
    restartLosesClients && (cause == .runaway || cause == .memoryPressure) && remediations.contains(.failover)
  }

  /// Returns the time between loop cycles in the given mode.
  public func interval(_ mode: Mode) -> Nanoseconds {
    switch mode {
    case .healthy: healthyInterval
    case .degraded: degradedInterval
    case .critical: criticalInterval
    case .recovering: recoveringInterval
    }
  }

  /// The age at which a sample counts as missing.
  public func staleAfter(_ mode: Mode) -> Nanoseconds { max(interval(mode) * Int64(staleIntervals), staleFloor) }

  /// Returns the threshold above which the reading counts as abnormal. Returns nil if the metric has no limit or
  /// there are too few samples to derive one.
  public func limit(of reading: Reading, _ thresholds: Thresholds) -> Int64? {
    let metric = reading.series.metric
    if metric.kind == .quantity { return system[metric]?.limit.map(metric.sample) }
    guard let base = limits[metric] ?? (metric == .latency ? adaptiveLimit(reading) : nil) else { return nil }
    return base * thresholds[metric] / 1_000_000
  }

  /// Returns the value below which a symptom with this limit clears.
  func end(of limit: Int64) -> Int64 { Int64(Int128(limit) * Int128(endShare) / 1_000_000) }

  private func adaptiveLimit(_ latency: Reading) -> Int64? {
    guard Int(latency.learned) >= baselineSamples else { return nil }
    let mean = latency.mean
    let limit = max(
      mean + latency.deviation * Int64(latencyDeviations), mean * Int64(latencyFactor), mean + latencyMargin.count)
    return min(limit, Metric.latency.ceiling)
  }
}
