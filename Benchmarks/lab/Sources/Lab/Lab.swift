import ArgumentParser
import FaultlineCommand
import FaultlineIncludedPrograms

/// The command line of `faultline-lab`.
@main struct Lab: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "faultline-lab",
    abstract: "Test and measure Faultline itself. These commands are for its maintainers.",
    subcommands: [ReferenceExperimentsCommand.self, HeadersCommand.self, BenchCommand.self])

  static func main() async {
    IncludedPrograms.add()
    do {
      var command = try await asyncParseAsRoot(nil)
      if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
    } catch {
      exit(withError: ExitCode.reporting(error) ?? error)
    }
  }
}
