import ArgumentParser
import FaultlineRun
import FaultlineRunner
import FaultlineStrategies

/// `faultline worker`: a worker process of a campaign.
struct WorkerCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "worker", abstract: "Perform the jobs of a campaign.", shouldDisplay: false)

  @Argument(help: "The type of the jobs.")
  var jobs: String

  @Option(help: "Maximum address space in bytes.")
  var memory: UInt64?

  /// Performs jobs until the parent process ends.
  func run() throws {
    guard let type = workerJobs.first(where: { $0.name == jobs }) else {
      throw ValidationError("unknown type of job '\(jobs)'")
    }
    FreedMemory.keepForNextRun()
    try type.serve(memory: memory)
  }
}

/// `faultline twin`: prints the event log of a run, which `--twice` compares with that of another process.
struct SecondProcessCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "twin", abstract: "Print the events of a run for 'run --twice'.", shouldDisplay: false)

  @Argument var path: String
  @Option var seed: UInt64
  @OptionGroup var settings: Settings
  @Option var eventsAfter: UInt64

  func run() async throws {
    let file = try ScenarioFiles.read([path], settings: settings.texts)[0]
    try Divergence.printEvents(of: PlannedRun(file: file, seed: seed), after: eventsAfter)
  }
}
