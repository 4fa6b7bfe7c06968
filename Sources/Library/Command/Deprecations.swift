import FaultlineScenarioLanguage

/// Translates deprecated command and option names, and warns about deprecated scenario keys.
package enum Deprecations {
  /// For each subcommand, a map from deprecated command and option names to their replacements.
  private static let renamedArguments = [
    "hunt": ["--again": "--fresh", "--parts": "--shards"],
    "crashes": ["--again": "--fresh"],
    "sweep": ["--parts": "--shards", "--budget": "--for"],
    "shrink": ["--budget": "--for"],
    "check": ["--budget": "--max-steps"],
    "yardsticks": ["yardsticks": "reference-experiments"],
  ]

  /// A command that has become a mode of another command.
  private struct MergedCommand {
    /// The arguments that replace the command's name.
    let replacement: [String]
    /// The option that now selects the mode, and its name in the old command.
    var option: (old: String, new: String)?
  }

  private static let mergedCommands = [
    "pair": MergedCommand(replacement: ["compare"], option: ("--without", "--baseline")),
    "list": MergedCommand(replacement: ["validate", "--list"]),
    "completions": MergedCommand(replacement: ["--generate-completion-script"]),
    "dump": MergedCommand(replacement: ["inspect"], option: ("--out", "--dump")),
    "packets": MergedCommand(replacement: ["export"], option: ("--out", "--pcap")),
    "dashboards": MergedCommand(replacement: ["export"], option: ("--out", "--dashboards")),
  ]

  /// Returns the process's arguments with deprecated names replaced, and warns about each. The argument parser
  /// never sees the old names, so they do not appear in help or completions.
  package static func currentArguments() -> [String] {
    let arguments = Array(CommandLine.arguments.dropFirst())
    guard let command = arguments.first else { return arguments }
    guard let merged = mergedCommands[command] else {
      return renaming(renamedArguments[command] ?? [:], in: arguments) { warn(old: $0, new: $1) }
    }
    let replacement = merged.replacement.joined(separator: " ")
    guard let option = merged.option else {
      warn(old: command, new: replacement)
      return merged.replacement + arguments.dropFirst()
    }
    warn(old: "\(command) \(option.old)", new: "\(replacement) \(option.new)")
    return merged.replacement + renaming([option.old: option.new], in: arguments).dropFirst()
  }

  /// Replaces the names of the command and of its options. Arguments after `--` belong to another program.
  private static func renaming(
    _ names: [String: String], in arguments: [String], didRename: (String, String) -> Void = { _, _ in }
  ) -> [String] {
    var renamed = arguments
    for (index, argument) in arguments.prefix(while: { $0 != "--" }).enumerated() {
      let old = String(argument.prefix { $0 != "=" })
      guard index == 0 || old.hasPrefix("--"), let new = names[old] else { continue }
      didRename(old, new)
      renamed[index] = new + argument.dropFirst(old.count)
    }
    return renamed
  }

  private static func warn(old: String, new: String) { Terminal.warnOnce("'\(old)' is deprecated; use '\(new)'") }

  /// Installs a handler that prints a warning for each deprecated scenario key that is parsed.
  package static func warnAboutKeys() { RenamedKeys.warningHandler.withLock { $0 = { Terminal.warnOnce($0) } } }
}
