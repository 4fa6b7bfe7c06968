#if Live
import ArgumentParser
import FaultlineArtifacts
import FaultlineCommand
import FaultlineLive
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineSystem
import FaultlineText
import Foundation

struct ScenarioOptions: ParsableArguments {
  @Argument(
    help: "The scenario files, or directories of scenarios, to run.",
    completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Option(help: "Override the scenario's seed, which determines the faults and operations.")
  var seed: UInt64?

  @Option(help: ArgumentHelp("Override a scenario value; may be repeated.", valueName: "key=value"))
  var set: [String] = []

  @Option(
    help: ArgumentHelp("The output directory, which also holds the nodes' data during a run.", valueName: "dir"))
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

  /// Checks a live run against its expectations, writes its output files, and returns its summary.
  func evaluateAndStore(_ run: LiveRun) throws -> RunSummary {
    if Interruption.isRequested { throw Run.Interrupted() }
    let (result, trace) = try run.evaluate()
    let store = RunStore(root: out)
    let directory = store.directory(
      scenario: result.scenario.name, seed: result.seed, digest: result.digest.hexadecimal)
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
      Each node is a process on loopback, and each directed link has a proxy. Scenario features that require \
      simulation are listed before the run and make it inconclusive. Live runs are not deterministic, but \
      'faultline replay' reproduces one from its run directory.
      """)

  enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

  @OptionGroup var options: ScenarioOptions

  @Option(help: "The output format: text, or one JSON summary object per run.")
  var format = Format.text

  func run() async throws {
    var worst = Verdict.pass
    for live in try options.read() {
      let scenario = live.scenario
      Terminal.log(
        "faultline-live \(Version.current): \(scenario.name), \(HumanFormat.duration(scenario.duration.count)) of real time\n"
      )
      Terminal.log("Unlike in a simulation, \(live.differences.joined(separator: "; ")).\n")
      if !live.omissions.isEmpty {
        Terminal.log("The run cannot pass because it omits \(live.omissions.joined(separator: "; ")).\n")
      }
      let display = ProgressDisplay(isOn: true, runs: 1, logs: true)
      let summary: RunSummary
      do {
        defer { display.clear() }
        summary = try options.evaluateAndStore(await options.perform(live, display))
      }
      let (style, width) = Terminal.format(of: STDOUT_FILENO)
      try Terminal.write(
        format == .json ? summary.summaryLine() : Array(SummaryText.text(summary, style: style, width: width).utf8))
      worst = min(worst, summary.verdict)
    }
    if worst != .pass { throw ExitCode(worst.exitCode) }
  }
}

struct Parity: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Run scenarios live and simulated, and compare the results in a Markdown table.",
    discussion: """
      Each cell shows, in milliseconds, the median and range over \(ParityTable.seeds) simulated seeds, then a slash \
      and each live result, in bold if it is outside that range. Faults unsupported in live runs are omitted from both.
      """)

  @OptionGroup var options: ScenarioOptions

  @Option(help: "The number of live runs of each scenario, with consecutive seeds.")
  var runs: UInt64 = 1

  func validate() throws {
    guard (1...ParityTable.seeds).contains(runs) else {
      throw ValidationError("--runs must be from 1 to \(ParityTable.seeds)")
    }
  }

  func run() async throws {
    let scenarios = try options.read()
    let display = ProgressDisplay(isOn: true, runs: UInt64(scenarios.count) * runs, logs: true)
    let table = ParityTable(scenarios)
    try Terminal.print(table.header)
    for live in scenarios {
      var summaries: [RunSummary] = []
      for run in 0..<runs {
        summaries.append(try await options.evaluateAndStore(options.perform(live.advancingSeed(by: run), display)))
        display.finishRun()
      }
      let row = try await table.row(live, summaries)
      display.clear()
      try Terminal.print(row)
    }
  }
}

struct Bench: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Benchmark puts on three nodes with fsync, compared with the raw write-ahead log and etcd.",
    discussion:
      "64 clients write 100-byte values. The benchmarks are interleaved, and the table shows the median round of each."
  )

  @Option(help: ArgumentHelp("The duration of each benchmark in each round.", valueName: "time"))
  var duration = TimeSpan(argument: "5s")!

  @Option(help: "The number of times to run each benchmark.")
  var rounds = 3

  @Option(help: ArgumentHelp("A directory for temporary data on the disk under test.", valueName: "dir"))
  var data = "results/runs"

  @Option(
    help: ArgumentHelp(
      "Run only the benchmarks whose name contains this string, plus the raw log baseline.", valueName: "text"))
  var only: String?

  @Option(
    help: ArgumentHelp(
      "Measure only put latency during a snapshot of this many MiB (1 to 2048). Needs 12 times as much memory.",
      valueName: "size"))
  var snapshot: Int?

  func validate() throws {
    guard (1...2_048).contains(snapshot ?? 1) else { throw ValidationError("--snapshot must be from 1 to 2048") }
    guard rounds >= 1, duration.nanoseconds >= .milliseconds(100) else {
      throw ValidationError("--rounds must be at least 1, and --duration at least 100ms")
    }
  }

  func run() async throws {
    Interruption.listen()
    let bench = ThroughputBenchmark(in: data, for: duration.nanoseconds) { Interruption.isRequested }
    if let snapshot { return try await measure(snapshotOf: snapshot, bench) }
    var benchmarks: [(name: String, measure: () async throws -> ThroughputBenchmark.Measurement?)] = []
    for transport in TransportKind.allCases {
      let title = transport.title + (transport == .http2 ? " with TLS" : "")
      benchmarks.append(("\(title), one shared client", { try await bench.cluster(transport, .shared) }))
      benchmarks.append(("\(title), one call per put", { try await bench.cluster(transport, .calls) }))
    }
    benchmarks.append(("etcd, one call per put", { try await bench.etcd(runsCheckPerf: false)?.0 }))
    benchmarks =
      [("raw log, 64 records per sync", bench.log)] + benchmarks.filter { $0.name.contains(only ?? " ") }
    var found = benchmarks.map { _ in [ThroughputBenchmark.Measurement]() }
    for round in 1...rounds {
      for (index, benchmark) in benchmarks.enumerated() {
        Terminal.log("round \(round): \(benchmark.name)\n")
        if let measurement = try await benchmark.measure() { found[index].append(measurement) }
        if Interruption.isRequested { throw Run.Interrupted() }
      }
    }
    let medians = found.map { $0.sorted { $0.perSecond < $1.perSecond }.dropFirst($0.count / 2).first }
    try Terminal.print(
      "| benchmark | puts/s | vs. raw log | p50 | p99 | CPU per put: servers, clients | busy cores | bottleneck |\n|---|---|---|---|---|---|---|---|\n"
        + zip(benchmarks, medians).map {
          "| \($0.name) | \($1.map { cells($0, log: medians[0]?.perSecond ?? 1) } ?? "not installed") |\n"
        }.joined())
    guard only == nil else { return }
    Terminal.log("running etcdctl check perf, which takes a minute\n")
    if let line = try await bench.etcd(runsCheckPerf: true)?.own {
      try Terminal.print(
        "\n`etcdctl check perf --load=xl` (1,000 clients, at most 15,000 puts/s, values of 1 KiB): \(line)\n")
    }
  }

  private func measure(snapshotOf mebibytes: Int, _ bench: ThroughputBenchmark) async throws {
    var table = "| round | phase | duration | elections | p50 | p99 | slowest | p99 vs. no snapshot |\n"
    table += "|---|---|---|---|---|---|---|---|\n"
    for round in 1...rounds {
      Terminal.log("round \(round): a snapshot of \(mebibytes) MiB\n")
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

  private func cells(_ found: ThroughputBenchmark.Measurement, log: Double) -> String {
    let busy = found.serverCores + found.clientCores
    let cores = ProcessInfo.processInfo.activeProcessorCount
    func time(_ nanoseconds: Double) -> String { HumanFormat.duration(Int64(nanoseconds)) }
    return [
      HumanFormat.count(UInt64(found.perSecond)), String(format: "%.1f %%", found.perSecond / log * 100),
      time(found.latencies.percentile(50)),
      time(found.latencies.percentile(99)),
      [found.serverCores, found.clientCores].map { time($0 / found.perSecond * 1e9) }.joined(separator: ", "),
      String(format: "%.2f of %ld", busy, cores),
      busy > 0.75 * Double(cores) ? "CPU" : found.clientCores == 0 ? "fsync" : "fsync and round trips",
    ].joined(separator: " | ")
  }
}
#endif
