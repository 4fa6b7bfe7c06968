import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineWorld

extension Run {
  /// A moment of a run.
  package enum Moment: Hashable, Sendable {
    /// After all events up to and including this time.
    case time(Instant)
    /// After this number of events.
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
  /// - Parameter goesOn: called from time to time; returns false to stop the run.
  /// - Throws: `Interrupted` if `goesOn` returned false.
  package func inspect(
    at moment: Moment, while goesOn: @escaping () -> Bool = { true }
  ) throws(Interrupted) -> Inspection {
    let look = Look(moment: moment, goesOn: goesOn)
    guard let inspection = scenario.simulate(seed: seed, for: look) else { throw Interrupted() }
    return inspection
  }

  private struct Look: SimulationVisitor {
    let moment: Moment
    let goesOn: () -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Inspection? where J.Watched == P {
      simulation.run(to: moment, while: goesOn).map { _ in simulation.inspection() }
    }
  }

  /// A repeated run of real programs that stands still at a moment.
  package struct Halt {
    package let machines: any MachineAccess
    package let now: () -> Instant
    package let isUp: (_ process: Int) -> Bool
    /// Lets a host take a step at the present moment.
    package let wake: (_ process: Int) -> Void
    /// Performs the next event, also after the end of the run. Returns false if nothing happens for a year.
    package let step: () -> Bool
  }

  /// Repeats a run of real programs up to a moment, or to its end if that comes first.
  ///
  /// - Parameters:
  ///   - prepare: called before the first event.
  ///   - body: must not keep its argument.
  /// - Throws: `Interrupted` if `goesOn` returned false, and the errors of `body`.
  /// - Precondition: the nodes are real processes.
  package func halt(
    at moment: Moment, while goesOn: @escaping () -> Bool,
    prepare: @escaping (any MachineAccess) -> Void = { _ in },
    _ body: @escaping (Halt) throws -> Void
  ) throws {
    try scenario.simulate(seed: seed, for: Halting(moment: moment, goesOn: goesOn, prepare: prepare, body: body))
      .get()
  }

  private struct Halting: SimulationVisitor {
    let moment: Moment
    let goesOn: () -> Bool
    let prepare: (any MachineAccess) -> Void
    let body: (Halt) throws -> Void

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Result<Void, any Error>
    where J.Watched == P {
      guard let machines = simulation.plan.system as? any MachineAccess else {
        preconditionFailure("only real programs have machines")
      }
      prepare(machines)
      guard simulation.run(to: moment, while: goesOn) != nil else { return .failure(Interrupted()) }
      var halted = simulation
      let halt = Halt(
        machines: machines, now: { halted.now }, isUp: { halted.isUp($0) }, wake: { halted.wake($0) },
        step: { J.run(&halted, until: halted.now + .seconds(365 * 86_400), budget: 1) != .reached })
      return Result { try body(halt) }
    }
  }
}

extension Simulation where J: ProgramChecker {
  fileprivate mutating func run(to moment: Run.Moment, while goesOn: () -> Bool) -> StopReason? {
    switch moment {
    case .time(let time): run(until: time, while: goesOn)
    case .event(let number): run(until: .never, budget: number, while: goesOn)
    }
  }
}
