import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSystem
import FaultlineTelemetry

/// The values that a node has reported at once: in one line, one scrape or the output of one command.
package struct ValueReport {
  var values: [String: String] = [:]
  /// Whether the values were polled, so that they may be older than the node's latest output.
  var isPolled = false
  /// Whether the role was announced as a change, and not merely repeated.
  var isTransition = false

  /// Whether the report says that the node leads; nil if it has no role.
  var claimsLeadership: Bool? {
    values[ValueName.role].map {
      ["leader", "stateleader", "leading", "primary", "master"].contains($0.lowercased())
    }
  }
}

/// Extracts the values of one node, and keeps the latest ones. It is the only way in which a server's state is known.
package final class NodeValues {
  private static let linePrefix = #"{"values""#
  /// Limits what a program that invents names can cost.
  private static let maxNames = 32
  private static let maxLength = 200
  private static let keptPrefix = 40
  /// The names that the event trace uses itself.
  private static let reservedDetails = ["condition", "clock", "disk", "connections"]

  /// The values since the server's last start.
  package private(set) var latest: [String: String] = [:]
  /// The number of times that the server has started.
  package private(set) var starts = 0
  /// The number of lines that have matched each pattern without a group, across restarts.
  private var counts: [String: Int] = [:]
  /// A `StaticText` is never freed, so each name is copied only once, and only if the run is traced.
  private var detailNames: [String: StaticText] = [:]
  private var patterns: [(name: String, pattern: TextPattern, text: String?)] = []
  private var sources: [String: ValueSource] = [:]
  /// The time of the server's latest claim to leadership, or nil if it is not the leader.
  package private(set) var leadsSince: Instant?
  /// What the invariants have not seen yet.
  package var events: [ValueEvent] = []
  package let monitor: ValueMonitor
  private let secrets: Secrets

  package init(_ monitor: ValueMonitor, secrets: Secrets) {
    self.monitor = monitor
    self.secrets = secrets
  }

  /// Forgets the values of the previous server process.
  ///
  /// - Parameter keepsData: false if the server's disk was emptied or damaged.
  package func start(_ sources: [String: ValueSource], keepsData: Bool, compile: (String) -> TextPattern?) {
    self.sources = sources
    latest = [:]
    leadsSince = nil
    starts += 1
    events.append(.started(sources, keepsData: keepsData))
    patterns = sources.sorted { $0.key < $1.key }.flatMap { name, source in
      let texts: [(text: String?, pattern: String?)] =
        [(nil, source.log)] + source.transitions.sorted(by: >).map { ($0, $1) }
      return texts.compactMap { text, pattern in pattern.flatMap(compile).map { (name, $0, text) } }
    }
  }

  package func take(line: String, at now: Instant) {
    var report = ValueReport(values: Self.values(inJSON: line))
    for (name, pattern, newValue) in patterns {
      guard let captured = pattern.capture(in: line) else { continue }
      if !pattern.hasGroups { counts[name, default: 0] += 1 }
      report.values[name] = newValue ?? (pattern.hasGroups ? captured : "\(counts[name, default: 0])")
      if newValue != nil { report.isTransition = true }
    }
    monitor.missing.consider(line: line, for: sources, masking: secrets.sanitized)
    take(report, at: now)
  }

  package func take(_ samples: [Scrape.Sample], at now: Instant) {
    var values: [String: Value] = [:]
    for (name, source) in sources where source.request == nil {
      guard let metric = source.metric else { continue }
      values[name] = metric.value(in: samples)
      if values[name] == nil { monitor.missing.consider(samples.map(\.name), for: name, like: metric.name) }
    }
    take(polled: values, at: now)
  }

  package func take(polled values: [String: Value], at now: Instant) {
    take(ValueReport(values: Self.texts(of: values), isPolled: true), at: now)
  }

  private func take(_ whole: ValueReport, at now: Instant) {
    guard !whole.values.isEmpty else { return }
    var report = whole
    report.values = [:]
    for (name, text) in whole.values.sorted(by: { $0.key < $1.key })
    where latest.count < Self.maxNames || latest[name] != nil {
      report.values[name] = shortened(sources[name]?.names[text] ?? text)
      latest[name] = report.values[name]
    }
    // A server may never log that it has lost its leadership, so a new claim supersedes those of the others.
    if let leads = report.claimsLeadership {
      leadsSince = !leads ? nil : report.isTransition ? now : leadsSince ?? now
    }
    events.append(.reported(report))
  }

  /// A server whose role cannot be read no longer counts as the leader.
  func withdrawClaim() { leadsSince = nil }

  private func shortened(_ text: String) -> String {
    guard text.utf8.count > Self.maxLength else { return secrets.sanitized(text) }
    var digest = Digest()
    digest.fold(bytes: Array(text.utf8))
    return "\(secrets.sanitized(text).prefix(Self.keptPrefix))… (\(digest.hexadecimal))"
  }

  private static func texts(of values: [String: Value]) -> [String: String] {
    values.compactMapValues { $0 == .null ? nil : $0.text ?? $0.json }
  }

  /// Parses a line such as `{"values": {"term": 3}}`, which may follow the prefix of a logger.
  private static func values(inJSON line: String) -> [String: String] {
    guard let brace = line.utf8.firstIndex(of: UInt8(ascii: "{")),
      line.utf8[brace...].starts(with: linePrefix.utf8),
      let values = Value(line: String(line[brace...]))?["values"]?.map
    else { return [:] }
    return texts(of: values)
  }

  /// Returns the values as the event trace shows them.
  package func details() -> [(name: StaticText, value: Detail)] {
    latest.sorted { $0.key < $1.key }.filter { !Self.reservedDetails.contains($0.key) }.map { name, text in
      let kept = detailNames[name] ?? StaticText(keeping: name)
      detailNames[name] = kept
      return (kept, .text(name == ValueName.role ? text.lowercased() : text))
    }
  }
}
