import Node
import Primitives
import Processes
import Scenarios
import Telemetry
import World

/// Checks that the processes keep running, and collects their output. What clients saw is checked by its history.
package struct ServerChecker: ProgramChecker {
  package typealias Watched = Server

  private var report = ProcessReport()
  /// nil unless clients report their operations themselves.
  private var reported: ReportedHistory?
  /// The names of the nodes whose setup command is running, by process.
  private var settingUp: [Int: String] = [:]
  package var processes: ProcessReport? { report }
  package var violations: [Violation] { report.violations }
  package var isViolated: Bool { report.endsRun }

  init(clientsReport: Bool) { reported = clientsReport ? ReportedHistory() : nil }

  package mutating func observe(
    _ input: Input<Server>, effects: borrowing Effects<Server>, program: borrowing Server, process: Int,
    at now: Instant
  ) {
    let host = program.host
    let name = host.cluster.names[process]
    var failure = host.failure
    if process < host.cluster.nodes, !host.hasEverBeenSetUp || !settingUp.isEmpty {
      settingUp[process] = host.hasEverBeenSetUp ? nil : name
    }
    for (text, isHighlighted) in host.lines {
      report.output.append(text, of: process, at: now, isHighlighted: isHighlighted)
      if process >= host.cluster.nodes, text.hasPrefix("{"),
        let expected = reported?.take(text, of: process, at: now)
      {
        let detail = "wrote '\(text.prefix(200))'; expected \(expected)"
        failure = failure ?? ProcessFailure(violating: "history-is-valid", detail)
      }
    }
    report.startedFiles.formUnion(host.startedFiles)
    if report.notRepeatable == nil, let doubt = host.doubt { report.notRepeatable = "\(name) \(doubt)" }
    guard let failure else { return }
    switch failure.cause {
    case .program(let invariant):
      report.violate(StaticText(stringLiteral: invariant), on: process, at: now, "\(name) \(failure.detail)")
    case .limit(let limit): report.meet(limit: limit, at: now, "\(name) \(failure.detail)")
    }
  }

  package mutating func observeCrash(process: Int, at now: Instant) {
    reported?.abandon(of: process, "crashed", at: now)
    settingUp[process] = nil
  }
  package mutating func observeForgetting(process: Int) {}
  package mutating func finish(at end: Instant) {
    reported?.abandon(of: nil, HistoryEvent.runEnded, at: end)
    guard violations.isEmpty, let (process, name) = settingUp.min(by: { $0.key < $1.key }) else { return }
    report.violate(
      "process-starts", on: process, at: end,
      "\(name) never started its server, because its setup command was still running when the run ended")
  }

  package func complete(_ recording: inout Recording) {
    if let reported { recording.history = reported.events }
  }

  package static func run(_ simulation: inout Simulation<Server, ServerChecker>, until end: Instant, budget: UInt64)
    -> StopReason
  {
    simulation.run(until: end, budget: budget)
  }
}
