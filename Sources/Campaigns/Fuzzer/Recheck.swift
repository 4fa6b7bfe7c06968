/// The runs that find out whether a known finding still reproduces: its own schedules, and then nearby ones.
package struct Recheck: Sendable {
  /// How many times the required number of runs may be tried. Other runs are inconclusive, or end at other findings.
  private static let maxAttemptsPerPass = 3
  /// If no fault has an effect in this many runs, the program no longer makes the calls that triggered the faults.
  private static let runsToTestTriggers = 5

  package let id: String
  private let check: String?
  private let causes: [String]
  /// The schedules that failed before, each with the index of its sweep point.
  let schedules: [(point: Int, trial: StoredTrial)]
  /// The number of passes that end the recheck.
  package let required: Int
  private var started = 0
  private var finished = 0
  private var triggersFire = false
  package private(set) var passes = 0
  package private(set) var isReproduced = false

  /// - Parameters:
  ///   - check: the check that a run must make to count; see `Symptom.check`.
  ///   - causes: the faults under which the finding occurs; see `FaultAction.causes`.
  package init(
    id: String, check: String? = nil, causes: [String] = [], schedules: [(point: Int, trial: StoredTrial)],
    required: Int
  ) {
    self.id = id
    self.check = check
    self.causes = causes
    self.schedules = schedules
    self.required = required
  }

  /// Whether another run should start now. A finding usually reproduces at once, so the number of runs in progress
  /// grows only slowly.
  var isDue: Bool {
    let running = started - finished
    return !schedules.isEmpty && !isReproduced && passes + running < required && running <= finished / 2
      && started < required * Self.maxAttemptsPerPass
  }

  mutating func job(_ number: Int) -> FuzzJob {
    let (point, trial) = schedules[started % schedules.count]
    let widensTriggers = finished >= Self.runsToTestTriggers && !triggersFire
    let recipe: FuzzJob.Recipe =
      started < schedules.count ? .replay(trial) : .nearby(trial, widensTriggers: widensTriggers)
    var job = FuzzJob(number: number, point: point, recipe: recipe, seed: UInt64(number))
    job.recheck = id
    started += 1
    return job
  }

  /// Takes note of any run of the current version of the program.
  package mutating func observe(_ record: TrialRecord) {
    // Under other faults, the symptom may belong to another finding.
    if record.shows(id), record.recheck == id || causes.allSatisfy(record.causes.contains) { isReproduced = true }
    guard record.recheck == id else { return }
    finished += 1
    started = max(started, finished)
    if finished <= Self.runsToTestTriggers, record.hadFault { triggersFire = true }
    // A run with another finding is evidence too, if all of its checks were made.
    let needsFaults = schedules.contains { !$0.trial.faults.isEmpty }
    if record.hasMade(check), record.hadFault || !needsFaults, !record.shows(id) { passes += 1 }
  }
}
