import ArgumentParser
import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import Foundation

/// `faultline validate`: checks or lists scenario files without running them.
struct ValidateCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "validate", abstract: "Check or list scenario files without running them.")

  @Argument(
    help: "Scenario files and directories. With --list, the default is the subdirectories of scenarios/.",
    completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String] = []

  @OptionGroup var settings: Settings

  @Flag(help: "Print a summary and the description of each scenario.")
  var list = false

  @Flag(help: "Print each scenario with its default values filled in.")
  var show = false

  @Flag(help: "Print nothing if all scenarios are valid.")
  var quiet = false

  func validate() throws {
    if list { return try reject(["--show": show, "--quiet": quiet], "cannot be used with --list") }
    guard !paths.isEmpty else { throw ValidationError("expected scenario files or directories, or --list") }
  }

  func run() throws {
    let files = try ScenarioFiles.validate(
      paths.isEmpty ? Self.scenarioDirectories() : paths, settings: settings.texts)
    for file in files {
      guard let problem = file.scenario.variedSettingsProblem else { continue }
      throw CommandError(.badInput, "\(file.path): \(problem)")
    }
    guard !quiet else { return }
    ScenarioFiles.warnAboutSkippedEntries(in: paths)
    for file in files { try Terminal.print(text(of: file)) }
  }

  private func text(of file: ScenarioFile) -> String {
    let scenario = file.scenario
    if show { return ScenarioWriter.yaml(scenario) }
    guard list else { return "\(file.path): valid\n" }
    let nodes = HumanFormat.count(UInt64(scenario.cluster.nodes.count), "node")
    let length = HumanFormat.duration(scenario.duration.count)
    let faults = HumanFormat.count(UInt64(scenario.faults.count), "fault")
    let facts = [scenario.cluster.program.name, nodes, length, faults].joined(separator: ", ")
    return "\(file.path)  (\(facts))\n    \(scenario.description)\n"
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
