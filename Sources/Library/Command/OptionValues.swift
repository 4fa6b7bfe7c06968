import ArgumentParser
import FaultlineOutcomes
import FaultlineScenarioLanguage
import FaultlineScenarios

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
