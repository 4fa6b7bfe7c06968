import FaultlineConsistency
import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineTimeline
import FaultlineWorkloads
import Synchronization

/// One run of a scenario, with its parameters.
package struct Run: Sendable {
  package let scenario: Scenario
  package let seed: UInt64
  package let telemetry: TelemetryPlan
  /// The maximum number of events. A run that needs more is inconclusive.
  package let budget: UInt64
  /// Whether the run computes digests. A run without digests is faster, but cannot be compared with another run.
  package let digests: Bool
  package var requiredFaults = RequiredFaults.all
  /// A run that this limit stops is inconclusive, like one that exceeds `budget`.
  package var costLimit: CostLimit?
  /// False for the runs that confirm another one's violation of `no_harm`.
  private var confirmsHarm = true
  /// False in the run that tests whether a later date avoids a failure.
  var triesLaterDate = true

  /// The faults that must take effect for a run to pass.
  package enum RequiredFaults: Sendable {
    /// Every fault must take effect for the run to pass, because the user specified each of them.
    case all
    /// Only the last fault, which is the crash under test, must take effect. The other faults are exempt because
    /// the crash may prevent them from taking effect.
    case last
    /// No fault is required to take effect. This is used for randomly generated faults, whose actions may fail and
    /// whose triggers may never fire.
    case none
  }

  /// The default event limit. Two billion events take hours of real time, so ordinary runs do not reach it.
  package static let defaultBudget: UInt64 = 2_000_000_000

  /// The maximum number of events that a run can have for its HTML report to be rendered by default. Rendering a
  /// longer run takes several seconds and hundreds of megabytes of memory.
  package static let maxRenderedEvents: UInt64 = 1_500_000

  package init(
    _ scenario: Scenario, seed: UInt64? = nil, telemetry: TelemetryPlan? = nil, budget: UInt64 = Run.defaultBudget,
    digests: Bool = true
  ) {
    self.scenario = Self.prepared(scenario)
    self.seed = seed ?? scenario.seed
    self.telemetry = telemetry ?? TelemetryPlan(scenario)
    self.budget = budget
    self.digests = digests
  }

  /// Caches the last prepared workload with its key weights, because a sweep runs one scenario with many seeds.
  private static let lastWorkload = Mutex<AnyWorkload?>(nil)

  private static func prepared(_ scenario: Scenario) -> Scenario {
    guard let operations = scenario.workload?.operations else { return scenario }
    let known = lastWorkload.withLock { $0 }
    let prepared = known == operations ? known : AnyWorkload(operations.base.prepared)
    lastWorkload.withLock { $0 = prepared }
    return scenario.changed { if let prepared { $0.workload?.operations = prepared } }
  }

  package typealias Interrupted = FaultlineScenarios.Interrupted

  /// Runs the scenario to completion and evaluates its expectations.
  ///
  /// - Parameters:
  ///   - rendersReport: whether an HTML report may be rendered. Real processes then record the trace in this pass,
  ///     because they are slow and have side effects. Simulated programs are rerun if the report is needed.
  ///   - progress: called at least every `Tape.slice` events and at the end; returns false to stop the run.
  ///   - log: receives the event log as it grows; nil if it is not needed.
  ///   - output: receives the output lines of real processes as they are written.
  /// - Throws: `Interrupted` if `progress` returned false.
  package func perform(
    rendersReport: Bool = false, progress: @escaping (Checkpoint) -> Bool = { _ in true },
    log: (([LogEntry]) -> Void)? = nil, output: (([ProcessOutput.Line]) -> Void)? = nil
  ) throws(Interrupted) -> RunResult {
    let traces = rendersReport && scenario.cluster.program.kind.usesRealProcesses
    let recording: EventRecording = log == nil ? (traces ? .trace : .nothing) : (traces ? .logAndTrace : .log)
    let visitor = RunVisitor(run: self, traces: traces, log: log, output: output, progress: progress)
    guard
      let result = scenario.simulate(
        seed: seed, telemetry, digests: digests, eventRecording: recording, for: visitor)
    else { throw Interrupted() }
    return result
  }

  /// Runs a simulation to completion and evaluates it. The outcome is nil if the caller canceled the run.
  private struct RunVisitor: SimulationVisitor {
    let run: Run
    let traces: Bool
    let log: (([LogEntry]) -> Void)?
    let output: (([ProcessOutput.Line]) -> Void)?
    let progress: (Checkpoint) -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> RunResult? where J.Watched == P {
      var tape = TapeRecorder()
      var passedLines = 0
      var overrun: CostLimit.Overrun?
      var nextCostCheck = CostLimit.eventsBetweenChecks
      while true {
        let left = min(simulation.eventsBetweenChecks, run.budget - simulation.events)
        let end = simulation.end
        let stop = J.run(&simulation, until: end, budget: left)
        let checkpoint = Checkpoint(events: simulation.events, at: simulation.now, digest: simulation.digest)
        if stop == .budget { tape.record(checkpoint) }
        let lines = Array(simulation.output.lines[passedLines...])
        passedLines += lines.count
        if !lines.isEmpty { output?(lines) }
        if let log {
          let written = lines.map { LogEntry($0, of: simulation.plan.names[$0.process], in: simulation.events) }
          log(simulation.takeLog() + written)
        }
        guard progress(checkpoint) else { return nil }
        let hasTrace = traces && simulation.events <= Run.maxRenderedEvents
        if traces, !hasTrace { simulation.dropTrace() }
        if stop == .reached, simulation.now < simulation.end { continue }
        if let limit = run.costLimit, overrun == nil, simulation.events >= nextCostCheck {
          nextCostCheck = simulation.events + CostLimit.eventsBetweenChecks
          overrun = limit.overrun(of: simulation, run.scenario)
        }
        let isTooCostly = overrun.flatMap { run.costLimit?.knownOverruns.contains($0) } ?? false
        guard stop != .budget || simulation.events >= run.budget || isTooCostly else { continue }
        simulation.endSpans()
        var result = run.result(simulation, stop, checkpoints: tape.checkpoints) { progress(checkpoint) }
        result?.overrun = overrun
        result?.wasTooCostly = isTooCostly && stop == .budget
        if hasTrace { result?.recordedTrace = RecordedTrace(events: simulation.eventTrace()) }
        return result
      }
    }
  }

  /// Runs a simulation from its current state to its end. Returns nil if `shouldContinue` stopped it.
  package func finish<P, J: ProgramChecker>(
    _ simulation: inout Simulation<P, J>, while shouldContinue: @escaping () -> Bool
  ) -> RunResult? where J.Watched == P {
    let left = budget - min(budget, simulation.events)
    guard let stop = simulation.run(until: .never, budget: left, while: shouldContinue) else {
      return nil
    }
    return result(simulation, stop, checkpoints: [], while: shouldContinue)
  }

  /// Evaluates a recorded run of real processes.
  ///
  /// - Parameter more: findings about the real cluster itself.
  package func evaluate<P, J: ProgramChecker>(_ recorded: RecordedSimulation<P, J>, adding more: [Finding])
    -> RunResult?
  {
    var result = result(recorded.simulation, .reached, checkpoints: [], isReplayable: false) { true }
    result?.findings += more
    return result
  }

  /// Evaluates a finished simulation. Returns nil if `shouldContinue` cancels the evaluation.
  private func result<P, J: ProgramChecker>(
    _ simulation: Simulation<P, J>, _ stop: StopReason, checkpoints: [Checkpoint],
    isReplayable: Bool = true, while shouldContinue: @escaping () -> Bool
  ) -> RunResult? where J.Watched == P {
    var recording = simulation.recording()
    // Checkers compare run times with scenario times, so shift the scenario by the startup delay.
    let scenario = scenario.delayed(by: recording.readyAt - .zero)
    var checker = simulation.checker
    checker.finish(at: simulation.now)
    let processes = checker.processes
    recording.exported = processes?.exported ?? recording.exported
    let isComplete = stop == .reached && processes?.limit == nil
    var record = processes.map(RecoveryRecord.init)
    var clients = ClientMeasures(scenario: scenario, recording: recording, end: simulation.now, processes: record)
    var recoveryCheck: RecoveryCheck? {
      guard isComplete, isReplayable, let (bound, kinds) = scenario.recovery else { return nil }
      return RecoveryCheck(clients: clients, bound: bound, kinds: kinds)
    }
    // The time before the first fault is too short a sample to excuse errors.
    let checksService = scenario.expectations.contains { ["available", "recovers"].contains($0.name) }
    let guessesTolerance = checksService && clients.baselineTolerance == nil && clients.tolerance != Tolerance()
    if clients.hadFaults, isComplete && isReplayable && guessesTolerance || recoveryCheck?.needsBaseline == true {
      guard let tolerance = try? self.scenario.baselineTolerance(seed: seed, while: shouldContinue) else {
        return nil
      }
      clients.baselineTolerance = tolerance
    }
    if let report = processes?.settling, clients.hasSettled {
      record?.sentence = RecoveryRecord.describe(report, clients)
    }
    if !clients.operations.isEmpty || processes?.tests != nil { record?.hasObservedService = true }
    let live = liveNodes(of: simulation)
    let spreads = checker.spreads
    let requiredSpreads = spreads.filter { J.mustPropagate($0, to: live, core: simulation.healedCore) }
    var figures =
      checker.figures(live: live, recording.history, until: simulation.now)
      + (scenario.operationWindow == nil ? [] : clients.clientFigures())
    figures.append(Figures(.messagesSent, [Double(recording.messages.sent)]))
    figures.append(Figures(.bytesSent, [Double(recording.messages.bytesSent)]))
    if clients.hadFaults { figures.append(clients.agreement(on: requiredSpreads, of: live)) }
    let study = GroupStudy(clients, checker.group)
    let group = study?.record ?? checker.group
    let healing: HealingReport?
    var comparison: ServiceComparison?
    do {
      healing = try checker.healing(
        in: scenario, seed: seed, recording, until: simulation.now, while: shouldContinue)
      figures += healing?.figures ?? []
      if let study {
        // A mesh has its own versions of some measures.
        figures += study.figures.filter { !scenario.cluster.program.about.measures.contains($0.measure) }
        comparison = try ServiceComparison(
          self, clients, group, canRepeat: isComplete && isReplayable, while: shouldContinue)
        figures += comparison?.figures ?? []
      }
    } catch {
      return nil
    }
    let incidents = ((healing?.incidents ?? []) + (group?.incidents ?? [])).sorted { $0.atNS < $1.atNS }
    let companion = simulation.companion as? any MeasuredCompanion
    figures += companion?.figures(until: simulation.now) ?? []
    let evaluation = HistoryEvaluation(
      scenario, recording, besides: processes?.monitoringReads ?? [], settling: processes?.settling,
      until: simulation.now)
    let liveness = LivenessEvaluator(
      run: self, clients: clients, processes: processes, interrupted: simulation.interruptedActions)
    let programs = scenario.cluster.nodes.indices.map { simulation.program($0) }
    var found = checker.violations + evaluation.violations
    if isComplete, isReplayable, let violation = checker.checkPolicy(programs, at: simulation.now) {
      // Ctrl-C also fails the check, but says nothing about the policy.
      guard shouldContinue() else { return nil }
      found.append(violation)
    }
    let observed = simulation.violations(besides: found.sorted { $0.at < $1.at })
    guard let (violations, downgraded) = try? liveness.downgrade(observed, while: shouldContinue) else {
      return nil
    }
    var linearizability: Linearizability.Verdict?
    if let budget = scenario.searchBudget, let model = scenario.workload?.operations.base.model {
      linearizability = Linearizability(model, budget: budget).check(evaluation.history)
    }
    let own = checker.marks(programs, recording.history)
    var marks = scenario.cluster.program.kind.marks(operations: scenario.operationWindow != nil).map {
      MarkCount(name: $0.name, count: $0.count?(recording) ?? own[$0] ?? 0)
    }
    marks += processes?.properties ?? []
    var quorumLoss: String?
    // Real processes are run only once.
    if processes == nil, let check = recoveryCheck, let since = check.missedSince {
      let replay = QuorumLoss(
        scenario: scenario, heal: since, deadline: since + check.bound, shouldContinue: shouldContinue)
      guard case .success(let loss) = scenario.simulate(seed: seed, digests: false, for: replay) else { return nil }
      quorumLoss = loss
    }
    let faults = clients.faultsToCover(serverStarts: processes?.serverStarts ?? [:])
    let evaluator = ExpectationEvaluator(
      clients: clients, healing: healing, group: study, comparison: comparison,
      hasRandomFaults: requiredFaults != .all, violations: violations,
      hitLimit: processes?.limit != nil || downgraded != nil, figures: figures,
      spreads: spreads, requiredSpreads: requiredSpreads, spreadTerms: J.spreadTerms,
      liveNodes: live, core: simulation.healedCore, quorumLoss: quorumLoss, marks: marks, evaluation: evaluation,
      linearizability: linearizability, processes: processes, faults: faults)
    var explanation: LinearizabilityExplanation?
    if case .violated(let found)? = linearizability { explanation = found }
    let unread = clients.inconclusiveReasons(aboutFinalReadsAt: simulation.plan.workload?.value.finalReads ?? [])
    let unreached = recording.missedEvents.map(\.sentence) + (processes?.unreachedTriggers ?? [])
    let failed = requiredFaults == .none ? [] : recording.failedActions + unreached
    var inconclusiveReasons = isComplete ? failed + (processes?.inconclusiveReasons ?? []) + unread : []
    let defaults = liveness.findings(covering: faults)
    if defaults.contains(where: { $0.outcome == .violated }) { inconclusiveReasons = [] }
    // Any other reason already explains why the workload check was inconclusive.
    if isComplete, inconclusiveReasons.isEmpty, defaults.isEmpty {
      inconclusiveReasons = evaluation.inconclusiveReasons
    }
    var proof = violations.first?.invariant == evaluation.violations.first?.invariant ? evaluation.proof : nil
    proof?.remark = evaluation.anomalies
    let unchecked = inconclusiveReasons.map { reason in
      var finding = Finding(inconclusive: Finding.service, reason)
      if failed.contains(reason) { finding.isMissedFault = true }
      return finding
    }
    let extraFindings = (processes?.limit ?? downgraded).map { [$0] } ?? unchecked + defaults
    let expected =
      isComplete
      ? try? evaluator.findings().map {
        try confirmed(liveness.downgrade($0, while: shouldContinue), while: shouldContinue)
      }
      : evaluator.findings(stoppedAt: simulation.now)
    guard let expected else { return nil }
    var result = RunResult(
      scenario: self.scenario, seed: seed, digest: simulation.digest, stop: stop, end: simulation.now,
      events: simulation.events, recording: recording, violations: violations,
      findings: expected + (processes?.tests?.findings ?? []) + extraFindings,
      explanation: explanation, proof: proof, figures: figures, incidents: incidents, group: group, marks: marks,
      violatorRole: role(ofFirstViolatorIn: simulation),
      nondeterminismReason: processes?.nondeterminismReason,
      startedFiles: processes?.startedFiles, approximations: processes?.approximations ?? [],
      crashPoints: processes?.crashPoints ?? [], observations: processes?.observations ?? [],
      files: processes?.files ?? [], capture: processes?.capture ?? [], checkpoints: checkpoints,
      requiredFaults: requiredFaults, recovery: record,
      usage: checker.usage)
    if let remark = companion?.remark, let first = result.findings.firstIndex(where: { $0.outcome != .passed }) {
      result.findings[first].detail += " (\(remark))"
    }
    if let explanation {
      let restarts = clients.faults.filter { $0.action?.stopsProcesses == true }
      let hadRestart = restarts.contains { $0.from.nanoseconds <= explanation.culprit.end ?? .max }
      result.registerSymptoms = RegisterSymptoms.all(in: evaluation.history, explanation, hadRestart: hadRestart)
    }
    if telemetry.knownBehaviors != nil {
      result.valueNames = processes?.valueNames ?? Set(programs[0].details.map(\.name.description))
    }
    result.tests = processes?.tests ?? []
    result.writtenFiles = processes?.writtenFiles ?? [:]
    if triesLaterDate, let (path, validFrom) = processes?.futureCertificate {
      guard (try? result.excuseCertificate(path, validFrom: validFrom, while: shouldContinue)) != nil else {
        return nil
      }
    }
    guard (try? result.excuseMissingFeatures(while: shouldContinue)) != nil else { return nil }
    result.completeTelemetry(telemetry, healing, study)
    return result
  }

  /// After the first remediation, a run and its baseline have different luck in each election. Harm therefore counts
  /// only if it occurs again with two of three other seeds.
  private func confirmed(_ finding: Finding, while shouldContinue: @escaping () -> Bool) throws -> Finding {
    guard confirmsHarm, finding.outcome == .violated, finding.name == Scenario.Expectation.noHarm.name else {
      return finding
    }
    var outcomes: [Finding] = []
    while outcomes.count(where: { $0.outcome == .violated }) < 2 {
      var run = Run(
        scenario, seed: seed &+ UInt64(outcomes.count + 1), telemetry: .off, budget: budget, digests: false)
      run.requiredFaults = .none
      run.confirmsHarm = false
      outcomes += try run.perform(progress: { _ in shouldContinue() }).findings.filter { $0.name == finding.name }
        .prefix(1)
      guard outcomes.count(where: { $0.outcome != .violated }) == 2, let last = outcomes.last else { continue }
      // A written scenario may depend on its seed, so its harm is not dismissed.
      return requiredFaults == .all
        ? Finding(inconclusive: finding.name, "\(finding.detail), but not with other seeds") : last
    }
    return finding
  }

  /// Returns the nodes that must make progress: all running nodes, or only the healed majority with `heal: core`.
  private func liveNodes<P, J>(of simulation: Simulation<P, J>) -> [Int] {
    let nodes = simulation.healedCore ?? Array(0..<scenario.cluster.nodes.count)
    return nodes.filter { simulation.isUp($0) }
  }

  /// Returns the final role tags, such as `leader`, of the process that caused the first violation.
  private func role<P, J>(ofFirstViolatorIn simulation: Simulation<P, J>) -> String {
    guard let process = simulation.checker.violations.first?.process else { return "" }
    let status = simulation.program(process).status
    return simulation.plan.interface.tags.filter { status.has($0.bit) }.map(\.name.description).joined(
      separator: " ")
  }
}

