#if Live
import ArgumentParser
import FaultlineExperiments
import Faultline
import FaultlineCommand
import FaultlineSystem
import Foundation
import FaultlineLive
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineReports

struct ScenarioOptions: ParsableArguments {
  @Argument(help: "Scenario files and directories.", completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Option(help: "Choose the faults and operations with this seed instead of the scenario's own.")
  var seed: UInt64?

  @Option(help: ArgumentHelp("Change a value of the scenario; may be repeated.", valueName: "key=value"))
  var set: [String] = []

  @Option(
    help: ArgumentHelp("Store the files of the runs below this directory. The nodes use its disk.", valueName: "dir"))
  var out = "results/runs"

  @OptionGroup var network: TransportOptions

  func read() throws -> [LiveScenario] {
    let scenarios = try ScenarioFiles.read(paths, settings: set).map {
      try LiveScenario($0.scenario, file: $0.path, seed: seed)
    }
    try RunStore(root: out).prepare()
    Interruption.listen()
    return scenarios
  }

  func perform(_ live: LiveScenario, _ display: ProgressDisplay) async throws -> LiveRun {
    try await onThread {
      try LiveRun(live, over: network.transport, usesTLS: network.tls, in: out, version: Version.current) { time in
        display.show(virtual: .virtual(time, of: live.scenario.duration))
        return !Interruption.isRequested
      }
    }
  }

  /// Judges a run, and stores its files.
  func keep(_ run: LiveRun) throws -> RunSummary {
    if Interruption.isRequested { throw Run.Interrupted() }
    let ((result, trace), store) = (try run.judge(), RunStore(root: out))
    let directory = store.directory(scenario: result.scenario.name, seed: result.seed, digest: result.digest.hexadecimal)
    let simulator = Invocation.program.replacing(/-live$/, with: "")
    var summary = result.summary(
      version: Version.current, wall: result.scenario.duration,
      replay: Invocation.shell([simulator, "replay", directory]))
    summary.live = run.description
    summary.artifacts = try store.keep(live: result, summary, trace, adding: run.files())
    return summary
  }
}

struct RunLive: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "run", abstract: "Run scenarios on real processes in real time, and check their expectations.",
    discussion: """
      Each node is a process on loopback, and each directed link has a proxy. What a real machine cannot do is said before the \
      run, and makes it inconclusive. Unlike a simulated run, each live run is different; 'faultline replay' repeats one from its directory.
      """)

  enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

  @OptionGroup var options: ScenarioOptions

  @Option(help: "Print text, or one JSON summary object for each run, on standard output.")
  var format = Format.text

  func run() async throws {
    var worst = Verdict.pass
    for live in try options.read() {
      let scenario = live.scenario
      Terminal.tell(
        "faultline-live \(Version.current): \(scenario.name), \(HumanFormat.duration(scenario.duration.count)) of real time\n"
      )
      Terminal.tell("Unlike in a simulation, \(live.differences.joined(separator: "; ")).\n")
      if !live.omissions.isEmpty {
        Terminal.tell("The run cannot pass, because it leaves out \(live.omissions.joined(separator: "; ")).\n")
      }
      let display = ProgressDisplay(isOn: true, runs: 1, logs: true)
      let summary: RunSummary
      do {
        defer { display.clear() }
        summary = try options.keep(await options.perform(live, display))
      }
      let (style, width) = Terminal.page(STDOUT_FILENO)
      try Terminal.write(
        format == .json ? summary.summaryLine() : Array(SummaryText.text(summary, style: style, width: width).utf8))
      worst = min(worst, summary.verdict)
    }
    if worst != .pass { throw ExitCode(worst.exitCode) }
  }
}

struct Parity: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Run scenarios live and simulated, and print their figures side by side in Markdown.",
    discussion: """
      Each cell has milliseconds: the median and the range of \(ParityTable.seeds) simulated seeds, and after the slash the \
      live run, in bold if it is outside of that range. Faults that a live run leaves out are left out of both.
      """)

  @OptionGroup var options: ScenarioOptions

  func run() async throws {
    let scenarios = try options.read()
    let display = ProgressDisplay(isOn: true, runs: UInt64(scenarios.count), logs: true)
    try Terminal.print(ParityTable.header)
    for live in scenarios {
      let row = try await ParityTable.row(live, options.keep(options.perform(live, display)))
      display.finishRun()
      display.clear()
      try Terminal.print(row)
    }
  }
}

