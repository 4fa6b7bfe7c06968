import ArgumentParser
import FaultlineObservability
import FaultlinePrimitives
import FaultlineRun

/// `faultline traces`: prints traces of a run.
struct TracesCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "traces", abstract: "Print traces of a run.",
    discussion: """
      Without a filter, it prints the violations and the traces that they link to, or the longest traces if there \
      is no violation. With filters, it prints the traces with a matching span, longest span first.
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
    try RunFormat.check(directory)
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