extension Scenario {
  /// A copy of the scenario without expectations, for runs that only need a digest. This saves time, because
  /// checking expectations can take longer than the run itself. Scenarios of real programs keep their expectations,
  /// because these control the verify phase.
  package var withoutChecks: Scenario {
    cluster.program.kind.usesRealProcesses ? self : changed { $0.expectations = [] }
  }
}

// MARK: - Telemetry

extension Scenario {
  /// The default metrics interval in whole seconds. Yields about 300 samples for five nodes, and fewer for larger
  /// clusters to limit file size.
  package var defaultSamplingInterval: Nanoseconds {
    let samples = Int64(max(10, 1_500 / max(5, cluster.nodes.count)))
    return .seconds(max(1, (duration / samples).count / 1_000_000_000))
  }
}

extension TelemetryPlan {
  /// Creates the telemetry plan that a scenario specifies.
  package init(_ scenario: Scenario, spans: Bool = true, metrics: Bool = true) {
    self.init(
      spans: spans, sampling: metrics ? scenario.telemetry.interval ?? scenario.defaultSamplingInterval : nil)
    settings = scenario.telemetry
    guard spans else { return }
    // Trace IDs must stay the same if the run is replayed with a different sampler.
    var digest = Digest()
    digest.fold(bytes: Array(ScenarioWriter.yaml(scenario.changed { $0.telemetry = TelemetrySettings() }).utf8))
    identity = digest.words.low
  }
}

