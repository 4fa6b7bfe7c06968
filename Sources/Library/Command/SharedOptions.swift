import ArgumentParser
import Foundation

/// The option for the number of parallel runs, which several commands share.
package struct Jobs: ParsableArguments {
  package init() {}

  @Option(help: "Number of parallel runs; by default one for each core.")
  var jobs: Int?

  package func validate() throws { try Self.check(jobs) }

  package var count: Int { Self.count(jobs) }

  package static func check(_ jobs: Int?) throws {
    if let jobs, !(1...1024).contains(jobs) { throw ValidationError("--jobs is a number from 1 to 1024") }
  }

  package static func count(_ jobs: Int?) -> Int { jobs ?? ProcessInfo.processInfo.activeProcessorCount }
}

/// The option for changes of a scenario, which several commands share.
package struct Settings: ParsableArguments {
  package init() {}

  @Option(
    name: .customLong("set"),
    help: ArgumentHelp("Change a value of the scenario; may be repeated.", valueName: "key=value"))
  package var texts: [String] = []
}
