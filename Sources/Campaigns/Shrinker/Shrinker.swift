import FaultlineEngine
import FaultlineExecutor
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios

/// Minimizes a failing scenario while preserving its `Symptom`: fewer faults, operations and nodes,
/// simpler parameters, a shorter run. Based on "Simplifying and Isolating Failure-Inducing Input", Zeller and
/// Hildebrandt, 2002.
///
/// Candidates run in order, several at a time, and the first one that fails is taken. The number of parallel runs
/// affects only the duration, and not the result.
package struct Shrinker {
  /// The size of a scenario, for comparison before and after shrinking.
  package struct Size: Hashable, Codable, Sendable {
    package let faults: Int
    package let operations: Int
    package let nodes: Int
    private let durationNS: Int64

    package var duration: Nanoseconds { Nanoseconds(durationNS) }

    init(_ result: RunResult) {
      // A repeating fault counts once for each occurrence.
      faults = result.recording.faults.reduce(0) { $0 + ($1.timed ? 1 : $1.occurrences.count) }
      operations = result.plannedInvocations.count
      nodes = result.scenario.cluster.nodes.count
      durationNS = result.scenario.duration.count
    }
  }

  /// The progress of the search.
  package struct Progress: Sendable {
    package let size: Size
    package let runs: Int
    /// The name of the current shrinking stage, such as `faults`.
    package let stage: String
  }

  /// What a shrinker needs from its caller.
  package struct Control {
    /// The number of parallel runs.
    package var jobs: Int
    /// Whether candidates run in worker processes. Only Faultline's own executables can start them.
    package var usesProcesses = false
    /// Returns false to end the search with the best result so far.
    package var hasTime: () -> Bool
    /// Returns true to cancel even the last runs, which `hasTime` does not limit.
    package var isInterrupted: () -> Bool = { false }
    package var onProgress: (Progress) -> Void = { _ in }
    /// Returns a candidate as a scenario file would give it; nil if it is invalid.
    package var validate: @Sendable (Scenario) -> Scenario? = { $0.validated }

    package init(jobs: Int, hasTime: @escaping () -> Bool = { true }) {
      self.jobs = jobs
      self.hasTime = hasTime
    }
  }

  package let before: Size
  /// The smallest run so far that reproduces the target failure. The run's seed is stored in its scenario.
  var best: FailingRun
  package private(set) var runs = 1
  /// Whether the result is 1-minimal: no single fault, operation or pinned choice can be removed.
  package internal(set) var isMinimal = false

  private var test: CandidateTest
  private let workers: WorkerProcesses<CandidateJob>?
  let control: Control
  /// Whether the failure no longer depends on the seed.
  package private(set) var isPinned = false
  private var triesOtherSeeds = true
  var hasResolvedFaults = false
  /// The hashes of candidates that did not reproduce the failure.
  private var refuted: Set<String> = []

  /// Creates a shrinker, and runs the scenario once to identify the failure to preserve.
  ///
  /// - Parameter symptom: the ID of the symptom to preserve; nil for the one that the verdict describes.
  /// - Returns: nil if the run does not fail in that way, or was interrupted.
  package init?(_ scenario: Scenario, seed: UInt64, symptom: String? = nil, _ control: Control) {
    var scenario = scenario
    scenario.seed = seed
    scenario.sweep = nil
    scenario.finding = nil
    guard let result = try? Run(scenario, telemetry: .off).perform(progress: { _ in !control.isInterrupted() }),
      let position = result.symptoms.firstIndex(where: { symptom.map($0.matches) ?? true })
    else { return nil }
    var target = result.symptoms[position]
    if let symptom {
      target.id = symptom
      target.alternative = nil
    }
    test = CandidateTest(symptom: target, position: position, budget: max(result.events * 3, 100_000))
    best = FailingRun(result)
    before = best.outline.size
    self.control = control
    var limits = WorkerLimits(count: control.jobs)
    limits.retriesCrashes = true
    // The first candidate that fails makes the later ones useless.
    limits.maxQueuedJobs = 2
    workers = control.usesProcesses ? WorkerProcesses(limits) : nil
  }

  /// Whether a run shows the failure that must be preserved.
  package func isSameFailure(_ result: RunResult) -> Bool { test.isSameFailure(result) }

  /// The smallest failing run. It is repeated here if a worker process made it; nil if that is interrupted.
  package var result: RunResult? {
    guard best.result == nil, !control.isInterrupted() else { return best.result }
    best.result = try? Run(best.scenario, telemetry: .off).perform(progress: { _ in !control.isInterrupted() })
    return best.result
  }

  /// The same for a stage that needs the details of the run; nil if the time is up.
  var details: RunResult? { shouldContinue ? result : nil }

  var usesRealProcesses: Bool { best.scenario.cluster.program.kind.usesRealProcesses }

  var shouldContinue: Bool { !control.isInterrupted() && control.hasTime() }

  package var scenario: Scenario { best.scenario }
  package var size: Size { best.outline.size }
  /// Describes the failure of the smallest run.
  package var sentence: String { best.outline.sentence }

  /// Shrinks the scenario until it is minimal or `shouldContinue` returns false. Required final reads are never
  /// removed, because without them the shrunk scenario would be inconclusive rather than pass once the bug is
  /// fixed.
  package mutating func shrink() {
    let original = best.scenario
    minimizeAll()
    finish(with: best.scenario.withFaultsNumbered)
    if let longer = best.scenario.withFinalReads(of: original) { finish(with: longer) }
  }

  /// Tries one last simplified version of the scenario, even if the time budget is exhausted.
  private mutating func finish(with candidate: Scenario) {
    guard !control.isInterrupted(), candidate != best.scenario else { return }
    if let (_, result) = attempt([candidate], hasTimeLimit: false, untilOne: true).first { best = result }
  }

  private mutating func minimizeAll() {
    keepFailedExpectation()
    isolateEpisode()
    truncateAfterFailure()
    resolveFaults()
    // Retry, because a repeating fault with required late occurrences could not be truncated before.
    truncateAfterFailure()
    pinRandomizedSettings()
    // This needs many other seeds, and a run with real processes takes a second.
    if !usesRealProcesses {
      minimizeFaultsIfRare()
      trimStart()
    }
    while shouldContinue {
      let start = best.scenario
      truncateAfterFailure()
      minimizeFaults()
      resolveFaults()
      truncateAfterFailure()
      minimizeOperations()
      truncateAfterFailure()
      simplifyParameters()
      removeNodes()
      simplifyFaults()
      minimizeChoices()
      guard best.scenario != start else {
        // If the scenario does not round-trip through YAML, no candidate was run.
        isMinimal = shouldContinue && control.validate(start) != nil
        return
      }
    }
  }

  /// Minimizes a long list of faults using only the original seed, if a sample of other seeds does not reproduce
  /// the failure. For such a rare failure, trying extra seeds would only multiply the number of runs per candidate.
  mutating func minimizeFaultsIfRare() {
    guard best.scenario.faults.count > 8 else { return }
    let own = best
    defer { triesOtherSeeds = true }
    triesOtherSeeds = acceptFirst(reseeded(own.scenario, 32), "other seeds") != nil
    best = own
    if !triesOtherSeeds { minimizeFaults() }
  }

  /// Pins the random choices that the failure depends on, so that it reproduces with any seed. The first candidates
  /// are election timeouts, which writes survive crashes, and operation arrival times. If pinning these is not
  /// enough, message and sync outcomes are pinned too. Choices that the failure does not need stay random.
  package mutating func pin() {
    guard let run = details else { return }
    let unpinned = best
    let basic = run.withFixedChoices
    let plain = run.withFixedEnvironment(isPlain: true)
    let full = run.withFixedEnvironment(isPlain: false)
    let candidates = [basic, basic.withoutRetryJitter, plain.withoutRetryJitter, full.withoutRetryJitter].flatMap {
      [$0, $0.renumbered(run)]
    }
    test.witnesses = (1...4).map { unpinned.scenario.seed &+ $0 }
    refuted = []
    while shouldContinue {
      if acceptFirst([unpinned.scenario], "other seeds") == nil, acceptFirst(candidates, "fixed choices") == nil {
        break
      }
      minimizeChoices()
      // If there is a seed without the failure, a choice was removed too early. The seed becomes a witness and the
      // search is repeated.
      guard let other = counterexample() else {
        isPinned = shouldContinue
        break
      }
      test.witnesses.append(other)
      best = unpinned
    }
    if !isPinned {
      best = unpinned
      test.witnesses = []
    }
  }

  /// Reruns the smallest scenario found so far with seeds 1 to 50, and returns the first seed that does not
  /// reproduce the failure. Returns nil if every seed reproduces it.
  private mutating func counterexample() -> UInt64? {
    let seeds = (1...50).map { UInt64($0) }
    let failing = failingSeeds(of: best.scenario, among: seeds)
    return shouldContinue ? seeds.first { !failing.contains($0) } : nil
  }

  // MARK: Running candidates

  /// Runs the candidates in order, accepts the first that reproduces the target failure, and returns its index.
  mutating func acceptFirst(_ candidates: [Scenario], _ stage: String) -> Int? {
    guard shouldContinue else { return nil }
    let found = attempt(candidates, hasTimeLimit: true, untilOne: true).first
    if let found { best = found.result }
    control.onProgress(Progress(size: size, runs: runs, stage: stage))
    return found?.index
  }

  /// Returns the seeds with which a scenario reproduces the failure, as far as there is time to try them.
  mutating func failingSeeds(of scenario: Scenario, among seeds: [UInt64]) -> [UInt64] {
    let own = exchange(&test.witnesses, with: [])
    defer { test.witnesses = own }
    let candidates = seeds.map { seed in scenario.changed { $0.seed = seed } }
    return attempt(candidates, hasTimeLimit: true, untilOne: false).map { seeds[$0.index] }
  }

  /// Runs candidates in order, and returns those that are valid and reproduce the failure.
  private mutating func attempt(_ candidates: [Scenario], hasTimeLimit: Bool, untilOne: Bool) -> [(
    index: Int, result: FailingRun
  )] {
    let current = untilOne && test.witnesses.isEmpty ? best.scenario : nil
    let fresh = candidates.indices.lazy.filter { candidates[$0] != current }
    let executor = Executor(isInterrupted: control.isInterrupted, tick: hasTimeLimit ? control.hasTime : { true })
    let test = test
    let refuted = refuted
    let validate = control.validate
    var found: [(index: Int, result: FailingRun)] = []
    func observe(_ run: FailingRun?, index: Int, key: String?) -> Bool {
      runs += 1
      if let run { found.append((index, run)) } else if let key { self.refuted.insert(key) }
      return run == nil || !untilOne
    }
    // A job throws only if it is canceled, and then its result is not observed.
    if let workers {
      let jobs = fresh.map { index in
        let text = ScenarioWriter.yaml(candidates[index])
        let key = Scenario.fingerprint(text: Array(text.utf8), seed: candidates[index].seed)
        return CandidateJob(index: index, key: key, scenario: refuted.contains(key) ? "" : text, test: test)
      }
      _ = try? executor.run(jobs, on: workers) { outline, job in
        let run = outline.flatMap { outline in validate(candidates[job.index]).map { FailingRun($0, outline) } }
        return observe(run, index: job.index, key: job.key)
      }
      return found
    }
    _ = try? executor.run(fresh, threads: control.jobs) { index, shouldContinue -> (key: String?, RunResult?) in
      guard let scenario = validate(candidates[index]) else { return (nil, nil) }
      let key = scenario.fingerprint(seed: scenario.seed)
      return (key, refuted.contains(key) ? nil : try test.perform(on: scenario, while: shouldContinue))
    } observe: { output, index in
      observe(output.1.map(FailingRun.init), index: index, key: output.key)
    }
    return found
  }

  /// The number of alternative seeds to try when a candidate scenario does not fail with its original seed.
  /// Removing an item changes later random choices, so the candidate may still fail with another seed. The shorter
  /// the run, the more seeds are tried.
  private var otherSeeds: UInt64 {
    guard triesOtherSeeds, !usesRealProcesses, test.witnesses.isEmpty else { return 0 }
    return min(32, max(2, test.budget / max(1, best.outline.events) * 2))
  }

  /// The number of candidate scenarios in a batch. The whole batch is tried with the original seed before any
  /// candidate is retried with other seeds.
  private static let window = 4

  /// The maximum cost at which a minimization round counts as cheap, measured as the number of items times the
  /// events per run. In a cheap round, alternative seeds are tried even when removing only a small chunk of items.
  private static let maxCheapRoundEvents: UInt64 = 500_000

  /// Returns a copy of the scenario for each seed from 1 to `count`, skipping the scenario's current seed.
  func reseeded(_ scenario: Scenario, _ count: UInt64) -> [Scenario] {
    (1..<(count + 1)).filter { $0 != scenario.seed }.map { seed in scenario.changed { $0.seed = seed } }
  }

  /// Removes as many of `items` as possible: first in chunks, then one by one, until no single item can be removed.
  /// Returns the remaining items.
  mutating func minimize<Item>(_ items: [Item], _ stage: String, _ scenario: (Scenario, [Item]) -> Scenario)
    -> [Item]
  {
    guard !items.isEmpty else { return items }
    let nothing = scenario(best.scenario, [])
    if acceptFirst([nothing] + reseeded(nothing, otherSeeds), stage) != nil { return [] }
    var items = items
    var chunk = max(1, items.count / 2)
    while shouldContinue {
      var start = 0
      var removed = false
      while start < items.count, shouldContinue {
        let starts = stride(from: start, to: min(items.count, start + chunk * Self.window), by: chunk)
        let rests = starts.map { Array(items[..<$0] + items[min($0 + chunk, items.count)...]) }.filter {
          !$0.isEmpty
        }
        if let taken = acceptFirst(rests.map { scenario(best.scenario, $0) }, stage) {
          items = rests[taken]
          // The chunks before this one were already tried without success.
          start += taken * chunk
          removed = true
        } else if items.count <= 8 * chunk || UInt64(items.count) * best.outline.events <= Self.maxCheapRoundEvents,
          let taken = rests.firstIndex(where: {
            acceptFirst(reseeded(scenario(best.scenario, $0), otherSeeds), stage) != nil
          })
        {
          items = rests[taken]
          removed = true
        } else {
          start += chunk * Self.window
        }
      }
      if chunk > 1 { chunk /= 2 } else if !removed { break }
    }
    return items
  }

  /// Tries each change in turn, on top of the previously accepted ones.
  mutating func tryEach(_ changes: [(Scenario) -> Scenario], _ stage: String, seeds: UInt64 = 0) {
    for change in changes where shouldContinue {
      let changed = change(best.scenario)
      guard changed != best.scenario else { continue }
      // Some changes affect all random choices, so other seeds are tried too.
      _ = acceptFirst([changed] + reseeded(changed, usesRealProcesses ? 0 : seeds), stage)
    }
  }
}

extension Scenario {
  /// The scenario as the reader accepts it; nil if it is invalid or reading changes it.
  package var validated: Scenario? {
    guard let read = try? ScenarioReader.read(written: ScenarioWriter.tree(self)) else { return nil }
    return read == self ? read : nil
  }
}