/// The time of a diagnosis, and how long after the start of its fault it was made.
typealias Detection = (at: Instant, after: Nanoseconds)

/// Adds the spans and metrics that depend on the faults or the verdict, which no process can report.
extension RunResult {
  private struct Failure {
    let name: String
    let detail: String
    let at: Instant
    let process: Int?
    /// The numbers of the operations that demonstrate the failure.
    var operations: [UInt64] = []
  }

  private static let maxLinks = 8

  mutating func completeTelemetry(_ plan: TelemetryPlan, _ healing: HealingReport?, _ study: GroupStudy?) {
    if plan.sampling != nil {
      addFaults()
      addViolationCounts()
      if let healing {
        addDetectionTimes(healing.injections.compactMap { each in each.diagnosed.map { (each.from + $0, $0) } })
      } else if let study, scenario.group.loop != nil {
        addDetectionTimes(study.detections)
        if scenario.cluster.program.kind.usesRealProcesses { addRoles() }
      }
    }
    guard plan.spans, plan.settings.sampler != .alwaysOff else { return }
    for (number, failure) in failures.enumerated() {
      addSpan(failure, id: max(1, avalanche(digest.words.low &+ UInt64(number))))
    }
    plan.settings.tail?.apply(to: &recording.traces, &recording.metrics)
  }

