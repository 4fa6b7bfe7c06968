import FaultlineScenarioLanguage

/// Translates deprecated command and option names, and warns about deprecated scenario keys.
package enum Deprecations {
  /// For each subcommand, a map from deprecated command and option names to their replacements.
  private static let renamedArguments = [
    "hunt": ["--again": "--fresh", "--parts": "--shards"],
    "crashes": ["--again": "--fresh"],
    "sweep": ["--parts": "--shards"],
    "check": ["--budget": "--max-steps"],
    "yardsticks": ["yardsticks": "reference-experiments"],
  ]

  /// Returns the process's arguments with deprecated names replaced, and warns about each. The argument parser
  /// never sees the old names, so they do not appear in help or completions.
  package static func currentArguments() -> [String] {
    var arguments = Array(CommandLine.arguments.dropFirst())
    guard let command = arguments.first, let names = renamedArguments[command] else { return arguments }
    for (index, argument) in arguments.prefix(while: { $0 != "--" }).enumerated() {
      let old = String(argument.prefix { $0 != "=" })
      guard index == 0 || old.hasPrefix("--"), let new = names[old] else { continue }
      Terminal.warnOnce("'\(old)' is deprecated; use '\(new)'")
      arguments[index] = new + argument.dropFirst(old.count)
    }
    return arguments
  }

  /// Installs a handler that prints a warning for each deprecated scenario key that is parsed.
  package static func warnAboutKeys() { RenamedKeys.warningHandler.withLock { $0 = { Terminal.warnOnce($0) } } }
}
