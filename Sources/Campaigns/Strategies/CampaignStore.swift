import FaultlineConsole
import FaultlineExecutor
import FaultlineProcesses
import FaultlineStore
import FaultlineText
import Foundation

/// The options that all campaigns share.
package struct CampaignOptions {
  package var directory: String
  package var workers: WorkerLimits
  package var deadline: ContinuousClock.Instant?
  package var failsFast = false
  /// Whether to discard the stored results.
  package var isFresh = false
  /// Whether the command makes no runs, and only reports the stored ones. It then never drops any.
  package var onlyReports = false
  package var shard = Shard.whole
  package var isQuiet = false
  /// Whether failures are reproduced, shrunk, and given an HTML report.
  package var writesReports = true
  /// Nil to run on this machine.
  package var slurm: Slurm?
  /// The files that the command writes outside of `directory`.
  package var reports: [String] = []

  package init(directory: String, workers: WorkerLimits) {
    self.directory = directory
    self.workers = workers
  }

  var outputs: [String] { [directory] + reports }

  func log(_ message: @autoclosure () -> String) { if !isQuiet { Terminal.log(message() + "\n") } }

  /// Says how to go on after a campaign that ended early.
  func log(_ stop: Executor.Stop) {
    switch stop {
    case .complete: break
    case .interrupted: Terminal.log("Interrupted; finished runs are kept. Rerun the command to resume.\n")
    case .outOfTime: log("The time limit is reached. Rerun the command to resume.")
    case .stopped: log("Stopped at the first failure. Rerun the command to resume.")
    }
  }
}

/// The stored runs are no evidence for the present scenario, and the command is not one that replaces them.
struct OutdatedRuns: Error {
  let change: String
}

/// The locked store of a running campaign. It keeps only results that are valid for the current version of each system
/// under test, and writes new ones in batches. If a batch is lost, its runs are repeated when the campaign resumes.
final class CampaignStore {
  private static let maxBatch = 1_000
  private static let flushInterval = Duration.milliseconds(200)

  let options: CampaignOptions
  private(set) var results: ResultSet
  private let lock: DirectoryLock
  private var systems: [Int64: (scenario: String, system: SystemUnderTest)] = [:]
  private var accesses: [Int64: [FileAccess]] = [:]
  private var rows: [ResultSet.Finished] = []
  private var lastFlush = ContinuousClock.now

  init(_ kind: ResultSet.Kind, _ options: CampaignOptions) throws {
    self.options = options
    lock = try DirectoryLock(options.directory)
    // The results of another command are rejected below, and not discarded.
    if options.isFresh, (try? ResultSet.open(options.directory).kind()) ?? kind == kind {
      try ResultSet.remove(in: options.directory)
    }
    results = try ResultSet.openOrCreate(options.directory, kind: kind)
  }

  /// Registers a scenario, and discards the runs that come from another version of it or of its programs. Those of
  /// another Faultline become `EarlierRuns`.
  ///
  /// - Parameters:
  ///   - replacesPlan: whether another scenario of the same name is an earlier version. Otherwise it is an error.
  ///   - willDiscard: called before runs stop counting.
  /// - Returns: the scenario's ID in the store.
  func enter(
    _ plan: PlannedSet, _ system: SystemUnderTest?, replacesPlan: Bool = false, willDiscard: () throws -> Void = {}
  ) throws -> Int64 {
    try system?.record(FileAccessLog.take())
    let stored = try results.sets().first { $0.set.scenario == plan.scenario }?.set
    let isOtherPlan = stored?.difference(from: plan) != nil
    // This throws the error that names the difference.
    if isOtherPlan, !replacesPlan { return try results.enter(plan) }
    let otherBuild = stored.flatMap { ($0.version, $0.build) == (plan.version, plan.build) ? nil : $0.version }
    var change =
      try otherBuild.map { "The runs are from another build of Faultline (\($0.sanitizedLine))" }
      ?? results.version(of: plan.scenario).flatMap { system?.resume(from: $0) }
    if isOtherPlan { change = change ?? "The scenario, an option or the baseline run has changed" }
    if let change {
      guard !options.onlyReports else { throw OutdatedRuns(change: change) }
      let fate = otherBuild == nil ? "are discarded" : "are kept, but do not count"
      Terminal.log("\(change), so the results of '\(plan.scenario)' in \(options.directory) \(fate).\n")
      try willDiscard()
      if let otherBuild {
        try EarlierRuns(of: plan.scenario, in: results).addPresentRuns(of: otherBuild)
      } else {
        try results.forget(plan.scenario)
      }
    }
    let set = try results.enter(plan)
    guard let system else { return set }
    // A worker that crashed or hung could not report which files its run used.
    _ = try results.deleteUnfinishedRuns(set)
    try results.store(system.version, of: plan.scenario)
    systems[set] = (plan.scenario, system)
    return set
  }

  func add(_ row: ResultSet.Finished, accesses used: [FileAccess]) throws {
    accesses[row.set, default: []] += used
    rows.append(row)
    if rows.count >= Self.maxBatch { try flush() }
  }

  /// Stores the input files that the runs accessed, and then their results.
  ///
  /// - Throws: `CommandError` if a system under test has changed since the command began.
  func flush() throws {
    lastFlush = .now
    for (set, used) in accesses {
      guard let (scenario, system) = systems[set], try !system.record(used).isEmpty else { continue }
      try results.store(system.version, of: scenario)
    }
    accesses = [:]
    try results.keep(rows)
    rows.removeAll(keepingCapacity: true)
  }

  /// Does the same for the runs that this process has made itself.
  func checkInputs(of set: Int64) throws {
    accesses[set, default: []] += FileAccessLog.take()
    try flush()
  }

  /// Runs a strategy in worker processes.
  ///
  /// - Parameter tick: called several times a second; returns false when the time is up.
  func run<S: Strategy>(_ strategy: inout S, subject: @escaping (Int) -> String, tick: @escaping () -> Bool) throws
    -> Executor.Stop
  where S.Job: WorkerJob, S.Output == S.Job.Output {
    let executor = Executor(
      until: options.deadline,
      tick: { [self] in
        if ContinuousClock.now - lastFlush >= Self.flushInterval { try flush() }
        return tick()
      })
    let stop = try executor.run(&strategy, on: WorkerProcesses<S.Job>(options.workers, subject: subject))
    try flush()
    return stop
  }

  /// Lets Slurm run the shards of the command, and continues with their merged results.
  func run(on slurm: Slurm) throws -> Executor.Stop {
    try flush()
    let stop = try slurm.run(options)
    results = try ResultSet.open(options.directory, readOnly: false)
    return stop
  }
}