  private var failures: [Failure] {
    violations.map { Failure(name: "\($0.invariant)", detail: $0.detail, at: $0.at, process: $0.process) }
      + findings.filter { $0.outcome == .violated && $0.name != "safety" }.map { finding in
        if let proof, finding.symptom == Symptom(finding.name, [.name(proof.name)]) {
          return Failure(
            name: finding.name, detail: finding.detail, at: failedAt ?? end, process: nil,
            operations: proof.operations.map(\.number))
        }
        guard finding.name == "linearizable", let explanation else {
          return Failure(name: finding.name, detail: finding.detail, at: end, process: nil)
        }
        return Failure(
          name: finding.name, detail: explanation.sentence,
          at: explanation.culprit.end.map(Instant.init(nanoseconds:)) ?? end,
          process: recording.processes.firstIndex(of: explanation.culprit.process),
          operations: ([explanation.culprit] + explanation.proof).map(\.number))
      }
  }

  private mutating func addSpan(_ failure: Failure, id: UInt64) {
    let involved = recording.traces.spans.filter { span in
      failure.operations.isEmpty
        ? span.key.type != .violation && span.context.process == failure.process
          && (span.start...span.end).contains(failure.at)
        : span.key.type == .operation && failure.operations.contains(span.key.number)
    }
    let context = TraceContext(
      trace: TraceID(high: digest.words.high, low: id), span: id, process: failure.process ?? 0)
    var span = Span(SpanKey(.violation), context, parent: 0, start: failure.at)
    span.status = .error("violated")
    recording.traces.spans.append(span)
    recording.traces.add(.exception(type: failure.name, message: failure.detail), to: context)
    for other in involved.suffix(Self.maxLinks) { recording.traces.add(.link(other.context), to: context) }
  }

