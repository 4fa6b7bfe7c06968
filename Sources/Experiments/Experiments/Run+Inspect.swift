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
    let look = Look(end: .zero + scenario.duration, moment: moment, goesOn: goesOn)
    guard let inspection = scenario.simulate(seed: seed, for: look) else { throw Interrupted() }
    return inspection
  }

  private struct Look: SimulationVisitor {
    let end: Instant
    let moment: Moment
    let goesOn: () -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Inspection? where J.Watched == P {
      let stop =
        switch moment {
        case .time(let time): simulation.run(until: min(time, end), while: goesOn)
        case .event(let number): simulation.run(until: end, budget: number, while: goesOn)
        }
      return stop.map { _ in simulation.inspection() }
    }
  }
}
