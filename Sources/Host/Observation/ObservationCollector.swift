import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineScenarios

/// The values and the telemetry that a host's programs have reported, until the `ObservationCollector` takes them.
package final class HostObservations {
  package let values: NodeValues
  var scrapes: [Scrape] = []
  var spans: [Value] = []

  package init(_ values: NodeValues) { self.values = values }
}

/// Collects the assertions, telemetry and lifecycle events of a run's programs into its `ProcessReport`.
package struct ObservationCollector {
  private struct SeriesKey: Hashable {
    let process: Int
    let name: String
    let labels: [String]
  }

  /// The index of each metric series in the report. `properties` holds the index of each asserted property.
  private var series: [SeriesKey: Int] = [:]
  private var properties: [String: Int] = [:]
  private var violated: Set<String> = []
  /// The first error about output that could not be parsed.
  private var firstParseError: String?
  /// The names of the hosts that have not responded to any scrape yet, keyed by process index.
  private var unresponsiveHosts: [Int: String] = [:]

  package init() {}

  package mutating func take(
    _ observations: HostObservations, of host: HostContext, at now: Instant, _ report: inout ProcessReport
  ) {
    var parseErrors = exchange(&host.log.parseErrors, with: [])
    for assertion in exchange(&host.log.assertions, with: []) {
      report.hasAssertions = true
      switch assertion {
      case .optional: break
      case .malformed(let message): parseErrors.append(message)
      case .awaited(let property, let holds):
        let position = properties[property] ?? report.properties.count
        if properties.updateValue(position, forKey: property) == nil {
          report.properties.append(MarkCount(name: host.secrets.sanitized(property), count: 0))
        }
        if holds { report.properties[position].count += 1 }
      case .violated(let property, let detail):
        guard violated.insert(property).inserted else { break }
        report.violate(
          "assertion", on: host.index, at: now,
          "\(host.name) violated " + host.secrets.sanitized("“\(property)”\(detail)"),
          clues: [.name(host.secrets.sanitized(property))])
      }
    }
    for event in exchange(&observations.values.events, with: []) {
      for violation in observations.values.monitor.observe(event, on: host.index, named: host.name, at: now) {
        report.violate(violation.invariant, on: host.index, at: now, violation.detail, clues: violation.clues)
      }
    }
    if firstParseError == nil, let first = parseErrors.first {
      firstParseError = "at \(HumanFormat.moment(now.nanoseconds)), \(host.name) \(host.secrets.sanitized(first))"
    }
    for scrape in exchange(&observations.scrapes, with: []) {
      take(scrape, of: host, at: now - scrape.age, &report.exported)
    }
    let lead = host.wall - Instant(nanoseconds: now.unixNanoseconds)
    report.exported.spans += exchange(&observations.spans, with: []).map {
      .init(process: host.index, content: host.secrets.masked(spans: $0), lead: lead)
    }
  }

  private mutating func take(
    _ scrape: Scrape, of host: HostContext, at time: Instant, _ exported: inout ExportedTelemetry
  ) {
    // Prometheus stores timestamps in whole milliseconds and rejects duplicates.
    let time = Instant(nanoseconds: time.nanoseconds / 1_000_000 * 1_000_000)
    let earlier = exported.targets[host.index]?.times.count ?? 0
    guard exported.targets[host.index]?.times.last.map({ $0 < time }) ?? true else { return }
    exported.targets[host.index, default: .init(interval: scrape.interval)].times.append(time)
    if earlier == 0 || !scrape.samples.isEmpty {
      unresponsiveHosts[host.index] = scrape.samples.isEmpty ? host.name : nil
    }
    for sample in scrape.samples.isEmpty ? [Scrape.Sample(name: "up", value: 0)] : scrape.samples {
      let key = SeriesKey(process: host.index, name: sample.name, labels: sample.labels)
      let position = series[key] ?? exported.series.count
      if position == exported.series.count {
        series[key] = position
        exported.series.append(
          .init(name: sample.name, labels: sample.labels, job: scrape.job, process: host.index))
      }
      guard exported.series[position].scrapes.last != Int32(earlier) else { continue }
      exported.series[position].scrapes.append(Int32(earlier))
      exported.series[position].values.append(sample.value)
    }
  }

  /// The reason why the collected assertions or telemetry are incomplete, or an empty array if they are complete.
  package var inconclusiveReasons: [String] {
    let silent = unresponsiveHosts.min { $0.key < $1.key }.map {
      "\($0.value) never responded to a scrape; check `metrics.port`"
    }
    return (firstParseError ?? silent).map { [$0] } ?? []
  }
}