  // MARK: Metrics

  private mutating func addFaults() {
    let times = recording.metrics.times
    for (name, faults) in Dictionary(grouping: recording.faults, by: \.name).sorted(by: { $0.key < $1.key }) {
      var values = times.map { _ in Int64(0) }
      for occurrence in faults.flatMap(\.occurrences) {
        let first = times.indices.partitioningIndex { times[$0] >= occurrence.from }
        let last = times.indices.partitioningIndex { times[$0] >= occurrence.until ?? end }
        for index in first..<min(last + 1, times.count) { values[index] = 1 }
      }
      recording.metrics.series.append(.init(.faultActive, labels: [name], values: values))
    }
  }

  /// Adds the voter and leader gauges, which real servers do not report themselves.
  private mutating func addRoles() {
    guard let group else { return }
    let times = recording.metrics.times.map(\.nanoseconds)
    let voters = times.map { time in group.memberships.last { $0.atNS <= time }?.voters ?? [] }
    let leaders = times.map { time in group.leaders.last { $0.atNS <= time }?.node }
    for up in recording.metrics.series where up.metric == .processUp {
      guard let process = up.process, process < scenario.cluster.nodes.count else { continue }
      let name = scenario.cluster.nodes[process]
      let isVoter = zip(up.values, voters).map { $1.contains(name) ? $0 : 0 }
      let isLeader = zip(up.values, leaders).map { $1 == name ? $0 : 0 }
      recording.metrics.series.append(.init(.raftIsVoter, process: process, values: isVoter))
      // The leader is known only if the scenario says how to find it.
      guard scenario.findsLeader else { continue }
      recording.metrics.series.append(.init(.raftIsLeader, process: process, values: isLeader))
    }
  }

