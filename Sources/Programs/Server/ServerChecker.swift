import Node
import Primitives
import Scenarios
import Telemetry
import World

/// Checks that the processes keep running, and collects their output. What clients saw is checked by its history.
package struct ServerChecker: ProgramChecker {
  package typealias Watched = Server

  private var output = ProcessOutput()
  /// nil unless clients report their operations themselves.
  private var reported: ReportedHistory?
  /// The names of the nodes whose setup command is running, by process.
  private var settingUp: [Int: String] = [:]
  package private(set) var notRepeatable: String?
  package private(set) var violations: [Violation] = []
  package var isViolated: Bool { !violations.isEmpty }

  init(clientsReport: Bool) { reported = clientsReport ? ReportedHistory() : nil }

  package mutating func observe(
    _ input: Input<Server>, effects: borrowing Effects<Server>, program: borrowing Server, process: Int,
    at now: Instant
  ) {
    let host = program.host
    let name = host.cluster.names[process]
    var problem = host.problem
    if process < host.cluster.nodes, !host.hasEverBeenSetUp || !settingUp.isEmpty {
      settingUp[process] = host.hasEverBeenSetUp ? nil : name
    }
    for (text, isHighlighted) in host.lines {
      output.append(text, of: process, at: now, isHighlighted: isHighlighted)
      if process >= host.cluster.nodes, text.hasPrefix("{"),
        let expected = reported?.take(text, of: process, at: now)
      {
        problem =
          problem
          ?? ServerProblem(
            invariant: "history-is-valid", detail: "wrote '\(text.prefix(200))'; expected \(expected)")
      }
    }
    if notRepeatable == nil, let doubt = host.doubt { notRepeatable = "\(name) \(doubt)" }
    guard let problem, violations.count < Violation.most else { return }
    violations.append(
      Violation(invariant: problem.invariant, at: now, process: process, detail: "\(name) \(problem.detail)"))
  }

  package mutating func observeCrash(process: Int, at now: Instant) {
    reported?.abandon(of: process, "crashed", at: now)
    settingUp[process] = nil
  }
  package mutating func observeForgetting(process: Int) {}
  package mutating func finish(at end: Instant) {
    reported?.abandon(of: nil, HistoryEvent.runEnded, at: end)
    guard violations.isEmpty, let (process, name) = settingUp.min(by: { $0.key < $1.key }) else { return }
    violations.append(
      Violation(
        invariant: "process-starts", at: end, process: process,
        detail: "\(name) never started its server, because its setup command was still running when the run ended"))
  }

  package func complete(_ recording: inout Recording) {
    recording.output = output
    if let reported { recording.history = reported.events }
  }

  package static func run(_ simulation: inout Simulation<Server, ServerChecker>, until end: Instant, budget: UInt64)
    -> StopReason
  {
    simulation.run(until: end, budget: budget)
  }
}
