import ArgumentParser
import FaultlineCommand
import FaultlineRun
import Foundation

/// `faultline lab bench`: runs the selected benchmarks.
struct BenchCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bench", abstract: "Run Faultline's performance benchmarks.",
    discussion: "Timings use CPU time. A ratio above 1 means that Faultline outperforms the reference.")

  enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

  @Option(help: "The output format: a text table, or one JSON object per benchmark.")
  var format = Format.text

  @Option(
    help: ArgumentHelp("Run only the named benchmark or benchmark group; may be repeated.", valueName: "name"))
  var only: [String] = []

  @Option(help: "Number of runs of each benchmark and its reference; medians are printed.")
  var runs = 7

  @Option(
    help: ArgumentHelp(
      "The input for the crdt/text benchmarks: a trace file from josephg/editing-traces.", valueName: "file"))
  var editingTrace: String?

  private static var groups: [any BenchmarkGroup] {
    [
      EventQueueBenchmark(), DigestBenchmark(), SimulationBenchmark(), CommitBenchmark(), SnapshotBenchmark(),
      MeshBenchmark(), CRDTBenchmark(), GuestBenchmark(), ServerBenchmark(), LinearizabilityBenchmark(),
      TransactionBenchmark(), TelemetryBenchmark(), ScenarioBenchmark(),
    ]
  }

  private var selected: [(group: any BenchmarkGroup, row: String)] {
    func isSelected(_ row: String) -> Bool {
      only.isEmpty || only.contains { row == $0 || row.hasPrefix($0 + "/") }
    }
    return Self.groups.flatMap { group in
      (group.rows.filter(isSelected) + group.longRows.filter(only.contains)).map { (group, $0) }
    }
  }

  func validate() throws {
    guard (1...1000).contains(runs) else {
      throw ValidationError("--runs must be a number from 1 to 1000; found \(runs)")
    }
    guard !selected.isEmpty else {
      throw ValidationError("no benchmark name begins with '\(only.joined(separator: "', '"))'")
    }
  }

  func run() throws {
    #if DEBUG
    Terminal.warnOnce("the targets apply to a release build; add --release")
    #endif
    FreedMemory.keepForNextRun()
    let table = BenchmarkTable(format: format)
    table.printHeader()
    do {
      for (group, row) in selected {
        try table.printRow(group.measure(row, options: self))
        // Shows the row while the next one is being measured.
        fflush(nil)
      }
    } catch let error as ReferenceError {
      printDiagnostic(error.message)
      throw ExitCode(70)
    }
  }
}