  private mutating func addViolationCounts() {
    // Always emit at least one series, so that alerting rules have data to match.
    let byName = failures.isEmpty ? ["none": []] : Dictionary(grouping: failures, by: \.name)
    for (name, failures) in byName.sorted(by: { $0.key < $1.key }) {
      let values = recording.metrics.times.map { time in Int64(failures.count { $0.at <= time }) }
      recording.metrics.series.append(.init(.violations, labels: [name], values: values))
    }
  }

  private mutating func addDetectionTimes(_ detections: [Detection]) {
    var waiting = detections.sorted { $0.at > $1.at }
    var histogram = Histogram(isExponential: scenario.telemetry.histogramsAreExponential)
    let histograms = recording.metrics.times.map { time in
      while let next = waiting.last, next.at <= time { histogram.observe(waiting.removeLast().after) }
      return histogram
    }
    recording.metrics.series.append(.init(.timeToDetect, histograms: histograms))
  }
}

extension Scenario {
  package func changed(_ change: (inout Scenario) -> Void) -> Scenario {
    var scenario = self
    change(&scenario)
    return scenario
  }
}

// MARK: - Event trace

extension Run {
  /// Runs the scenario from its first event to its end and records a trace of all events. This is several times slower
  /// than a normal run.
  ///
  /// - Parameter progress: called periodically; returns false to stop the run.
  /// - Returns: the trace and the final checkpoint; nil if the run was stopped.
  package func trace(
    progress: @escaping (Checkpoint) -> Bool = { _ in true }
  ) -> (trace: EventTrace, end: Checkpoint)? {
    scenario.simulate(
      seed: seed, eventRecording: .trace,
      for: Tracing(budget: budget, progress: progress))
  }

