import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineTelemetry

/// The values that a node has reported at once: in one line, one scrape or the output of one command.
struct ValueReport {
  var values: [String: String] = [:]
  /// Whether the values were polled, so that they may be older than the node's latest output.
  var isPolled = false

  /// Whether the report says that the node leads; nil if it has no role.
  var claimsLeadership: Bool? {
    values[ValueName.role].map {
      ["leader", "stateleader", "leading", "primary", "master"].contains($0.lowercased())
    }
  }
}

/// Extracts the values of one node, and keeps the latest ones.
struct NodeValues {
  private static let linePrefix = #"{"values""#
  /// Limits what a program that invents names can cost.
  private static let maxNames = 32
  private static let maxLength = 200
  /// The names that the event trace uses itself.
  private static let reservedDetails = ["condition", "clock", "disk", "connections"]

  /// The values since the server's last start.
  private(set) var latest: [String: String] = [:]
  /// The number of times that the server has started.
  private(set) var starts = 0
  /// The number of lines that have matched each pattern without a group, across restarts.
  private var counts: [String: Int] = [:]
  /// A `StaticText` is never freed, so each name is copied only once, and only if the run is traced.
  private var detailNames: [String: StaticText] = [:]
  private var patterns: [(name: String, pattern: TextPattern, source: ValueSource)] = []

  /// Forgets the values of the previous server process.
  mutating func start(_ sources: [String: ValueSource], compile: (String) -> TextPattern?) {
    latest = [:]
    starts += 1
    patterns = sources.sorted { $0.key < $1.key }.compactMap { name, source in
      source.log.flatMap(compile).map { (name, $0, source) }
    }
  }

  mutating func extract(fromLine line: String) -> ValueReport {
    var report = ValueReport(values: Self.values(inJSON: line))
    for (name, pattern, source) in patterns {
      guard var text = pattern.capture(in: line) else { continue }
      if !pattern.hasGroups {
        counts[name, default: 0] += 1
        text = "\(counts[name, default: 0])"
      }
      report.values[name] = source.names[text] ?? text
    }
    return report
  }

  /// Parses a line such as `{"values": {"term": 3}}`, which may follow the prefix of a logger.
  private static func values(inJSON line: String) -> [String: String] {
    guard let brace = line.utf8.firstIndex(of: UInt8(ascii: "{")),
      line.utf8[brace...].starts(with: linePrefix.utf8),
      let values = Value(line: String(line[brace...]))?["values"]?.map
    else { return [:] }
    return values.compactMapValues { $0 == .null ? nil : $0.text ?? $0.json }
  }

  /// Stores the values of a report, and returns it without those that exceed the limits.
  mutating func record(_ whole: ValueReport, masking mask: (String) -> String) -> ValueReport {
    var report = ValueReport(isPolled: whole.isPolled)
    for (name, text) in whole.values.sorted(by: { $0.key < $1.key })
    where latest.count < Self.maxNames || latest[name] != nil {
      var digest = Digest()
      if text.utf8.count > Self.maxLength { digest.fold(bytes: Array(text.utf8)) }
      let kept = text.utf8.count > Self.maxLength ? "\(mask(text).prefix(40))… (\(digest.hexadecimal))" : mask(text)
      latest[name] = kept
      report.values[name] = kept
    }
    return report
  }

  /// Returns the values as the event trace shows them.
  mutating func details() -> [(name: StaticText, value: Detail)] {
    latest.sorted { $0.key < $1.key }.filter { !Self.reservedDetails.contains($0.key) }.map { name, text in
      let kept = detailNames[name] ?? StaticText(keeping: name)
      detailNames[name] = kept
      return (kept, .text(name == ValueName.role ? text.lowercased() : text))
    }
  }
}

extension MachineHost {
  /// Passes values to the node's role and to the invariants.
  func take(_ whole: ValueReport) {
    guard !whole.values.isEmpty else { return }
    let old = values.latest
    let report = values.record(whole, masking: secrets.sanitized)
    if configuration.recordsObservations, lifecycle.isReady { observeState(changedFrom: old) }
    if let leads = report.claimsLeadership { (role as? ServerNode)?.observeRole(leads: leads, at: clock) }
    stepObservations.values.append(.reported(report))
  }

