import ArgumentParser
import FaultlineCommandCore
import FaultlineObservability
import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineText
import Foundation

/// `faultline dashboards`: writes Grafana dashboards, Prometheus rules and an example Alertmanager configuration.
struct DashboardsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "dashboards", abstract: "Write Grafana dashboards, Prometheus rules and an Alertmanager example.",
    discussion:
      "Files with the same names in the directory are replaced. See docs/how-to/dashboards.md for usage.")

  @Option(help: ArgumentHelp("Write the files to this directory.", valueName: "dir"))
  var out: String

  func run() throws {
    for (path, text) in MonitoringFiles.all(in: URL(fileURLWithPath: out).standardizedFileURL.path) {
      try OutputFile.write(text.utf8, to: "\(out)/\(path)", createsDirectory: true)
      try Terminal.print("\(out)/\(path)\n")
    }
  }
}

/// `faultline traces`: prints traces of a run.
struct TracesCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "traces", abstract: "Print traces of a run.",
    discussion: """
      Without a filter, it prints the violations and the traces that they link to, or the longest traces if there is no \
      violation. With filters, it prints the traces with a matching span, longest span first.
      """)

  @Argument(help: "A run directory.", completion: .directory)
  var directory: String

  @Option(help: "Filter by trace ID or trace ID prefix.")
  var id: String?

  @Option(help: ArgumentHelp("Filter by the number of a client's operation.", valueName: "number"))
  var operation: UInt64?

  @Option(help: "Filter by the name of a span, such as put or raft.election.")
  var name: String?

  @Option(
    help: ArgumentHelp("Filter by an attribute, such as raft.index=965; may be repeated.", valueName: "name=value"))
  var attribute: [String] = []

  @Flag(help: "Match only spans that ended with an error.")
  var errors = false

  @Option(help: "Print at most this many traces.")
  var limit: UInt16 = 5

  func run() throws {
    let traces = try StoredTraces(of: directory)
    let attributes = attribute + (operation.map { ["operation.number=\($0)"] } ?? [])
    var found = id == nil && attributes.isEmpty && name == nil && !errors ? traces.violations : []
    if found.isEmpty { found = traces.find(id: id, attributes: attributes, name: name, errors: errors) }
    guard !found.isEmpty else {
      throw CommandError(
        .badInput, "\(directory): \(traces.isEmpty ? "the run recorded no spans" : "no recorded span matches")")
    }
    try Terminal.print(found.prefix(Int(limit)).map(traces.text).joined(separator: "\n"))
    if found.count > limit {
      Terminal.log(
        "\(limit) of \(HumanFormat.count(UInt64(found.count), "trace")) are shown; --limit shows more.\n")
    }
  }
}

/// `faultline headers`: converts trace context headers between propagation formats.
struct HeadersCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "headers", abstract: "Convert trace headers from one format to another.",
    discussion: """
      Reads a JSON object of headers from each line of standard input, extracts the context, and prints the headers that \
      would be propagated. Malformed headers are dropped, as their specifications require.
      """)

  @Option(parsing: .upToNextOption, help: "The header formats from which to read the trace context.")
  var from: [Propagator] = [.b3, .traceContext, .baggage]

  @Option(parsing: .upToNextOption, help: "The header formats in which to write the trace context.")
  var to: [Propagator] = [.traceContext, .baggage]

  func run() throws {
    for (number, line) in AnyIterator({ readLine() }).enumerated() {
      guard let headers = try? JSONDecoder().decode([String: String].self, from: Data(line.utf8)) else {
        throw CommandError(.badInput, #"standard input:\#(number + 1): expected a JSON object such as {"b3": "0"}"#)
      }
      let sent = Propagator.allCases.filter { to.contains($0) }.inject(
        from.extract(headers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }))
      try Terminal.write(
        JSONText.document { json in
          for (name, value) in sent {
            json.key(text: name)
            json.value(value)
          }
        })
    }
  }
}

extension Propagator: ExpressibleByArgument {}