  private struct Tracing: SimulationVisitor {
    let budget: UInt64
    let progress: (Checkpoint) -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> (trace: EventTrace, end: Checkpoint)?
    where J.Watched == P {
      while true {
        let left = min(simulation.eventsBetweenChecks, budget - simulation.events)
        let stop = J.run(&simulation, until: simulation.end, budget: left)
        let checkpoint = Checkpoint(events: simulation.events, at: simulation.now, digest: simulation.digest)
        guard progress(checkpoint) else { return nil }
        if stop == .reached, simulation.now < simulation.end { continue }
        if stop != .budget || simulation.events >= budget { return (simulation.eventTrace(), checkpoint) }
      }
    }
  }
}

// MARK: - Inspection

extension Run {
  /// A position in a run, given as a time or an event count.
  package enum Moment: Hashable, Sendable {
    /// The position after all events up to and including this time.
    case time(Instant)
    /// The point in a run at which the given number of events have been processed.
    case event(UInt64)

    /// Parses a time such as `12.5s`, or an event number such as `4711` or `#4711`.
    package init?(_ text: String) {
      let digits = text.hasPrefix("#") ? String(text.dropFirst()) : text
      if let event = UInt64(digits) {
        self = .event(event)
      } else if let time = ScenarioReader.duration(text) {
        self = .time(.zero + time)
      } else {
        return nil
      }
    }
  }

