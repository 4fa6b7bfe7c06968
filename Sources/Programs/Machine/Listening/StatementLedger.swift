import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

/// Collects what the programs of a run say about themselves.
struct StatementLedger {
  private struct SeriesKey: Hashable {
    let process: Int
    let name: String
    let labels: [String]
  }

  /// Indices into the report's series and properties.
  private var series: [SeriesKey: Int] = [:]
  private var properties: [String: Int] = [:]
  private var broken: Set<String> = []
  /// The first thing that could not be understood.
  private var complaint: String?
  /// By process, the names of the scraped hosts that have not answered yet.
  private var unanswered: [Int: String] = [:]

  mutating func take(_ statements: Statements, of host: MachineHost, at now: Instant, _ report: inout ProcessReport)
  {
    var complaints = statements.complaints
    for assertion in statements.assertions {
      switch assertion {
      case .optional: break
      case .malformed(let words): complaints.append(words)
      case .awaited(let property, let holds):
        let place = properties[property] ?? report.properties.count
        if properties.updateValue(place, forKey: property) == nil {
          report.properties.append(MarkCount(name: host.secrets.sanitized(property), count: 0))
        }
        if holds { report.properties[place].count += 1 }
      case .broken(let property, let detail):
        guard broken.insert(property).inserted else { break }
        report.violate(
          "assertion", on: host.index, at: now,
          "\(host.name) broke " + host.secrets.sanitized("“\(property)”\(detail)"))
      }
    }
    if complaint == nil, let first = complaints.first {
      complaint = "at \(HumanFormat.moment(now.nanoseconds)), \(host.name) \(host.secrets.sanitized(first))"
    }
    if let health = host.program.health, host.index < host.cluster.nodes, host.hasServed {
      let place = report.health.firstIndex { $0.process == host.index } ?? report.health.count
      if place == report.health.count {
        report.health.append(HealthRecord(process: host.index, delay: health.interval + health.timeout))
      }
      report.health[place].results += statements.health.map { (now, $0) }
    }
    let uptime = now - host.startedAt
    if let (reason, detail) = statements.exit {
      report.exits.append(ProcessExit(process: host.index, at: now, uptime: uptime, reason: reason, detail: detail))
    }
    if let detail = statements.finish {
      report.finished.append(
        ProcessExit(process: host.index, at: now, uptime: uptime, reason: .workDone, detail: detail))
    }
    for scrape in statements.scrapes { take(scrape, of: host, at: now - scrape.age, &report.exported) }
    let lead = host.wall - Instant(nanoseconds: now.unixNanoseconds)
    report.exported.spans += statements.spans.map {
      .init(process: host.index, content: host.secrets.masked(spans: $0), lead: lead)
    }
  }

  private mutating func take(
    _ scrape: Scrape, of host: MachineHost, at time: Instant, _ exported: inout ExportedTelemetry
  ) {
    // Prometheus keeps times in whole milliseconds, and refuses two samples at one time.
    let time = Instant(nanoseconds: time.nanoseconds / 1_000_000 * 1_000_000)
    let earlier = exported.targets[host.index]?.times.count ?? 0
    guard exported.targets[host.index]?.times.last.map({ $0 < time }) ?? true else { return }
    exported.targets[host.index, default: .init(interval: scrape.interval)].times.append(time)
    if earlier == 0 || !scrape.samples.isEmpty { unanswered[host.index] = scrape.samples.isEmpty ? host.name : nil }
    for sample in scrape.samples.isEmpty ? [Scrape.Sample(name: "up", value: 0)] : scrape.samples {
      let key = SeriesKey(process: host.index, name: sample.name, labels: sample.labels)
      let place = series[key] ?? exported.series.count
      if place == exported.series.count {
        series[key] = place
        exported.series.append(
          .init(name: sample.name, labels: sample.labels, job: scrape.job, process: host.index))
      }
      guard exported.series[place].scrapes.last != Int32(earlier) else { continue }
      exported.series[place].scrapes.append(Int32(earlier))
      exported.series[place].values.append(sample.value)
    }
  }

  /// Why the run has less of the programs' statements than it should, in at most one sentence.
  var doubts: [String] {
    let silent = unanswered.min { $0.key < $1.key }.map { "\($0.value) answered no scrape; check `metrics.port`" }
    return (complaint ?? silent).map { [$0] } ?? []
  }
}
