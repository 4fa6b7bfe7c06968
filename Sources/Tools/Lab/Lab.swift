import ArgumentParser
import CFaultlineCommit
import FaultlineArtifacts
import FaultlineCommand
import FaultlineIncludedPrograms

/// The command line of `faultline-lab`.
@main struct Lab: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "faultline-lab",
    abstract: "Test and measure Faultline itself. These commands are for its maintainers.",
    version: Version.text,
    subcommands: [
      DigestsCommand.self, ReferenceExperimentsCommand.self, RaftScriptCommand.self, HeadersCommand.self,
      BenchCommand.self,
    ])

  static func main() async {
    Version.commit = String(cString: faultline_commit())
    IncludedPrograms.add()
    do {
      var command = try await asyncParseAsRoot(nil)
      if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
    } catch {
      exit(withError: ExitCode.reporting(error) ?? error)
    }
  }
}
