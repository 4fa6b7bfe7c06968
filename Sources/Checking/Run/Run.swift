import FaultlineConsistency
import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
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

  /// How far a run has progressed.
  package struct Progress: Sendable {
    package let now: Instant
    package let events: UInt64
    /// The digest of all events so far.
    package let digest: Digest

    init(_ checkpoint: Checkpoint) {
      now = checkpoint.at
      events = checkpoint.events
      digest = checkpoint.digest
    }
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
    rendersReport: Bool = false, progress: @escaping (Progress) -> Bool = { _ in true },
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
    let progress: (Progress) -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> RunResult? where J.Watched == P {
      var tape = TapeRecorder()
      var passedLines = 0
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
        guard progress(Progress(checkpoint)) else { return nil }
        let hasTrace = traces && simulation.events <= Run.maxRenderedEvents
        if traces, !hasTrace { simulation.dropTrace() }
        if stop == .reached, simulation.now < simulation.end { continue }
        guard stop != .budget || simulation.events >= run.budget else { continue }
        var result = run.result(simulation, stop, checkpoints: tape.checkpoints) {
          progress(Progress(checkpoint))
        }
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
    let clients = ClientMeasures(scenario: scenario, recording: recording, end: simulation.now)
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
    do {
      healing = try checker.healing(
        in: scenario, seed: seed, recording, until: simulation.now, while: shouldContinue)
      figures += healing?.figures ?? []
      if let study {
        // A mesh has its own versions of some measures.
        figures += study.figures.filter { !scenario.cluster.program.about.measures.contains($0.measure) }
        figures += try ServiceComparison(run: self, clients: clients, record: group).figures(
          canRepeat: isComplete && isReplayable, while: shouldContinue)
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
    let liveness = LivenessEvaluator(self, clients, processes, interrupted: simulation.interruptedActions)
    let programs = scenario.cluster.nodes.indices.map { simulation.program($0) }
    var found = checker.violations + evaluation.violations
    if isComplete, isReplayable, let violation = checker.checkPolicy(programs, at: simulation.now) {
      // Ctrl-C also fails the check, but says nothing about the policy.
      guard shouldContinue() else { return nil }
      found.append(violation)
    }
    let observed = simulation.violations(besides: found.sorted { $0.at < $1.at })
    let (violations, downgraded) = liveness.downgrade(observed)
    var linearizability: Linearizability.Verdict?
    if let budget = scenario.searchBudget, let model = scenario.workload?.operations.base.model {
      linearizability = Linearizability(model, budget: budget).check(evaluation.history)
    }
    let own = checker.marks(programs, recording.history)
    var marks = scenario.cluster.program.kind.marks(operations: scenario.operationWindow != nil).map {
      MarkCount(name: $0.name, count: $0.count?(recording) ?? own[$0] ?? 0)
    }
    marks += processes?.properties ?? []
    var stall: Stall?
    // Real processes are run only once.
    if isComplete, isReplayable, processes == nil, let (bound, operations) = scenario.recovery,
      let since = clients.missed(bound, of: operations)
    {
      guard case .read(let found) = self.stall(from: since, to: since + bound, while: shouldContinue) else {
        return nil
      }
      stall = found
    }
    let evaluator = ExpectationEvaluator(
      clients: clients, healing: healing, group: study, hasRandomFaults: requiredFaults != .all,
      violations: violations,
      hitLimit: processes?.limit != nil || downgraded != nil,
      figures: figures,
      spreads: spreads, requiredSpreads: requiredSpreads, spreadTerms: J.spreadTerms,
      liveNodes: live, core: simulation.healedCore, stall: stall, marks: marks, evaluation: evaluation,
      linearizability: linearizability, processes: processes)
    var explanation: LinearizabilityExplanation?
    if case .violated(let found)? = linearizability { explanation = found }
    let unread = clients.inconclusiveReasons(aboutFinalReadsAt: simulation.plan.workload?.value.finalReads ?? [])
    let unreached = recording.missedEvents.map(\.sentence) + (processes?.unreachedTriggers ?? [])
    let failed = requiredFaults == .none ? [] : recording.failedActions + unreached
    // Probes cover every server, so in a hunt it is irrelevant which servers the clients reached between faults.
    let isProbed = scenario.workload?.isGenerated == true && requiredFaults != .all
    let isAudited = !isProbed && !scenario.settle.skipped.contains(.serviceRecovers)
    let unserved = isAudited ? ServiceAudit(clients)?.inconclusiveReasons ?? [] : []
    var inconclusiveReasons = isComplete ? failed + (processes?.inconclusiveReasons ?? []) + unserved + unread : []
    guard let defaults = try? liveness.findings(while: shouldContinue) else { return nil }
    if defaults.contains(where: { $0.outcome == .violated }) { inconclusiveReasons = [] }
    // Any other reason already explains why the workload check was inconclusive.
    if isComplete, inconclusiveReasons.isEmpty, defaults.isEmpty {
      inconclusiveReasons = evaluation.inconclusiveReasons
    }
    var proof = violations.first?.invariant == evaluation.violations.first?.invariant ? evaluation.proof : nil
    proof?.remark = evaluation.anomalies
    let unchecked = inconclusiveReasons.map { reason in
      var finding = Finding(name: Finding.service, outcome: .inconclusive, detail: reason)
      if failed.contains(reason) { finding.isMissedFault = true }
      return finding
    }
    let extraFindings = (processes?.limit ?? downgraded).map { [$0] } ?? unchecked + defaults
    let expected =
      isComplete ? evaluator.findings().map(liveness.downgrade) : evaluator.findings(stoppedAt: simulation.now)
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
      requiredFaults: requiredFaults, recovery: processes.map(RecoveryRecord.init),
      usage: processes?.usage ?? [])
    if let remark = companion?.remark ?? processes?.remark,
      let first = result.findings.firstIndex(where: { $0.outcome != .passed })
    {
      result.findings[first].detail += " (\(remark))"
    }
    if let explanation {
      let restarts = recording.faults.flatMap(\.occurrences).filter { $0.action?.stopsProcesses == true }
      let hadRestart = restarts.contains { $0.from.nanoseconds <= explanation.culprit.end ?? .max }
      result.registerSymptoms = RegisterSymptoms.all(in: evaluation.history, explanation, hadRestart: hadRestart)
    }
    if telemetry.knownBehaviors != nil {
      result.valueNames = processes?.valueNames ?? Set(programs[0].details.map(\.name.description))
    }
    result.tests = processes?.tests ?? []
    guard (try? result.excuseMissingFeatures(while: shouldContinue)) != nil else { return nil }
    result.completeTelemetry(telemetry, healing, study)
    return result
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
