import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios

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
