import ArgumentParser
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineText
import Foundation

/// Options for printing and filtering the event log.
package struct LogOptions: ParsableArguments {
  @Flag(help: "Print the event log of the run.")
  package var log = false

  @Option(help: ArgumentHelp("With --log: print only events of this process; may be repeated.", valueName: "name"))
  var logNode: [String] = []

  @Option(
    help: ArgumentHelp(
      "With --log: print only this kind: message, timer, disk, operation, process, fault, or call (system calls, hidden by default); may be repeated.",
      valueName: "kind"))
  var logKind: [LogEntry.Kind] = []

  @Option(help: ArgumentHelp("With --log: start at this time, such as 3.5s.", valueName: "time"))
  var logFrom: VirtualTime?

  @Option(help: ArgumentHelp("With --log: end at this time.", valueName: "time"))
  var logUntil: VirtualTime?

  package init() {}

  package var logsCalls: Bool { logKind.contains(.call) }

  package func validate() throws {
    let filters = !logNode.isEmpty || !logKind.isEmpty || logFrom != nil || logUntil != nil
    guard log || !filters else {
      throw ValidationError("--log-node, --log-kind, --log-from and --log-until require --log")
    }
  }

  /// Returns a function that prints the selected entries of the event log.
  ///
  /// - Throws: `ValidationError` if the scenario does not have one of the named processes.
  package func printer(for scenario: Scenario) throws -> @Sendable ([LogEntry]) -> Void {
    let names = scenario.hosts.names
    for name in logNode where !names.contains(name) {
      throw ValidationError(
        "--log-node: there is no process '\(name)'; expected \(names.prefix(8).joined(separator: ", "))")
    }
    let wanted = Set(logNode.compactMap { names.firstIndex(of: $0) })
    return { [self] entries in
      var text = ""
      for entry in entries where shows(entry, wanted) { text += LogText.line(entry) }
      try? Terminal.print(text)
    }
  }

  private func shows(_ entry: LogEntry, _ wanted: Set<Int>) -> Bool {
    if !wanted.isEmpty, !(entry.process.map(wanted.contains) ?? false) { return false }
    if !logKind.isEmpty, !logKind.contains(entry.kind) { return false }
    if let logFrom, entry.at < .zero + logFrom.time { return false }
    if let logUntil, entry.at > .zero + logUntil.time { return false }
    return true
  }
}

extension LogEntry.Kind: ExpressibleByArgument {}

/// A virtual time or duration on the command line, such as `3.5s`.
package struct VirtualTime: ExpressibleByArgument {
  package let time: Nanoseconds

  package init?(argument: String) {
    guard let time = Quantity.duration(argument) else { return nil }
    self.time = time
  }

  package init(time: Nanoseconds) { self.time = time }

  package var defaultValueDescription: String { HumanFormat.duration(time.count) }
}
