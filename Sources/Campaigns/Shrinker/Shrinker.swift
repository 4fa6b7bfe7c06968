import FaultlineEngine
import FaultlineExecutor
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRPC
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
      target.id = Symptom.id(ofFinding: symptom)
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
    if !usesRealProcesses { minimizeFaultsIfRare() }
    if !usesRealProcesses, !best.scenario.faults.contains(where: \.follows) { trimStart() }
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
    guard best.scenario.faults.count > Self.maxShortSchedule else { return }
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
    let failing = failingSeeds(among: seeds)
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

  /// Returns the seeds with which the best scenario reproduces the failure, as far as there is time to try them.
  private mutating func failingSeeds(among seeds: [UInt64]) -> [UInt64] {
    let own = exchange(&test.witnesses, with: [])
    defer { test.witnesses = own }
    let candidates = seeds.map { seed in best.scenario.changed { $0.seed = seed } }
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
  var otherSeeds: UInt64 {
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

// MARK: - Choices

extension RunResult {
  /// The scenario with some of this run's random choices pinned: election timeouts, the unsynced writes that
  /// survived crashes, and the client of each operation.
  var withFixedChoices: Scenario {
    let program = scenario.cluster.program
    let distributions = program.drawn?.lengths(seed: seed) ?? []
    guard !distributions.isEmpty else { return scenario }
    let drawn = Choices(seed: seed, fixed: scenario.choices.map(\.fixed))
    var choices = ChoiceList(scenario.choices)
    for (index, draws) in recording.draws.enumerated().prefix(scenario.cluster.nodes.count) {
      let node = NodeID(UInt32(index))
      for ((purpose, distribution), count) in zip(zip(program.kind.lengths, distributions), draws.lengths) {
        let key = Entities(Endpoint(node).word)
        for number in 0..<count {
          choices.fix(
            .node(node), number, purpose, .length(drawn.choose(purpose, key, number, from: distribution)))
        }
      }
      for incarnation in 0..<draws.incarnations {
        choices.fix(
          .node(node), incarnation, .crashSurvival,
          .number(drawn.choose(.crashSurvival, Entities(Endpoint(node).word, incarnation + 1), 0, below: 4)))
      }
    }
    if let workload = scenario.workload, workload.clients > 1, case .rate = workload.pacing {
      for event in recording.history where event.kind == .invoke {
        // This assumes that all clients were up.
        let number = UInt64(event.operation)
        let client = drawn.choose(.arrivalTarget, Entities(number), 0, below: UInt64(workload.clients))
        choices.fix(.operation, number, .arrivalTarget, .number(client))
      }
    }
    return scenario.changed { $0.choices = choices.all }
  }

  /// Like `withFixedChoices`, but also pins the random choices for every message and sync, and disables all other
  /// link and disk randomness. If faults or overrides changed link or disk settings, the original choices cannot be
  /// reconstructed, so the new run may differ from the original.
  ///
  /// - Parameter isPlain: whether to replace the random durations that cannot be pinned with a constant 1 ms.
  func withFixedEnvironment(isPlain: Bool) -> Scenario {
    let drawn = Choices(seed: seed, fixed: scenario.choices.map(\.fixed))
    var choices = ChoiceList(withFixedChoices.choices)
    let profile = scenario.network.base
    for link in recording.links {
      for (kind, count) in link.messages.enumerated() {
        for number in 0..<count {
          let message = NamedChoice.Subject.message(kind: UInt8(kind), from: link.from, to: link.to)
          let key = Entities.message(
            from: Endpoint(link.from).word, to: Endpoint(link.to).word, kind: UInt8(kind), group: 0)
          func happens(_ purpose: Purpose, _ chance: Ratio) -> Bool {
            guard !chance.isZero, drawn.choose(purpose, key, number, chance: chance) else { return false }
            choices.fix(message, number, purpose, .truth(true))
            return true
          }
          if happens(.filter, profile.drop) || happens(.loss, profile.loss) { continue }
          choices.fix(
            message, number, .latency, .length(drawn.choose(.latency, key, number, from: profile.latency)))
          guard profile.transport == .datagram else { continue }
          if happens(.reordering, profile.reordering) {
            choices.fix(
              message, number, .reorderDelay,
              .length(drawn.choose(.reorderDelay, key, number, from: profile.reorderDelay)))
          }
          _ = happens(.duplication, profile.duplication)
        }
      }
    }
    for (index, draws) in recording.draws.enumerated().prefix(scenario.cluster.nodes.count) {
      let node = NodeID(UInt32(index))
      for number in 0..<draws.syncs {
        let time = drawn.choose(.diskSync, Entities(Endpoint(node).word), number, from: scenario.disks.base.sync)
        choices.fix(.node(node), number, .diskSync, .length(time))
      }
    }
    return scenario.changed {
      $0.choices = choices.all
      $0.network.base.loss = .zero
      $0.network.base.drop = .zero
      $0.network.base.reordering = .zero
      $0.network.base.duplication = .zero
      if $0.network.base.setup == .constant(.zero) { $0.network.base = $0.network.base.connectingInstantly }
      $0.network.base.setupFailure = .zero
      guard isPlain else { return }
      $0.network.base.latency = .constant(.milliseconds(1))
      $0.network.base = $0.network.base.connectingInstantly
      $0.disks.base.sync = .constant(.milliseconds(1))
    }
  }
}

/// A list of pinned choices without duplicates. Existing entries are never overwritten.
private struct ChoiceList {
  private(set) var all: [NamedChoice]
  private var known: Set<NamedChoice>

  init(_ choices: [NamedChoice]) {
    all = choices
    known = Set(choices.map(Self.identity))
  }

  mutating func fix(
    _ subject: NamedChoice.Subject, _ number: UInt64, _ purpose: Purpose, _ value: FixedChoice.Value
  ) {
    let choice = NamedChoice(subject, number: number, purpose, value)
    if known.insert(Self.identity(choice)).inserted { all.append(choice) }
  }

  private static func identity(_ choice: NamedChoice) -> NamedChoice {
    NamedChoice(choice.subject, number: choice.number, choice.purpose, .number(0))
  }
}

extension Scenario {
  /// A copy of the scenario with jitter disabled for client retries. Without jitter, clients always wait for the
  /// full backoff, so the copy also has a longer duration.
  var withoutRetryJitter: Scenario {
    changed {
      guard let backoff = $0.workload?.calls.backoff, !backoff.jitter.isZero else { return }
      $0.duration = $0.duration + backoff.longest
      $0.workload?.calls.backoff = Backoff(
        initial: backoff.initial, factorThousandths: backoff.factorThousandths, longest: backoff.longest,
        jitter: .zero)
    }
  }

  /// Returns the scenario with its operations renumbered from 0 and pinned to their arrival times in `run`.
  /// Renumbering may change what each operation does.
  func renumbered(_ run: RunResult) -> Scenario {
    guard var workload, case .rate = workload.pacing else { return self }
    let made = run.recording.history.filter { $0.kind == .invoke }.sorted {
      ($0.at, $0.operation) < ($1.at, $1.operation)
    }
    guard !made.isEmpty else { return self }
    workload.only = made.indices.map { UInt64($0) }
    var last = workload.start + (run.recording.readyAt - .zero)
    var fixed = choices.filter { $0.subject != .operation }
    for (number, event) in made.enumerated() {
      let client = choices.first {
        $0.subject == .operation && $0.number == UInt64(event.operation) && $0.purpose == .arrivalTarget
      }
      if var client {
        client.number = UInt64(number)
        fixed.append(client)
      }
      fixed.append(
        NamedChoice(
          .operation, number: UInt64(number), .arrivalInterval, .length(max(.zero, event.at - last))))
      last = event.at
    }
    return changed {
      $0.workload = workload
      $0.choices = fixed
    }
  }
}

// MARK: - Robustness

extension Shrinker {
  /// The number of other seeds by which a candidate's robustness is judged, and how many of them are enough.
  private static let sampledSeeds = 6
  private static let enoughSeeds = 5
  private static let maxTriggerWait = Nanoseconds.seconds(1)

  /// Shrinks a finding so that it is likely to fail after a rebuild of the program too. Unlike `shrink()`, it keeps the
  /// workload, the nodes and the selectors, leaves margins, and replaces node names by roles.
  ///
  /// - Parameters:
  ///   - roles: the selectors that may replace a node's name.
  ///   - latestEnd: the time by which all faults must have ended.
  ///   - keepsLength: whether a fault must not be made longer.
  /// - Returns: how many other seeds were tried with the result, and how many failed; nil if there was no time for that.
  package mutating func shrinkRobustly(roles: [Selector], latestEnd: Instant, keepsLength: (FaultAction) -> Bool)
    -> (runs: Int, failures: Int)?
  {
    let original = best.scenario
    // Such a run was planned for many faults.
    let isLong = original.faults.count > Self.maxShortSchedule || original.faults.contains(where: \.hasOpenStart)
    isolateEpisode()
    removeLateFaults()
    if isLong, usesRealProcesses { trimEnd() }
    if !usesRealProcesses { minimizeFaultsIfRare() }
    minimizeFaults()
    if isLong { trimEnd() }
    for index in best.scenario.faults.indices { simplifyAction(ofFault: index) }
    generalizeTargets(to: roles)
    let units = Self.roundUnits.filter { $0 * 8 <= original.duration.count }
    // Steps that wait for events end at `heal_at`, which has moved with the end of the run.
    let latestEnd = latestEnd - (original.duration - best.scenario.duration)
    let end = max(latestEnd, best.scenario.lastFaultEnd)
    let rounded = units.map { best.scenario.rounded(to: $0, except: keepsLength) }.filter { $0.lastFaultEnd <= end }
    _ = acceptFirst(Array(rounded.prefix { $0 != best.scenario }), "fault times")
    let stopped = units.map(best.scenario.stoppingClients(onMultipleOf:))
    _ = acceptFirst(Array(stopped.prefix { $0 != best.scenario }), "end of the workload")
    isMinimal = shouldContinue
    _ = acceptFirst([best.scenario.withFaultsNumbered], "fault IDs")
    // No candidate of a scenario that a file cannot express was run.
    guard control.validate(original) != nil, var failures = reproductions() else { return nil }
    if usesRealProcesses { addTriggers(until: latestEnd, failures: &failures) }
    relaxTriggers(failures: &failures)
    lengthenFaults(until: latestEnd, except: keepsLength, failures: &failures)
    return (Self.sampledSeeds, failures)
  }

  /// Returns how many of the sampled seeds reproduce the failure; nil if there was no time to try all of them.
  private mutating func reproductions() -> Int? {
    guard shouldContinue else { return nil }
    let failing = failingSeeds(among: (1...Self.sampledSeeds).map { best.scenario.seed &+ UInt64($0) })
    return shouldContinue ? failing.count : nil
  }

  /// Removes the faults that begin after the failure, in one step.
  private mutating func removeLateFaults() {
    guard let run = details, let failure = run.failedAt else { return }
    let early = zip(best.scenario.faults, run.recording.faults).filter { _, record in
      record.occurrences.contains { $0.from <= failure }
    }
    _ = acceptFirst([best.scenario.with(faults: early.map(\.0))], "faults")
  }

  /// Replaces a node's name by the role that the node had, first in all faults together and then in single ones.
  private mutating func generalizeTargets(to roles: [Selector]) {
    let all = Array(best.scenario.faults.indices)
    for indices in [all] + (all.count > 1 ? all.map { [$0] } : []) {
      for role in roles {
        let named = indices.flatMap { best.scenario.faults[$0].actions[0].sides }.filter { $0.count == 1 }.joined()
        let candidates = Set(named).sorted().map { best.scenario.replacing($0, by: role, inFaults: indices) }
        let before = best
        // If the role selects other nodes, the run fails with any node, and the role would mislead.
        if acceptFirst(candidates, "roles") != nil, best.outline.targets != before.outline.targets { best = before }
      }
    }
  }

  /// Accepts the first candidate that fails, unless fewer than `minimum` of the sampled seeds fail with it.
  ///
  /// - Returns: the number of those seeds; nil if nothing was accepted.
  private mutating func accept(_ candidates: [Scenario], _ stage: String, ifFailuresReach minimum: Int) -> Int? {
    let before = best
    guard acceptFirst(candidates, stage) != nil else { return nil }
    if let count = reproductions(), count >= minimum { return count }
    best = before
    return nil
  }

  /// Lets a system call start a crash instead of a time, if more seeds fail then. A crash that must fall between two
  /// calls would otherwise miss them after any change of the program's timing.
  private mutating func addTriggers(until end: Instant, failures: inout Int) {
    for index in best.scenario.faults.indices.reversed() {
      let timed = best.scenario
      guard case .once(_, let until, let action) = timed.faults[index].schedule, timed.faults[index].trigger == nil,
        case .hosts(let nodes) = action.selectors.first, until < end
      else { continue }
      var tried: Set<FaultTrigger.Event> = []
      for case let event? in action.fault.preferredTriggers where failures < Self.enoughSeeds {
        guard tried.insert(event).inserted else { continue }
        var trigger = FaultTrigger(event, on: Array(nodes))
        trigger.needsUnsynced = action.fault is PowerLoss
        trigger.timeout = min(Self.maxTriggerWait, end - until)
        var faults = best.scenario.faults
        faults[index].trigger = trigger
        let triggered = best.scenario.with(faults: faults)
        failures = accept([triggered], "triggers", ifFailuresReach: failures + 1) ?? failures
      }
    }
  }

  /// Stops the triggers from waiting for unsynced changes, if at least half as many seeds fail then. After a missing
  /// sync is added, such a trigger never fires, and the scenario is inconclusive instead of passing.
  private mutating func relaxTriggers(failures: inout Int) {
    var faults = best.scenario.faults
    guard faults.contains(where: { $0.trigger?.needsUnsynced == true }) else { return }
    for index in faults.indices { faults[index].trigger?.needsUnsynced = false }
    let relaxed = best.scenario.with(faults: faults)
    failures = accept([relaxed], "triggers", ifFailuresReach: (failures + 1) / 2) ?? failures
  }

  /// Makes the faults longer if no fewer seeds fail then, because a failure may occur just before its fault ends.
  private mutating func lengthenFaults(
    until end: Instant, except keepsLength: (FaultAction) -> Bool, failures: inout Int
  ) {
    for factor: Int64 in [2, 2] where failures < Self.enoughSeeds {
      var longer = best.scenario
      for (index, fault) in longer.faults.enumerated() {
        guard case .once(let at, let until, let action) = fault.schedule, !keepsLength(action), fault.trigger == nil
        else { continue }
        longer = longer.with(
          fault: index, .once(at: at, until: max(until, min(end, at + (until - at) * factor)), action))
      }
      guard let count = accept([longer], "margins", ifFailuresReach: failures) else { return }
      failures = count
    }
  }
}

extension Scenario {
  fileprivate var lastFaultEnd: Instant {
    faults.compactMap { if case .once(_, let until, _) = $0.schedule { until } else { nil } }.max() ?? .zero
  }

  fileprivate func stoppingClients(onMultipleOf unit: Int64) -> Scenario {
    guard let stop = workload?.stop.nanoseconds else { return self }
    return changed { $0.workload?.stop = Instant(nanoseconds: (stop + unit - 1) / unit * unit) }
  }

  fileprivate func replacing(_ node: NodeID, by role: Selector, inFaults indices: [Int]) -> Scenario {
    indices.reduce(self) { scenario, index in
      // A trigger watches particular nodes, so its fault must stay on them.
      guard case .once(let at, let until, let action) = faults[index].schedule, faults[index].trigger == nil,
        let general = action.mapSelectors({ $0 == .hosts([node]) ? role : $0 })
      else { return scenario }
      return scenario.with(fault: index, .once(at: at, until: until, general))
    }
  }
}
