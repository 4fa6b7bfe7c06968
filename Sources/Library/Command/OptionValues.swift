import ArgumentParser
import FaultlineCommandCore
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch

/// Option names, each with whether the command line changed the option from its default.
typealias GivenOptions = KeyValuePairs<String, Bool>

extension ParsableArguments {
  /// Throws a usage error for the first of the options that was given.
  ///
  /// - Parameter reason: the rest of a sentence that starts with the option's name.
  func reject(_ options: GivenOptions, _ reason: String) throws {
    if let option = options.first(where: \.value) { throw ValidationError("\(option.key) \(reason)") }
  }
}

/// A positive duration argument, such as `60s` or `1m30s`.
package struct TimeSpan: ExpressibleByArgument, Hashable, Sendable {
  package let nanoseconds: Nanoseconds
  private let text: String

  package init?(argument: String) {
    guard let length = Quantity.duration(argument), length > .zero else { return nil }
    nanoseconds = length
    text = argument
  }

  package var duration: Duration { .nanoseconds(nanoseconds.count) }
  package var defaultValueDescription: String { text }
}

/// A memory size argument, such as `4GiB`.
struct MemorySize: ExpressibleByArgument, Hashable, Sendable {
  let bytes: UInt64
  private let text: String

  init?(argument: String) {
    guard let bytes = Quantity.size(argument) else { return nil }
    self.bytes = bytes
    text = argument
  }

  var defaultValueDescription: String { text }
}

/// A shard argument, such as `3/16`. The range is validated by `shard()`, not during parsing.
struct ShardName: ExpressibleByArgument, Hashable, Sendable {
  let number: Int
  let count: Int

  init?(argument: String) {
    let parts = argument.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 2, let number = Int(parts[0]), let count = Int(parts[1]) else { return nil }
    self.number = number
    self.count = count
  }

  /// Returns the validated shard. Throws `CommandError` if the number or count is out of range.
  func shard() throws -> Shard {
    if let shard = Shard(number: number, count: count) { return shard }
    let expected =
      (1...Shard.limit).contains(count) ? "1/\(count) to \(count)/\(count)" : "1 to \(Shard.limit) shards"
    throw CommandError(.badInput, "--shard: found \(number)/\(count); expected \(expected)")
  }
}

/// A comma-separated list of measures, such as `availability,client_latency.p99`.
struct MeasureNames: ExpressibleByArgument {
  let names: [String]

  init?(argument: String) {
    names = argument.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    guard names.allSatisfy(Self.isMeasure) else { return nil }
  }

  var defaultValueDescription: String { names.joined(separator: ",") }

  private static func isMeasure(_ name: String) -> Bool {
    let parts = name.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    return Scenario.measures.contains { $0.name == parts[0] }
      && (parts.count == 1 || Statistic(rawValue: parts[1]) != nil)
  }
}
