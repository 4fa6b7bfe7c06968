import ArgumentParser
import FaultlineCommandCore
import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import Foundation

/// `faultline validate`: checks scenario files without running them.
struct ValidateCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "validate", abstract: "Check scenario files without running them.")

  @Argument(help: "Scenario files and directories.", completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @OptionGroup var settings: Settings

  @Flag(help: "Print each scenario with its default values filled in.")
  var show = false

  @Flag(help: "Print nothing if all scenarios are valid.")
  var quiet = false

  func run() throws {
    let files = try ScenarioFiles.validate(paths, settings: settings.texts)
    if !quiet { ScenarioFiles.warnAboutSkippedEntries(in: paths) }
    for file in files where !quiet {
      if show {
        try Terminal.print(ScenarioWriter.yaml(file.scenario))
      } else {
        try Terminal.print("\(file.path): valid\n")
      }
    }
  }
}

/// `faultline list`: lists scenarios.
struct ListCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "List scenarios with their descriptions.")

  @Argument(help: "Scenario files and directories. Defaults to the subdirectories of scenarios/.")
  var paths: [String] = []

  func run() throws {
    let files = try ScenarioFiles.validate(paths.isEmpty ? try Self.scenarioDirectories() : paths)
    ScenarioFiles.warnAboutSkippedEntries(in: paths)
    for file in files {
      let scenario = file.scenario
      let nodes = HumanFormat.count(UInt64(scenario.cluster.nodes.count), "node")
      let length = HumanFormat.duration(scenario.duration.count)
      let faults = HumanFormat.count(UInt64(scenario.faults.count), "fault")
      let facts = [scenario.cluster.program.name, nodes, length, faults].joined(separator: ", ")
      try Terminal.print("\(file.path)  (\(facts))\n    \(scenario.description)\n")
    }
  }

  /// Returns the immediate subdirectories of `scenarios` that contain scenario files.
  private static func scenarioDirectories() throws -> [String] {
    let home = ScenarioFiles.included("scenarios")
    let names = (try? FileManager.default.contentsOfDirectory(atPath: home)) ?? []
    let directories = names.sorted().map { "\(home)/\($0)" }.filter {
      !(ScenarioFiles.yamlFiles(in: $0) ?? []).isEmpty
    }
    guard !directories.isEmpty else {
      throw CommandError(
        .badInput, "\(home): found no scenarios here; pass files or directories, or change to its parent directory")
    }
    return directories
  }
}

/// `faultline schema`: prints the JSON Schema of scenario files, for editors.
struct SchemaCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "schema", abstract: "Print the JSON Schema of scenario files.")

  /// The path of a Markdown document in which to regenerate the tables of scenario keys. Used to maintain the
  /// documentation.
  @Option(
    help: ArgumentHelp("Print this document with updated tables of keys instead.", visibility: .hidden),
    completion: .file(extensions: ["md"]))
  var tables: String?

  func run() throws {
    guard let tables else { return try Terminal.print(ScenarioSchema.json()) }
    try Terminal.print(KeyTables.refreshed(String(contentsOfFile: tables, encoding: .utf8)))
  }
}

/// `faultline completions`: prints completion scripts for shells.
struct CompletionsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "completions", abstract: "Print the completion script for a shell.",
    discussion: "For bash: source <(./faultline completions bash)")

  enum Shell: String, ExpressibleByArgument, CaseIterable { case bash, zsh, fish }

  @Argument(help: "The shell: bash, zsh or fish.")
  var shell: Shell

  func run() throws {
    try Terminal.print(RootCommand.completionScript(for: CompletionShell(rawValue: shell.rawValue)!) + "\n")
  }
}