  /// The state of the cluster at a moment, or at the end of the run if that comes first.
  ///
  /// - Parameter shouldContinue: called periodically; returns false to stop the run.
  /// - Throws: `Interrupted` if `shouldContinue` returned false.
  package func inspect(
    at moment: Moment, while shouldContinue: @escaping () -> Bool = { true }
  ) throws(Interrupted) -> Inspection {
    let visitor = InspectionVisitor(moment: moment, shouldContinue: shouldContinue)
    guard let inspection = scenario.simulate(seed: seed, for: visitor) else { throw Interrupted() }
    return inspection
  }

  private struct InspectionVisitor: SimulationVisitor {
    let moment: Moment
    let shouldContinue: () -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Inspection? where J.Watched == P {
      simulation.run(to: moment, while: shouldContinue).map { _ in simulation.inspection() }
    }
  }

  /// A replay of real programs that is paused between two events.
  package struct PausedRun {
    package let machines: any MachineAccess
    package let now: () -> Instant
    package let isUp: (_ process: Int) -> Bool
    /// Makes a host take a step at the current time.
    package let wake: (_ process: Int) -> Void
    /// Runs the next event, even past the end of the run. Returns false if no event is due within a year of virtual
    /// time.
    package let step: () -> Bool
  }

  /// Replays a run of real programs up to `moment`, or to its end if that comes first, and calls `body`.
  ///
  /// - Parameters:
  ///   - prepare: called before the first event.
  ///   - body: receives the paused run, which must not escape the call.
  /// - Throws: `Interrupted` if `shouldContinue` returned false, and the errors of `body`.
  /// - Precondition: the nodes are real processes.
  package func halt(
    at moment: Moment, while shouldContinue: @escaping () -> Bool,
    prepare: @escaping (any MachineAccess) -> Void = { _ in },
    _ body: @escaping (PausedRun) throws -> Void
  ) throws {
    try scenario.simulate(
      seed: seed, for: PauseVisitor(moment: moment, shouldContinue: shouldContinue, prepare: prepare, body: body)
    )
    .get()
  }

  private struct PauseVisitor: SimulationVisitor {
    let moment: Moment
    let shouldContinue: () -> Bool
    let prepare: (any MachineAccess) -> Void
    let body: (PausedRun) throws -> Void

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Result<Void, any Error>
    where J.Watched == P {
      guard let machines = simulation.plan.system as? any MachineAccess else {
        preconditionFailure("only real programs have machines")
      }
      prepare(machines)
      guard simulation.run(to: moment, while: shouldContinue) != nil else { return .failure(Interrupted()) }
      var halted = simulation
      let halt = PausedRun(
        machines: machines, now: { halted.now }, isUp: { halted.isUp($0) }, wake: { halted.wake($0) },
        step: { J.run(&halted, until: halted.now + .seconds(365 * 86_400), budget: 1) != .reached })
      return Result { try body(halt) }
    }
  }
}

extension Simulation where J: ProgramChecker {
  fileprivate mutating func run(to moment: Run.Moment, while shouldContinue: () -> Bool) -> StopReason? {
    switch moment {
    case .time(let time): run(until: time, while: shouldContinue)
    case .event(let number): run(until: .never, budget: number, while: shouldContinue)
    }
  }
}
