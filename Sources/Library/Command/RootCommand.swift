import ArgumentParser
import FaultlineArtifacts
import FaultlineConfiguration
import FaultlineRunner
import FaultlineSystem

/// The top-level `faultline` command. This module parses arguments and prints results.
struct RootCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: Invocation.executable.lastPathComponent,
    abstract: "Simulate clusters on virtual time, inject faults, check the results, and reproduce runs exactly.",
    discussion: """
      Exit codes: 0 all checks passed · 1 a violation · 2 inconclusive · 3 nondeterminism · 64 usage · \
      65 bad input · 69 toolchain missing · 70 internal error · 74 input or output failed · 130 interrupted.

      For shell completion, use --generate-completion-script with bash, zsh or fish.
      """,
    version: Version.text,
    subcommands: [SecondProcessCommand.self, WorkerCommand.self],
    groupedSubcommands: [
      CommandGroup(
        name: "Main",
        subcommands: [
          RunCommand.self, HuntCommand.self, SweepCommand.self, CrashesCommand.self, ReportCommand.self,
          ShrinkCommand.self, CheckCommand.self, InitCommand.self, DoctorCommand.self, ValidateCommand.self,
          SchemaCommand.self,
        ]),
      CommandGroup(
        name: "Investigation",
        subcommands: [
          ReplayCommand.self, InspectCommand.self, ShellCommand.self, ScoreCommand.self,
          ResultsCommand.self, CompareCommand.self, MergeCommand.self,
        ]),
      CommandGroup(
        name: "Observability", subcommands: [TracesCommand.self, ExportCommand.self, AlertsCommand.self]),
    ])

  static func main() async {
    let arguments = ConcealedSettings.arguments
    if let message = rejection(ofCommandIn: arguments) {
      Terminal.logError(message)
      exit(withError: ExitCode.validationFailure)
    }
    var command: any ParsableCommand
    do {
      let resolvedArguments = arguments.map {
        ScenarioFiles.isScenario($0) ? ScenarioFiles.included($0) : $0
      }
      command = try await asyncParseAsRoot(resolvedArguments)
    } catch {
      if let advice = advice(on: fullMessage(for: error), arguments: arguments) {
        Terminal.logError(advice)
        exit(withError: ExitCode.validationFailure)
      }
      exit(withError: error)
    }
    ReleaseHint.schedule(for: command)
    do {
      if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
    } catch {
      exit(withError: ExitCode.reporting(error) ?? error)
    }
  }

  /// Returns an error message if a campaign is given a command after `--`. Its words would be taken for paths, and
  /// each would be printed in an error, secrets included.
  private static func rejection(ofCommandIn arguments: [String]) -> String? {
    guard let name = arguments.first, ["sweep", "hunt", "crashes"].contains(name) else { return nil }
    let words = arguments.drop { $0 != "--" }.dropFirst()
    guard words.contains(where: { !ScenarioFiles.isScenario($0) && !CommandResolver.exists($0) }) else {
      return nil
    }
    return "'faultline \(name)' takes no command after --; put it in the scenario (see docs/how-to/tests.md)"
  }

  /// Returns a more helpful error message for an unknown command or for an option that belongs to another command.
  /// Returns nil if the argument parser's message is sufficient.
  private static func advice(on message: String, arguments: [String]) -> String? {
    let commands = configuration.subcommands.filter { $0.configuration.shouldDisplay }
    let names = commands.compactMap { $0.configuration.commandName } + ["help"]
    if let word = arguments.first, !word.hasPrefix("-"), !names.contains(word),
      !configuration.subcommands.contains(where: { $0.configuration.commandName == word })
    {
      if ["test", "lab", "live"].contains(word) {
        return
          "'\(word)' is only available through the `faultline` script in a source checkout"
      }
      let hint = suggestion(for: word, among: names)
      return "unknown command '\(word)'" + (hint.isEmpty ? "; expected \(names.joined(separator: ", "))" : hint)
    }
    guard let option = message.firstMatch(of: /Unknown option '(--[a-z-]+)/)?.output.1 else { return nil }
    let owners = commands.filter { command in
      helpMessage(for: command, columns: 200).split(separator: "\n").contains {
        $0.trimmingPrefix { $0 == " " }.split(separator: " ").first.map { $0 == option } ?? false
      }
    }.compactMap { $0.configuration.commandName }
    guard let command = arguments.first, !owners.isEmpty, !owners.contains(command) else { return nil }
    return "\(option) is not an option of 'faultline \(command)'; it belongs to \(owners.joined(separator: ", "))"
  }
}
