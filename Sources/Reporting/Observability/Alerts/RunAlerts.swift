import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives

/// The alerts that fired during one run, attributed to the injected faults that caused them.
package struct RunAlerts: Sendable {
  /// One occurrence of an injected fault that affected the run and should therefore raise an alert.
  package struct Incident: Sendable {
    /// The index of the fault in the scenario.
    let fault: Int
    let name: String
    let time: ClosedRange<Int64>
    /// True if a client operation that was in progress during the incident did not succeed.
    let affectsClients: Bool
    /// The delay in nanoseconds from fault injection until each alert started firing, keyed by rule index.
    package fileprivate(set) var delays: [Int: Int64] = [:]
    /// Whether this incident was covered by the alert for an earlier incident. The alert must have been pending or
    /// firing at the start of this incident, and firing at its end.
    package fileprivate(set) var isCovered = false

    package var isMissed: Bool { delays.isEmpty && !isCovered }
  }

  /// The recovery time allowed after a fault ends, during which new alerts are still attributed to the fault.
  static let recoveryGrace = Nanoseconds.seconds(2)

  package private(set) var incidents: [Incident] = []
  /// The indices of the rules that fired without a corresponding fault.
  package private(set) var falseAlerts: Set<Int> = []
  /// The number of faults that had no effect and therefore do not count as incidents.
  let ineffectiveFaults: Int
  let matched: Set<String>
  /// The names of the metrics that had more series than `telemetry.series_limit` allows.
  let overflowed: [String]
  /// The names of the metrics scraped from the servers.
  let scraped: Set<String>
  /// The longest interval between metric samples, across the simulator's metrics and all scraped servers.
  let interval: Nanoseconds
  let duration: Nanoseconds

  /// Attributes each alert to the faults that are active when the alert's condition becomes true. If no fault is
  /// active, uses the most recently ended faults within the rule's lookback window.
  ///
  /// - Parameter rerun: evaluates the same seed without the faults at the given indices. An alert that also fires
  ///   with no faults is a false positive. Among overlapping faults, an alert is attributed to those required for
  ///   it to fire, or to all if each alone suffices.
  package init(
    _ recording: Recording, until end: Instant, _ evaluation: RuleEngine.Evaluation, _ rules: RuleSet,
    every interval: Nanoseconds, rerun: ([Int]) throws -> RuleEngine.Evaluation
  ) throws {
    let interval = recording.exported.targets.values.reduce(interval) { max($0, $1.interval) }
    matched = evaluation.matched
    self.interval = interval
    duration = end - .zero
    scraped = Set(recording.exported.series.map(\.name))
    overflowed = recording.metrics.series.filter { $0.labels == nil }.flatMap {
      $0.metric.seriesNames + ($0.metric == .processUp ? ["up"] : [])
    }
    ineffectiveFaults = recording.faults.count { !$0.hadEffect }
    let failures = Self.failures(recording.history)
    for (index, fault) in recording.faults.enumerated() where fault.hadEffect {
      incidents += fault.occurrences.map { occurrence in
        let time = occurrence.from.nanoseconds...(occurrence.until ?? end).nanoseconds
        return Incident(
          fault: index, name: fault.name, time: time, affectsClients: failures.contains { $0.overlaps(time) })
      }
    }
    var reruns: [[Int]: RuleEngine.Evaluation] = [:]
    func fires(_ rule: Int, during time: ClosedRange<Int64>, without faults: [Int]) throws -> Bool {
      let other = try reruns[faults] ?? rerun(faults)
      reruns[faults] = other
      return other.firings.contains {
        $0.rule == rule && ($0.alert.from..<max($0.alert.until, $0.alert.from + 1)).overlaps(time)
      }
    }
    for (rule, alert) in evaluation.firings {
      let since = alert.from - rules.rules[rule].pending.count
      let grace = rules.lookback(of: rule) + interval + Self.recoveryGrace
      var causes = causes(at: since, within: grace)
      guard !causes.isEmpty,
        try !fires(rule, during: alert.from...alert.from, without: Array(recording.faults.indices))
      else {
        falseAlerts.insert(rule)
        continue
      }
      // Any other fault within the rule's lookback window may be the real cause.
      let candidates = recording.faults.indices.flatMap { fault in
        let early = self.causes(at: since, within: grace, of: fault)
        return early.isEmpty ? self.causes(at: alert.from, within: grace, of: fault) : early
      }
      if Set(candidates.map { incidents[$0].fault }).count > 1 {
        let time = alert.from...(alert.from + (interval + Self.recoveryGrace).count)
        let needed = try candidates.filter { try !fires(rule, during: time, without: [incidents[$0].fault]) }
        if !needed.isEmpty { causes = needed }
      }
      for index in causes where incidents[index].delays[rule] == nil {
        incidents[index].delays[rule] = alert.from - incidents[index].time.lowerBound
      }
      for index in incidents.indices
      where since <= incidents[index].time.lowerBound
        && (alert.from...alert.until).contains(incidents[index].time.upperBound)
      {
        incidents[index].isCovered = true
      }
    }
  }

  private func causes(at time: Int64, within grace: Nanoseconds, of fault: Int? = nil) -> [Int] {
    let begun = incidents.indices.filter {
      incidents[$0].time.lowerBound <= time && incidents[$0].fault == fault ?? incidents[$0].fault
    }
    guard let latest = begun.map({ min(time, incidents[$0].time.upperBound) }).max(), time - latest <= grace.count
    else { return [] }
    return begun.filter { incidents[$0].time.upperBound >= latest }
  }

  /// Returns the time ranges of the operations that did not succeed.
  private static func failures(_ history: [HistoryEvent]) -> [ClosedRange<Int64>] {
    var invoked: [UInt64: Int64] = [:]
    return history.compactMap { event in
      if event.kind == .invoke { invoked[event.operation] = event.at.nanoseconds }
      guard event.kind != .invoke, let start = invoked.removeValue(forKey: event.operation) else { return nil }
      return event.kind == .outcome(.ok) || event.wasPendingAtEnd ? nil : start...event.at.nanoseconds
    }
  }
}
