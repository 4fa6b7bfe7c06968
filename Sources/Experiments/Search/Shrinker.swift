import FaultlineExperiments
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineWorld

/// Makes a failing scenario smaller while it still fails in the same way (`FailureFingerprint`): fewer faults,
/// operations and nodes, simpler parameters, a shorter run. After "Simplifying and Isolating Failure-Inducing Input",
/// Zeller and Hildebrandt, 2002.
///
/// Candidates run in order, several at a time, and the first one that fails is taken. The number of parallel runs
/// affects only the duration, and not the result.
package struct Shrinker {
  /// The size of a scenario, for comparison before and after.
  package struct Size: Hashable, Sendable {
    package let faults: Int
    package let operations: Int
    package let nodes: Int
    package let duration: Nanoseconds

    init(_ result: RunResult) {
      // A repeating fault counts once for each occurrence.
      faults = result.recording.faults.reduce(0) { $0 + ($1.timed ? 1 : $1.occurrences.count) }
      operations = result.plannedInvocations.count
      nodes = result.scenario.cluster.nodes.count
      duration = result.scenario.duration
    }
  }

  /// The progress of the search.
  package struct Progress: Sendable {
    package let size: Size
    package let runs: Int
    /// What the search is trying to remove or simplify.
    package let stage: String
  }

  /// The failure that must be preserved.
  package let target: FailureFingerprint
  package let before: Size
  /// The smallest run so far with this failure. Its scenario contains its seed.
  package internal(set) var best: RunResult
  package private(set) var runs = 1
  /// Whether everything that remains is needed: no single fault, operation or fixed choice can be removed.
  package private(set) var isMinimal = false

  /// The maximum number of events in the run of a candidate.
  private let budget: UInt64
  private let jobs: Int
  private let mayGoOn: () -> Bool
  private let isInterrupted: @Sendable () -> Bool
  private let tell: (Progress) -> Void
  /// Whether the failure no longer depends on the seed.
  package private(set) var isPinned = false
  /// Other seeds with which a candidate must fail too.
  private var witnesses: [UInt64] = []
  private var triesOtherSeeds = true
  var hasResolvedFaults = false
  /// Scenarios that were run and did not fail in the same way.
  private var refuted: Set<String> = []

  /// - Parameters:
  ///   - jobs: the number of parallel runs.
  ///   - goesOn: called before each round; returns false to end the search with the best result so far.
  ///   - isInterrupted: called during runs, by several threads; returns true to end them and the search at once.
  /// - Returns: nil if the run does not fail, or was interrupted.
  package init?(
    _ scenario: Scenario, seed: UInt64, jobs: Int, goesOn: @escaping () -> Bool,
    isInterrupted: @escaping @Sendable () -> Bool = { false },
    tell: @escaping (Progress) -> Void = { _ in }
  ) {
    var scenario = scenario
    scenario.seed = seed
    scenario.sweep = nil
    guard let result = try? Run(scenario, telemetry: .off).perform(progress: { _ in !isInterrupted() }),
      let target = result.fingerprint
    else { return nil }
    self.target = target
    before = Size(result)
    best = result
    budget = max(result.events * 3, 100_000)
    self.jobs = jobs
    mayGoOn = goesOn
    self.isInterrupted = isInterrupted
    self.tell = tell
  }

  var usesRealProcesses: Bool { best.scenario.cluster.program.kind.usesRealProcesses }

  var goesOn: Bool { !isInterrupted() && mayGoOn() }

  package var scenario: Scenario { best.scenario }
  package var size: Size { Size(best) }

  /// Removes whatever is not needed, until nothing more can be removed or `goesOn` returns false. A workload that needs final reads
  /// keeps them, so that the result passes once the defect is mended, and is not inconclusive.
  package mutating func shrink() {
    let original = best.scenario
    removeWhatIsNotNeeded()
    finish(with: best.scenario.withFaultsNumbered)
    if let longer = best.scenario.withFinalReads(of: original) { finish(with: longer) }
  }

  /// Tries a candidate even if the time is up, because the result is of less use without it.
  private mutating func finish(with candidate: Scenario) {
    guard !isInterrupted(), candidate != best.scenario else { return }
    runs += 1
    if let result = attempt([candidate])[0] { best = result }
  }

  private mutating func removeWhatIsNotNeeded() {
    keepPromise()
    cutTail()
    resolveFaults()
    // Try again, because a repeating fault with late occurrences that are needed could not be cut.
    cutTail()
    settleDraws()
    // This needs many other seeds, and a run with real processes takes a second.
    if !usesRealProcesses {
      minimiseFaultsIfRare()
      beginLate()
    }
    while goesOn {
      let start = best.scenario
      cutTail()
      minimiseFaults()
      resolveFaults()
      cutTail()
      minimiseOperations()
      cutTail()
      simplifyParameters()
      removeNodes()
      simplifyFaults()
      minimiseChoices()
      guard best.scenario != start else {
        // No candidate has run if the scenario itself cannot be written and read again.
        isMinimal = goesOn && start.validated != nil
        return
      }
    }
  }

  /// Other seeds multiply the runs for each candidate. If the failure shows with none of them, the faults are removed without them first.
  private mutating func minimiseFaultsIfRare() {
    guard best.scenario.faults.count > 8 else { return }
    let own = best
    defer { triesOtherSeeds = true }
    triesOtherSeeds = take(reseeded(own.scenario, 32), "other seeds") != nil
    best = own
    if !triesOtherSeeds { minimiseFaults() }
  }

  /// Fixes the random choices that the failure needs, and no others, so that it happens with any seed. These are
  /// election timeouts, what crashes leave, and arrival times of operations. If they do not suffice, the fate of
  /// messages and syncs is fixed as well. The failure must not depend on the choices that stay random.
  package mutating func pin() {
    let loose = best
    let (own, plain, world) = (
      loose.withFixedChoices, loose.withFixedWorld(isPlain: true), loose.withFixedWorld(isPlain: false)
    )
    let candidates = [own, own.withEvenRetries, plain.withEvenRetries, world.withEvenRetries].flatMap {
      [$0, $0.renumbered(loose)]
    }
    witnesses = (1...4).map { loose.scenario.seed &+ $0 }
    refuted = []
    while goesOn {
      if take([loose.scenario], "other seeds") == nil, take(candidates, "fixed choices") == nil { break }
      minimiseChoices()
      // If there is a seed without the failure, a choice was removed too early. The seed becomes a witness and the
      // search is repeated.
      guard let other = counterexample() else {
        isPinned = goesOn
        break
      }
      witnesses.append(other)
      best = loose
    }
    if !isPinned {
      best = loose
      witnesses = []
    }
  }

  /// The first of fifty seeds with which the best scenario does not fail in the same way; nil if it fails with all of
  /// them.
  private mutating func counterexample() -> UInt64? {
    let scenario = best.scenario
    let target = target
    let budget = budget
    let isInterrupted = isInterrupted
    let seeds = (1...50).map { UInt64($0) }
    for first in stride(from: 0, to: seeds.count, by: jobs) where goesOn {
      let batch = Array(seeds[first..<min(first + jobs, seeds.count)])
      runs += batch.count
      let fails = concurrently(batch) {
        let run = Run(scenario, seed: $0, telemetry: .off, budget: budget)
        return (try? run.perform(progress: { _ in !isInterrupted() }))?.fingerprint == target
      }
      if let place = fails.firstIndex(of: false) { return batch[place] }
    }
    return nil
  }

  // MARK: Running candidates

  /// Runs the candidates in order until one fails like the target. Keeps this one and returns its index.
  mutating func take(_ candidates: [Scenario], _ stage: String) -> Int? {
    var next = 0
    while next < candidates.count, goesOn {
      let batch = Array(candidates[next..<min(next + jobs, candidates.count)])
      let results = attempt(batch)
      runs += batch.count
      tell(Progress(size: size, runs: runs, stage: stage))
      for (place, result) in results.enumerated() {
        guard let result else { continue }
        best = result
        return next + place
      }
      next += batch.count
    }
    return nil
  }

  /// Runs a batch of candidates. The result is nil for a candidate that passes, fails in another way, or is invalid.
  private mutating func attempt(_ batch: [Scenario]) -> [RunResult?] {
    var fresh: [(place: Int, scenario: Scenario, key: String)] = []
    for (place, candidate) in batch.enumerated() {
      guard candidate != best.scenario || !witnesses.isEmpty, let scenario = candidate.validated else { continue }
      let key = scenario.fingerprint(seed: scenario.seed)
      if !refuted.contains(key) { fresh.append((place, scenario, key)) }
    }
    let target = target
    let budget = budget
    let witnesses = witnesses
    let isInterrupted = isInterrupted
    let found = concurrently(fresh.map(\.scenario)) { scenario -> RunResult? in
      func fails(_ seed: UInt64) -> RunResult? {
        let run = Run(scenario, seed: seed, telemetry: .off, budget: budget)
        let result = try? run.perform(progress: { _ in !isInterrupted() })
        return result?.fingerprint == target ? result : nil
      }
      guard let result = fails(scenario.seed) else { return nil }
      return witnesses.allSatisfy { fails($0) != nil } ? result : nil
    }
    var results = [RunResult?](repeating: nil, count: batch.count)
    for (each, result) in zip(fresh, found) {
      results[each.place] = result
      if result == nil, !isInterrupted() { refuted.insert(each.key) }
    }
    return results
  }

  /// The number of other seeds that are tried for a candidate that does not fail with its own seed, because a removal
  /// changes later random choices. Shorter runs allow more seeds.
  private var otherSeeds: UInt64 {
    guard triesOtherSeeds, !usesRealProcesses, witnesses.isEmpty else { return 0 }
    return min(32, max(2, budget / max(1, best.events) * 2))
  }

  /// The number of candidates that run with their own seeds before other seeds are tried for them.
  private static let window = 4

  /// If a run for each item takes at most this many events in total, other seeds are tried for small chunks too.
  private static let cheapRound: UInt64 = 500_000

  /// The same scenario with the other seeds from 1 to `count`.
  func reseeded(_ scenario: Scenario, _ count: UInt64) -> [Scenario] {
    (1..<(count + 1)).filter { $0 != scenario.seed }.map { seed in scenario.changed { $0.seed = seed } }
  }

  /// Removes as many of `items` as possible: first in chunks, then one by one, until no single item can be removed.
  /// Returns the remaining items.
  mutating func minimise<Item>(_ items: [Item], _ stage: String, _ scenario: (Scenario, [Item]) -> Scenario)
    -> [Item]
  {
    guard !items.isEmpty else { return items }
    let nothing = scenario(best.scenario, [])
    if take([nothing] + reseeded(nothing, otherSeeds), stage) != nil { return [] }
    var items = items
    var chunk = max(1, items.count / 2)
    while goesOn {
      var start = 0
      var removed = false
      while start < items.count, goesOn {
        let starts = stride(from: start, to: min(items.count, start + chunk * Self.window), by: chunk)
        let rests = starts.map { Array(items[..<$0] + items[min($0 + chunk, items.count)...]) }.filter {
          !$0.isEmpty
        }
        if let taken = take(rests.map { scenario(best.scenario, $0) }, stage) {
          items = rests[taken]
          // The chunks before this one were already tried without success.
          start += taken * chunk
          removed = true
        } else if items.count <= 8 * chunk || UInt64(items.count) * best.events <= Self.cheapRound,
          let taken = rests.firstIndex(where: {
            take(reseeded(scenario(best.scenario, $0), otherSeeds), stage) != nil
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

  /// Tries each change in turn, on top of those that were taken before.
  mutating func takeEach(_ changes: [(Scenario) -> Scenario], _ stage: String, seeds: UInt64 = 0) {
    for change in changes where goesOn {
      let changed = change(best.scenario)
      guard changed != best.scenario else { continue }
      // Some changes affect all random choices, so other seeds are tried too.
      _ = take([changed] + reseeded(changed, usesRealProcesses ? 0 : seeds), stage)
    }
  }
}

extension Scenario {
  /// The scenario after it was written as text and read again; nil if it is invalid or not the same afterwards.
  package var validated: Scenario? {
    guard let read = try? ScenarioReader.read(text: ScenarioWriter.yaml(self), file: "") else { return nil }
    return read == self ? read : nil
  }
}