  /// Tells a hunt how this node relates to the others when one of its rarely changing values changes.
  private func observeState(changedFrom old: [String: String]) {
    let own = values.latest
    let rare = [ValueName.role, ValueName.installs, ValueName.members, ValueName.snapshot, ValueName.term]
    guard let changed = rare.first(where: { own[$0] != old[$0] && (old[$0] != nil || $0 == ValueName.installs) })
    else { return }
    let others = lifecycle.allHosts.filter { $0 !== self && $0.role is ServerNode }.map(\.values.latest)
    func relation(_ name: String) -> String {
      guard let number = own[name].flatMap(ReportedNumber.init) else { return "" }
      let numbers = others.compactMap { $0[name].flatMap(ReportedNumber.init) }
      return (numbers.contains { $0 > number } ? "<" : "") + (numbers.contains { $0 < number } ? ">" : "")
    }
    let position = ValueName.logPositions.first { own[$0] != nil } ?? ValueName.commit
    let hasOtherLeader = others.contains { ValueReport(values: $0).claimsLeadership == true }
    let situation =
      "\(own[ValueName.role] ?? "") \(history.hasRestarted) \(relation(ValueName.term)) \(relation(position)) "
      + "\(own[position] == own[ValueName.commit]) \(hasOtherLeader)"
    observer.observations.append(.state(changed: changed, situation: situation))
  }

  func takeValues(inLine line: String) {
    let report = values.extract(fromLine: line)
    configuration.monitor.missing.consider(line: line, for: program.values, masking: secrets.sanitized)
    take(report)
  }

  func takeValues(in samples: [Scrape.Sample]) {
    var report = ValueReport(isPolled: true)
    for (name, source) in program.values {
      guard let metric = source.metric else { continue }
      guard let number = metric.value(in: samples) else {
        configuration.monitor.missing.consider(samples.map(\.name), for: name, like: metric.name)
        continue
      }
      let text = Int64(exactly: number).map(String.init) ?? "\(number)"
      report.values[name] = source.names[text] ?? text
    }
    take(report)
  }
}

/// Runs one probe command at intervals, for all values that come from it.
final class ValueProbe: HostTask {
  private static let timeout = Nanoseconds.seconds(5)

  private let sources: [String: ValueSource]
  private let command: ServerCommand
  /// The command's executions for one start of the server. A result from before a restart would look like a later one.
  private var job: (command: RepeatingCommand, start: Int)?
  private var patterns: [String: TextPattern]?
  var deadline: Instant { job?.command.deadline ?? .never }

  private init(_ command: ServerCommand, _ sources: [String: ValueSource]) {
    self.command = command
    self.sources = sources
  }

  /// Returns one probe for each distinct command, so that its values are from the same moment.
  static func all(for sources: [String: ValueSource]) -> [ValueProbe] {
    let commands = sources.sorted { $0.key < $1.key }.compactMap(\.value.command).distinct
    return commands.map { command in ValueProbe(command, sources.filter { $0.value.command == command }) }
  }

  func advance(on host: MachineHost) throws -> Bool {
    if host.service != .ready || job?.start != host.values.starts { job = nil }
    guard host.service == .ready else { return true }
    let interval = sources.values.map(\.interval).min() ?? .zero
    job = job ?? (RepeatingCommand(command, pause: interval, timeout: Self.timeout), host.values.starts)
    if let result = try job?.command.advance(on: host) { read(result, on: host) }
    return true
  }

  private func read(_ result: RepeatingCommand.Result, on host: MachineHost) {
    let patterns = patterns ?? sources.compactMapValues { $0.match.flatMap(host.pattern) }
    self.patterns = patterns
    let output = result.output.joined(separator: "\n")
    var report = ValueReport(isPolled: true)
    for (name, source) in sources {
      let whole = output.split(whereSeparator: \.isWhitespace).joined(separator: " ")
      let text = source.match == nil ? whole : patterns[name]?.capture(in: output)
      if result.failure == nil, let text, !text.isEmpty {
        report.values[name] = source.names[text] ?? text
      } else {
        let lines = result.failure.map { [$0.description] } ?? result.output.map(host.secrets.sanitized)
        host.configuration.monitor.missing.consider(lines, for: name, like: source.match ?? "")
      }
    }
    host.take(report)
  }
}
