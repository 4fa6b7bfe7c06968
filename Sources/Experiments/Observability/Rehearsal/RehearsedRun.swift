import FaultlineNode
import FaultlinePrimitives
import FaultlineReports
import FaultlineTelemetry
import FaultlineWorld

/// The alerts of one run, attributed to its faults.
package struct RehearsedRun: Sendable {
  /// An occurrence of a fault that had an effect.
  package struct Incident: Sendable {
    /// The index of the fault in the scenario.
    let fault: Int
    let name: String
    let time: ClosedRange<Int64>
    /// Whether an operation that overlaps it did not succeed.
    let harmsClients: Bool
    /// By rule, the nanoseconds from the injection until the alert began to fire.
    package fileprivate(set) var delays: [Int: Int64] = [:]
    /// Whether an alert for an earlier incident was pending or firing when this one began, and fired when it ended.
    package fileprivate(set) var isCovered = false

    package var isMissed: Bool { delays.isEmpty && !isCovered }
  }

  /// The time that a cluster is given to recover from a fault.
  static let aftermath = Nanoseconds.seconds(2)

  package private(set) var incidents: [Incident] = []
  /// The rules that fired without a fault to explain it.
  package private(set) var falseAlerts: Set<Int> = []
  /// The faults that had no effect, and so are no incidents.
  let idleFaults: Int
  let matched: Set<String>
  /// The names of the metrics that had more series than the limit.
  let overflowed: [String]
  /// The names of the servers' own metrics.
  let scraped: Set<String>
  /// The longest time between two samples.
  let interval: Nanoseconds
  let duration: Nanoseconds

  /// An alert is attributed to the faults that are active when its condition becomes true. If there are none, it is
  /// attributed to those that ended last, provided that the rule can still see them.
  ///
  /// - Parameter rerun: evaluates the same seed without the faults with these indices. An alert that fires without any fault
  ///   too is false. Of overlapping faults, those get the alert without which it does not fire, or all if each one is enough.
  package init(
    _ recording: Recording, until end: Instant, _ evaluation: RuleEngine.Evaluation, _ rules: RuleSet,
    every interval: Nanoseconds, rerun: ([Int]) throws -> RuleEngine.Evaluation
  ) throws {
    let interval = recording.exported.targets.values.reduce(interval) { max($0, $1.interval) }
    (matched, self.interval, duration) = (evaluation.matched, interval, end - .zero)
    scraped = Set(recording.exported.series.map(\.name))
    overflowed = recording.metrics.series.filter { $0.labels == nil }.flatMap {
      $0.metric.seriesNames + ($0.metric == .processUp ? ["up"] : [])
    }
    idleFaults = recording.faults.count { !$0.hadEffect }
    let failures = Self.failures(recording.history)
    for (index, fault) in recording.faults.enumerated() where fault.hadEffect {
      incidents += fault.occurrences.map { occurrence in
        let time = occurrence.from.nanoseconds...(occurrence.until ?? end).nanoseconds
        return Incident(
          fault: index, name: fault.name, time: time, harmsClients: failures.contains { $0.overlaps(time) })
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
      let (since, grace) = (
        alert.from - rules.rules[rule].pending.count, rules.memory(of: rule) + interval + Self.aftermath
      )
      var causes = causes(at: since, within: grace)
      guard !causes.isEmpty,
        try !fires(rule, during: alert.from...alert.from, without: Array(recording.faults.indices))
      else {
        falseAlerts.insert(rule)
        continue
      }
      // Any other fault that the rule can see may be the real cause.
      let candidates = recording.faults.indices.flatMap { fault in
        let early = self.causes(at: since, within: grace, of: fault)
        return early.isEmpty ? self.causes(at: alert.from, within: grace, of: fault) : early
      }
      if Set(candidates.map { incidents[$0].fault }).count > 1 {
        let time = alert.from...(alert.from + (interval + Self.aftermath).count)
        let needed = try candidates.filter { try !fires(rule, during: time, without: [incidents[$0].fault]) }
        if !needed.isEmpty { causes = needed }
      }
      for place in causes where incidents[place].delays[rule] == nil {
        incidents[place].delays[rule] = alert.from - incidents[place].time.lowerBound
      }
      for place in incidents.indices
      where since <= incidents[place].time.lowerBound
        && (alert.from...alert.until).contains(incidents[place].time.upperBound)
      {
        incidents[place].isCovered = true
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

  /// The times of the operations that did not succeed.
  private static func failures(_ history: [HistoryEvent]) -> [ClosedRange<Int64>] {
    var invoked: [UInt64: Int64] = [:]
    return history.compactMap { event in
      if event.kind == .invoke { invoked[event.operation] = event.at.nanoseconds }
      guard event.kind != .invoke, let start = invoked.removeValue(forKey: event.operation) else { return nil }
      return event.kind == .outcome(.ok) || event.isCutShort ? nil : start...event.at.nanoseconds
    }
  }
}
