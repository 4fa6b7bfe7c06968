import ArgumentParser
import FaultlineExecutor
import FaultlinePrimitives
import FaultlineScenarioLanguage

/// The options that `run`, `sweep`, `hunt` and `crashes` share.
package struct CampaignArguments: ParsableArguments {
  package enum Engine: String, ExpressibleByArgument, CaseIterable { case local, slurm }

  package enum Start: EnumerableFlag {
    case resume, fresh

    package static func help(for value: Start) -> ArgumentHelp? {
      switch value {
      case .resume:
        "Keep the results in the output directory, and add the missing ones. The default, except for `run`."
      case .fresh: "Discard the results in the output directory, and start over."
      }
    }
  }

  private static let maxShards = 1_000

  @Option(
    name: .customLong("for"),
    help: ArgumentHelp("Stop after this much wall-clock time, including shrinking.", valueName: "time"))
  package var time: TimeSpan?

  @OptionGroup package var jobs: Jobs

  @Flag(help: "Stop at the first failure.")
  package var failFast = false

  @Flag package var start: Start?

  @OptionGroup package var output: ReportArguments

  @Flag(help: "Write no HTML reports of runs, and do not shrink failures.")
  package var noReport = false

  @Option(help: ArgumentHelp("Run only shard K of N; `faultline merge` combines the shards.", valueName: "k/n"))
  package var shard: ShardName?

  @Option(help: "Where to execute the runs: on this machine, or as a Slurm job array.")
  package var engine = Engine.local

  @Option(help: ArgumentHelp("With Slurm: the number of shards, each of which uses one core.", valueName: "n"))
  package var shards: Int?

  @Option(
    parsing: .unconditionalSingleValue,
    help: ArgumentHelp(
      "With Slurm: pass this option to sbatch, such as --partition=long; may be repeated.", valueName: "option"))
  package var sbatch: [String] = []

  /// Makes the command run one shard of itself, as a task of a Slurm job array.
  @Option(help: .private)
  package var slurmTask: ShardName?

  package init() {}

  /// Whether the options make sense only if results are stored.
  package var needsStore: Bool { start == .resume || shard != nil || engine == .slurm }

  package var deadline: ContinuousClock.Instant? { time.map { .now + $0.duration } }

  package func validate() throws {
    guard engine == .slurm else {
      if shards != nil || !sbatch.isEmpty { throw ValidationError("--shards and --sbatch require --engine slurm") }
      return
    }
    if shard != nil || jobs.jobs != nil {
      throw ValidationError("\(shard == nil ? "--jobs" : "--shard") and --engine slurm are mutually exclusive")
    }
    guard (1...Self.maxShards).contains(shards ?? 1) else {
      throw ValidationError("--shards must be from 1 to \(Self.maxShards)")
    }
  }
}

/// The options for printing the results of a campaign.
package struct ReportArguments: ParsableArguments {
  @Option(help: "The output format. JSON is one object on one line; `run` prints one for each run.")
  package var format = RunCommand.Format.text

  @Option(help: ArgumentHelp("Also write a JUnit report to this file.", valueName: "file"))
  package var junit: String?

  @Flag(help: "Print only what did not pass. JSON output stays complete.")
  package var quiet = false

  package init() {}
}

/// A positive duration argument, such as `60s` or `1m30s`.
package struct TimeSpan: ExpressibleByArgument, Hashable, Sendable {
  package let nanoseconds: Nanoseconds
  private let text: String

  package init?(argument: String) {
    guard let length = Quantity.duration(argument), length > .zero else { return nil }
    nanoseconds = length
    text = argument
  }

  package var duration: Duration { .nanoseconds(nanoseconds.count) }
  package var defaultValueDescription: String { text }
}

/// A shard argument, such as `3/16`. The range is validated by `shard()`, not during parsing.
package struct ShardName: ExpressibleByArgument, Hashable, Sendable {
  let number: Int
  let count: Int

  package init?(argument: String) {
    let parts = argument.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 2, let number = Int(parts[0]), let count = Int(parts[1]) else { return nil }
    self.number = number
    self.count = count
  }

  /// Returns the validated shard. Throws `CommandError` if the number or count is out of range.
  package func shard() throws -> Shard {
    if let shard = Shard(number: number, count: count) { return shard }
    let expected =
      (1...Shard.limit).contains(count) ? "1/\(count) to \(count)/\(count)" : "1 to \(Shard.limit) shards"
    throw CommandError(.badInput, "--shard: found \(number)/\(count); expected \(expected)")
  }
}
