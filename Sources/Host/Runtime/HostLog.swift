import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSystem

/// The output of a host's programs, and the assertions in it. Secrets are masked before anything leaves the host.
package final class HostLog {
  package let secrets: Secrets
  package var output = HostOutput()
  /// Whether the run records the behaviors that guide a search.
  package var recordsObservations = false
  /// The assertions of the current step.
  package var assertions: [ProgramAssertion] = []
  /// Messages about output of the current step that could not be parsed. The host name is prepended to each.
  package var parseErrors: [String] = []
  package var clock = Instant.zero
  private let outbox: Outbox
  private let observer: MachineObserver

  package init(_ outbox: Outbox, _ observer: MachineObserver, secrets: Secrets) {
    self.outbox = outbox
    self.observer = observer
    self.secrets = secrets
  }

  /// Logs a line of a program.
  ///
  /// - Throws: `ProcessFailure` if the host writes too much.
  package func write(_ line: String, isHighlighted: Bool = false, isNote: Bool = false) throws {
    let line = secrets.sanitized(line)
    outbox.effects.append(.output(line, isHighlighted: isHighlighted, isNote: isNote))
    try output.append(line, at: clock)
  }

  /// Logs a line from the simulator. Unlike program output, it is never taken for the reason of an exit.
  package func announce(_ line: String, isNote: Bool = false) {
    outbox.effects.append(.output(secrets.sanitized(line), isHighlighted: true, isNote: isNote))
  }

  package func note(_ text: String) { announce("(\(text))", isNote: true) }

  /// Records the assertion in an output line. Returns false if the line contains none.
  @discardableResult
  package func takeAssertion(in line: String) -> Bool {
    takeGuidance(in: line)
    guard let assertion = ProgramAssertion(line) else { return false }
    assertions.append(assertion)
    if recordsObservations, case .awaited(let property, holds: true) = assertion {
      observer.observations.append(.progress(secrets.sanitized(property), score: 0))
    }
    return true
  }

  package func takeGuidance(in line: String) {
    guard recordsObservations, let (name, score) = ProgramAssertion.guidance(in: line) else { return }
    observer.observations.append(.progress(secrets.sanitized(name), score: score))
  }
}
