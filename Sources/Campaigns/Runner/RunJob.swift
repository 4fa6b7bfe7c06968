import FaultlineArtifacts
import FaultlineConsole
import FaultlineEngine
import FaultlineExecutor
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem

/// What a run collects, and which of its files are kept.
package struct RunOptions: Codable, Sendable {
  /// The directory for the files of runs; nil if none are kept.
  package var directory: String?
  package var keepsPasses = true
  package var rendersReport = true
  /// Whether a run that has passed gets a report too. That takes longer than the run, and can be done later.
  package var rendersPasses = true
  /// Whether files are compressed; nil to compress only large ones.
  package var gzips: Bool?
  package var collectsSpans = true
  package var collectsMetrics = true
  package var logsCalls = false
  package var diagnoses = true
  package var isQuiet = false

  package init(directory: String?) { self.directory = directory }
}

/// A run whose failure is diagnosed, and whose files are stored.
package struct RunJob: WorkerJob {
  package typealias Subject = Scenario

  package enum Output: Codable, Sendable {
    case finished(FinishedRun)
    case notStored(reason: String)

    /// Throws `CommandError` if the run's files could not be written.
    package func get() throws -> FinishedRun {
      switch self {
      case .finished(let run): return run
      case .notStored(let reason): throw CommandError(.inputOutput, reason)
      }
    }
  }

  package let subject: Int
  let seed: UInt64
  /// The command that reproduces the run.
  let replay: String
  let options: RunOptions
  /// The same run in another process, if the run is checked for determinism.
  var reference: DigestJob.Output?

  package init(subject: Int, seed: UInt64, replay: String, _ options: RunOptions) {
    self.subject = subject
    self.seed = seed
    self.replay = replay
    self.options = options
  }

  package func perform(on scenario: Scenario, while shouldContinue: @escaping () -> Bool) throws -> Output {
    try perform(on: scenario, watcher: nil, while: shouldContinue)
  }

  package func output(after loss: WorkerLoss) -> Output {
    .finished(FinishedRun(RunSummary(seed: seed, after: loss), symptom: loss.symptom.id))
  }

  /// Follows a run in the process of the command.
  struct Watcher {
    let display: ProgressDisplay
    let log: (([LogEntry]) -> Void)?
  }

  func perform(on scenario: Scenario, watcher: Watcher?, while shouldContinue: @escaping () -> Bool) throws
    -> Output
  {
    // Without its reference, the run could pass unchecked.
    if let lost = reference?.lostRun { return .finished(lost) }
    do {
      return .finished(try run(scenario, watcher, while: shouldContinue))
    } catch let error as RunStore.WriteError {
      return .notStored(reason: error.description)
    }
  }

  private func run(_ scenario: Scenario, _ watcher: Watcher?, while shouldContinue: @escaping () -> Bool) throws
    -> FinishedRun
  {
    let store = options.directory.map(RunStore.init)
    var plan = TelemetryPlan(
      scenario, spans: options.collectsSpans && store != nil, metrics: options.collectsMetrics && store != nil)
    plan.logsCalls = options.logsCalls
    let start = ContinuousClock.now
    let streamed = try store.flatMap { try streamingLog(of: scenario, in: $0) }
    if let streamed, watcher != nil, !options.isQuiet {
      Terminal.log("Until the run ends, its output is in \(streamed.path)\n")
    }
    let follow = watcher?.display.follow(scenario) ?? { _ in true }
    let goesOn = { shouldContinue() && !Interruption.isRequested }
    var result: RunResult
    do {
      defer { watcher?.display.clear() }
      result = try Run(scenario, seed: seed, telemetry: plan).perform(
        rendersReport: store != nil && options.rendersReport, progress: { follow($0) && goesOn() },
        log: watcher?.log,
        output: streamed?.append)
      if options.diagnoses { result = try result.diagnosed(while: goesOn) }
    } catch {
      if let streamed, Interruption.isRequested {
        // Without its record, the log is only kept for longer.
        try? streamed.keep()
        Terminal.log("The output up to the interruption was saved to \(streamed.path).\n")
      } else {
        streamed?.remove()
      }
      throw error
    }
    var run = FinishedRun(
      result.summary(version: Version.current, wall: start.elapsed, replay: replay), symptom: result.groupID)
    if let reference, reference.digest != run.summary.digest {
      run.summary.verdict = .nondeterminism
      run.summary.otherDigest = reference.digest
      run.summary.nondeterminismReason = result.nondeterminismReason ?? reference.nondeterminismReason
      run.symptom = Verdict.nondeterminism.rawValue
      run.lastCommonEvent = reference.lastCommonEvent(with: .init(result))
    }
    defer { streamed?.remove() }
    guard let store, options.keepsPasses || run.summary.verdict != .pass else { return run }
    let isLong = result.events > Run.maxRenderedEvents
    let rendersReport = options.rendersReport && (options.rendersPasses || run.summary.verdict != .pass)
    if rendersReport, isLong, !options.isQuiet {
      Terminal.log(
        "\(scenario.name) seed \(seed): \(HumanFormat.count(result.events, "event")) are too many "
          + "for an automatic report; use 'faultline report'\n")
    }
    run.summary.artifacts = try store.keep(
      result, run.summary, rendersReport: rendersReport && !isLong, gzips: options.gzips, while: goesOn)
    return run
  }

  /// Creates the file that receives the output of real processes during the run.
  private func streamingLog(of scenario: Scenario, in store: RunStore) throws -> StreamingOutputLog? {
    guard scenario.cluster.program.kind.usesRealProcesses else { return nil }
    guard !Interruption.isRequested else { throw Interrupted() }
    return try StreamingOutputLog(in: store, scenario: scenario.name, seed: seed, processes: scenario.processNames)
  }
}

/// A run of which only the verdict and the digests are needed.
package struct DigestJob: WorkerJob {
  package typealias Subject = Scenario

  package struct Output: Codable, Sendable {
    var verdict: Verdict
    var digest = ""
    var nondeterminismReason: String?
    /// The number of events at each checkpoint, and the digest there.
    private var events: [UInt64] = []
    private var digests: [String] = []
    /// Nil if the run finished.
    var lostRun: FinishedRun?

    init(_ result: RunResult) {
      verdict = result.verdict
      digest = result.digest.hexadecimal
      nondeterminismReason = result.nondeterminismReason
      events = result.checkpoints.map(\.events)
      digests = result.checkpoints.map(\.digest.hexadecimal)
    }

    fileprivate init(lost run: FinishedRun) {
      verdict = run.summary.verdict
      lostRun = run
    }

    /// Returns the number of events at the last checkpoint before two runs diverge, or 0 if no checkpoint matches.
    func lastCommonEvent(with other: Output) -> UInt64 {
      events.prefix(zip(digests, other.digests).prefix { $0 == $1 }.count).last ?? 0
    }
  }

  package let subject: Int
  let seed: UInt64
  /// Whether the expectations are checked, which can take longer than the run.
  var hasChecks = true

  package func perform(on scenario: Scenario, while shouldContinue: @escaping () -> Bool) throws -> Output {
    let run = Run(hasChecks ? scenario : scenario.withoutChecks, seed: seed, telemetry: .off)
    return Output(try run.perform(progress: { _ in shouldContinue() }))
  }

  package func output(after loss: WorkerLoss) -> Output {
    Output(lost: FinishedRun(RunSummary(seed: seed, after: loss), symptom: loss.symptom.id))
  }
}

extension WorkerJob where Subject == Scenario {
  package static func readSubject(_ text: String) throws -> Scenario {
    try ScenarioReader.read(text: text, file: "<job>")
  }
}
