import FaultlinePrimitives

/// A step function of time that scales an arrival rate.
@usableFromInline package struct RateCurve: Sendable {
  /// One step of a rate curve. The rate is multiplied by `factor`, starting at the time `from` and ending at the
  /// next step.
  package typealias Step = (from: Instant, factor: Double)

  private let steps: [Step]

  /// Creates a curve. `steps` must be sorted by time, start at time zero and have non-negative factors.
  package init(_ steps: [Step]) {
    precondition(steps.first?.from == .zero, "the curve must start at time zero")
    self.steps = steps
  }

  private func step(at time: Instant) -> Int { steps.indices.partitioningIndex { steps[$0].from > time } - 1 }

  package func factor(at time: Instant) -> Double { steps[step(at: time)].factor }

  /// Returns the time of the next arrival in a Poisson process whose rate follows this curve, or `never` if there
  /// are no more arrivals.
  ///
  /// The curve's rate factor is applied by rescaling time, so the same random choices work for every curve (Çinlar,
  /// "Introduction to Stochastic Processes", 1975, section 4.7).
  ///
  /// - Parameter interval: the time until the next arrival if the rate factor were 1.
  @usableFromInline package func arrival(after time: Instant, _ interval: Nanoseconds) -> Instant {
    var remaining = Double(interval.count)
    for index in step(at: time)..<steps.count where steps[index].factor > 0 {
      let from = max(time, steps[index].from)
      let until = index + 1 < steps.count ? steps[index + 1].from : .zero + Distribution.longest
      let capacity = Double((until - from).count) * steps[index].factor
      if remaining < capacity { return from + Nanoseconds(Int64(remaining / steps[index].factor)) }
      remaining -= capacity
    }
    return .never
  }
}
