import FaultlinePrimitives

/// A head sampler, which decides at the start of a span whether to record it. Source: OpenTelemetry, Tracing SDK,
/// "Built-in samplers".
public indirect enum Sampler: Hashable, Sendable {
  case alwaysOn
  case alwaysOff
  /// Samples a fraction of traces. The decision depends only on the trace ID, so all processes agree.
  case ratio(Ratio)
  /// Samples spans up to a maximum rate per process, given in thousandths of a span per second. Allows bursts of up
  /// to one second's worth of spans.
  case rate(UInt64)
  case parentBased(Branches)
  /// Selects a sampler by span name, falling back to `others`.
  case byName([Rule], others: Sampler)

  /// The samplers that a parent-based sampler delegates to, one for each kind of parent span.
  public struct Branches: Hashable, Sendable {
    public var root: Sampler
    public var remoteSampled = Sampler.alwaysOn
    public var remoteNotSampled = Sampler.alwaysOff
    public var localSampled = Sampler.alwaysOn
    public var localNotSampled = Sampler.alwaysOff

    public init(root: Sampler = .alwaysOn) { self.root = root }
  }

  public struct Rule: Hashable, Sendable {
    public let name: String
    public let sampler: Sampler

    public init(_ name: String, _ sampler: Sampler) {
      self.name = name
      self.sampler = sampler
    }
  }

  /// The state of one process's rate limiters: the time at which each token bucket is full again.
  public struct Limits: Sendable {
    fileprivate var fullAt: [UInt64: Instant] = [:]

    public init() {}
  }

  /// Whether child spans always inherit their parent's sampling decision.
  public var followsParent: Bool {
    switch self {
    case .alwaysOn, .alwaysOff, .ratio: true
    case .parentBased(let branches): branches == Branches(root: branches.root)
    case .rate, .byName: false
    }
  }

  public func samples(
    _ name: StaticText, of trace: TraceID, parent: (isSampled: Bool, isRemote: Bool)?, at now: Instant,
    _ limits: inout Limits
  ) -> Bool {
    // `path` identifies the branch taken, so that each branch has its own rate limiter.
    var sampler = self
    var path = UInt64(1)
    while true {
      let branch: Int
      switch sampler {
      case .alwaysOn: return true
      case .alwaysOff: return false
      case .ratio(let ratio): return ratio.includes(trace.low)
      case .rate(let rate):
        let cost = Nanoseconds(Int64(1_000_000_000_000 / rate))
        let fullAt = max(limits.fullAt[path] ?? now, now) + cost
        guard fullAt - now <= max(cost, .seconds(1)) else { return false }
        limits.fullAt[path] = fullAt
        return true
      case .parentBased(let branches):
        (branch, sampler) =
          switch parent {
          case nil: (0, branches.root)
          case (true, true)?: (1, branches.remoteSampled)
          case (false, true)?: (2, branches.remoteNotSampled)
          case (true, false)?: (3, branches.localSampled)
          case (false, false)?: (4, branches.localNotSampled)
          }
      case .byName(let rules, let others):
        branch = rules.firstIndex { $0.name.utf8.elementsEqual(name.bytes) } ?? rules.count
        sampler = branch < rules.count ? rules[branch].sampler : others
      }
      path = path &* 1_000_003 &+ UInt64(branch)
    }
  }
}

extension Ratio {
  /// Whether `word / 2⁶⁴` is less than this ratio.
  public func includes(_ word: UInt64) -> Bool { word.multipliedFullWidth(by: denominator).high < numerator }
}

/// Decides after the run which recorded traces to keep. Violations and their linked traces are always kept.
public struct TailSampler: Hashable, Sendable {
  /// The fraction of traces to keep because they are the slowest. Traces are ranked separately for each root span
  /// type.
  private static let slowest = Ratio(1, 100)
  /// The fraction of the remaining traces to keep after the other sampling rules have made their selection.
  private static let ratio = Ratio(1, 100)

  public var keepsErrors = true

  public init() {}

  /// Removes the traces that are not selected, and the exemplars that reference them.
  public func apply(to traces: inout Traces, _ metrics: inout SampledMetrics) {
    let kept = kept(of: traces)
    traces.spans.removeAll { !kept.contains($0.context.trace) }
    for series in metrics.series.indices {
      for sample in metrics.series[series].histograms.indices {
        guard let trace = metrics.series[series].histograms[sample].exemplar?.span.trace else { continue }
        if !kept.contains(trace) { metrics.series[series].histograms[sample].exemplar = nil }
      }
    }
  }

  private func kept(of traces: Traces) -> Set<TraceID> {
    var kept: Set<TraceID> = []
    var violations: Set<UInt64> = []
    var roots = SpanType.allCases.map { _ in [Span]() }
    for span in traces.spans {
      let trace = span.context.trace
      if span.key.type == .violation {
        violations.insert(span.context.span)
        kept.insert(trace)
      }
      // `Sampler.ratio` uses the other half of the ID, so that both decisions are independent.
      if keepsErrors && span.status.failure != nil || Self.ratio.includes(trace.high) { kept.insert(trace) }
      if span.parent == 0 { roots[Int(span.key.type.rawValue)].append(span) }
    }
    for entry in traces.notes where violations.contains(entry.span) {
      if case .link(let other) = entry.note { kept.insert(other.trace) }
    }
    for spans in roots {
      let count = Double(spans.count) * Double(Self.slowest.numerator) / Double(Self.slowest.denominator)
      for span in spans.sorted(by: { $0.end - $0.start > $1.end - $1.start }).prefix(Int(count.rounded(.up))) {
        kept.insert(span.context.trace)
      }
    }
    return kept
  }
}
