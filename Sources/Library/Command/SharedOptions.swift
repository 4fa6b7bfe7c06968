import ArgumentParser
import Foundation

/// The shared `--jobs` option, which sets the number of parallel runs.
package struct Jobs: ParsableArguments {
  package init() {}

  @Option(help: "Number of parallel runs; by default one for each core.")
  package var jobs: Int?

  package func validate() throws { try Self.check(jobs) }

  package var count: Int { Self.count(jobs) }

  package static func check(_ jobs: Int?) throws {
    if let jobs, !(1...1024).contains(jobs) { throw ValidationError("--jobs must be from 1 to 1024") }
  }

  package static func count(_ jobs: Int?) -> Int { jobs ?? ProcessInfo.processInfo.activeProcessorCount }
}

/// The shared `--set` option, which overrides scenario values.
package struct Settings: ParsableArguments {
  package init() {}

  @Option(
    name: .customLong("set"),
    help: ArgumentHelp("Override a scenario value; may be repeated.", valueName: "key=value"))
  package var texts: [String] = []
}

/// An inclusive seed range argument, written `A..B`.
package struct SeedRange: ExpressibleByArgument, Hashable, Sendable {
  package let seeds: ClosedRange<UInt64>

  package init?(argument: String) {
    let ends = argument.split(separator: ".", omittingEmptySubsequences: false)
    guard ends.count == 3, ends[1].isEmpty, let low = UInt64(ends[0]), let high = UInt64(ends[2]), low <= high,
      high - low < 100_000_000
    else { return nil }
    seeds = low...high
  }

  package var defaultValueDescription: String { "\(seeds.lowerBound)..\(seeds.upperBound)" }
}