struct Bench: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Measure puts on three nodes with fsync, beside the bare write-ahead log and etcd.",
    discussion:
      "64 clients write values of 100 bytes. The subjects take turns, and the table has the median round of each.")

  @Option(help: ArgumentHelp("Measure each subject for this long in each round.", valueName: "time"))
  var duration = TimeSpan(argument: "5s")!

  @Option(help: "The number of rounds.")
  var rounds = 3

  @Option(help: ArgumentHelp("Keep the data on the disk of this directory meanwhile.", valueName: "dir"))
  var data = "results/runs"

  @Option(
    help: ArgumentHelp("Measure only the log and the subjects with this text in their name.", valueName: "text"))
  var only: String?

  @Option(
    help: ArgumentHelp(
      "Measure instead how a snapshot of this many MiB, from 1 to 2048, delays the puts of one client. It needs 12 times as much memory.",
      valueName: "size"))
  var snapshot: Int?

  func validate() throws {
    guard (1...2_048).contains(snapshot ?? 1) else { throw ValidationError("--snapshot is from 1 to 2048") }
    guard rounds >= 1, duration.nanoseconds >= .milliseconds(100) else {
      throw ValidationError("--rounds is at least 1, and --duration 100ms")
    }
  }

  func run() async throws {
    Interruption.listen()
    let bench = Throughput(in: data, for: duration.nanoseconds) { Interruption.isRequested }
    if let snapshot { return try await measure(snapshotOf: snapshot, bench) }
    var subjects: [(name: String, measure: () async throws -> Throughput.Measurement?)] = []
    for transport in TransportKind.allCases {
      let title = transport.title + (transport == .http2 ? " with TLS" : "")
      subjects.append(("\(title), one shared client", { try await bench.cluster(transport, .shared) }))
      subjects.append(("\(title), a call for each put", { try await bench.cluster(transport, .calls) }))
    }
    subjects.append(("etcd, a call for each put", { try await bench.etcd(checksItself: false)?.0 }))
    subjects =
      [("bare log, 64 records in each sync", bench.log)] + subjects.filter { $0.name.contains(only ?? " ") }
    var found = subjects.map { _ in [Throughput.Measurement]() }
    for round in 1...rounds {
      for (place, subject) in subjects.enumerated() {
        Terminal.tell("round \(round): \(subject.name)\n")
        if let measurement = try await subject.measure() { found[place].append(measurement) }
        if Interruption.isRequested { throw Run.Interrupted() }
      }
    }
    let medians = found.map { $0.sorted { $0.perSecond < $1.perSecond }.dropFirst($0.count / 2).first }
    try Terminal.print(
      "| subject | puts/s | of the log | p50 | p99 | CPU per put: servers, clients | busy cores | limit |\n|---|---|---|---|---|---|---|---|\n"
        + zip(subjects, medians).map {
          "| \($0.name) | \($1.map { cells($0, log: medians[0]?.perSecond ?? 1) } ?? "not installed") |\n"
        }.joined())
    guard only == nil else { return }
    Terminal.tell("etcdctl check perf, which takes a minute\n")
    if let line = try await bench.etcd(checksItself: true)?.own {
      try Terminal.print(
        "\n`etcdctl check perf --load=xl` (1,000 clients, at most 15,000 puts/s, values of 1 KiB): \(line)\n")
    }
  }

  private func measure(snapshotOf mebibytes: Int, _ bench: Throughput) async throws {
    var table = "| round | phase | duration | elections | p50 | p99 | slowest | p99 against no snapshot |\n"
    table += "|---|---|---|---|---|---|---|---|\n"
    for round in 1...rounds {
      Terminal.tell("round \(round): a snapshot of \(mebibytes) MiB\n")
      let phases = try await bench.largeSnapshot(mebibytes: mebibytes)
      if Interruption.isRequested { throw Run.Interrupted() }
      for phase in phases {
        let times = [50, 99, 100].map { HumanFormat.duration(Int64(phase.latencies.percentile($0))) }
        let growth = phase.latencies.percentile(99) / phases[0].latencies.percentile(99)
        let cells =
          ["\(round)", phase.name, HumanFormat.duration(phase.duration.count), "\(phase.elections)"] + times
          + [String(format: "%.2f", growth)]
        table += "| \(cells.joined(separator: " | ")) |\n"
      }
    }
    try Terminal.print(table)
  }

  private func cells(_ found: Throughput.Measurement, log: Double) -> String {
    let busy = found.serverCores + found.clientCores
    let cores = ProcessInfo.processInfo.activeProcessorCount
    func time(_ nanoseconds: Double) -> String { HumanFormat.duration(Int64(nanoseconds)) }
    return [
      HumanFormat.count(UInt64(found.perSecond)), String(format: "%.1f %%", found.perSecond / log * 100),
      time(found.latencies.percentile(50)),
      time(found.latencies.percentile(99)),
      [found.serverCores, found.clientCores].map { time($0 / found.perSecond * 1e9) }.joined(separator: ", "),
      String(format: "%.2f of %ld", busy, cores),
      busy > 0.75 * Double(cores) ? "processors" : found.clientCores == 0 ? "fsync" : "fsync and round trips",
    ].joined(separator: " | ")
  }
}
#endif
