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

  static func prepared(_ scenario: Scenario) -> Scenario {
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
    var checkpoint = Checkpoint(events: 0, at: .zero, digest: Digest())
    let runner = CounterfactualRunner(budget: budget) { progress(checkpoint) }
    let visitor = RunVisitor(run: self, runner: runner, traces: traces, log: log, output: output) {
      checkpoint = $0
      return progress($0)
    }
    guard
      let result = scenario.simulate(
        seed: seed, telemetry, digests: digests, eventRecording: recording, runner: runner, for: visitor)
    else { throw Interrupted() }
    return result
  }

  /// Runs a simulation to completion and evaluates it. The outcome is nil if the caller canceled the run.
  private struct RunVisitor: SimulationVisitor {
    let run: Run
    let runner: CounterfactualRunner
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
        let lines = simulation.output.lines(after: exchange(&passedLines, with: simulation.output.count))
        // The log of an unfinished run cannot drop its middle, so it ends at the limit.
        if !lines.isEmpty, !simulation.output.isTruncated { output?(lines) }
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
          overrun = limit.overrun(of: simulation, run.scenario, besides: runner.cost)
        }
        let isTooCostly = overrun.flatMap { run.costLimit?.knownOverruns.contains($0) } ?? false
        guard stop != .budget || simulation.events >= run.budget || isTooCostly else { continue }
        simulation.endSpans()
        var result = try? run.result(simulation, stop, runner)
        result?.checkpoints = tape.checkpoints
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
    return try? result(simulation, stop, CounterfactualRunner(budget: budget, while: shouldContinue))
  }

  /// Evaluates a recorded run of real processes.
  ///
  /// - Parameter more: findings about the real cluster itself.
  package func evaluate<P, J: ProgramChecker>(_ recorded: RecordedSimulation<P, J>, adding more: [Finding])
    -> RunResult?
  {
    var result = try? result(recorded.simulation, .reached, CounterfactualRunner { true }, isReplayable: false)
    result?.findings += more
    return result
  }

  /// Records a finished simulation, and judges the recording.
  private func result<P, J: ProgramChecker>(
    _ simulation: Simulation<P, J>, _ stop: StopReason, _ runner: CounterfactualRunner, isReplayable: Bool = true
  ) throws(Interrupted) -> RunResult where J.Watched == P {
    let facts = try RunFacts(simulation, stop, of: scenario, seed: seed, isReplayable ? .judged : .live, runner)
    var result = try Judge(facts, requiredFaults: requiredFaults, runner).result(telemetry: telemetry)
    // A baseline that was stopped looks like one that has failed.
    try runner.checkInterruption()
    (result.counterfactualUsage, result.counterfactualCost) = (runner.usage, runner.cost)
    return result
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
