import ArgumentParser
import FaultlineRunner
import FaultlineScenarioLanguage
import Foundation

/// The root command of `faultline-starter`, a reduced executable that builds in half the time because it contains
/// only `run` and the Raft program.
///
/// The launcher script uses this executable until the complete one is needed. Anything that the starter does not
/// understand goes back to the launcher, so errors and help always come from the complete executable.
package struct StarterCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(subcommands: [
    RunCommand.self, SecondProcessCommand.self, WorkerCommand.self,
  ])

  package init() {}

  package static func start() async {
    let parsed = try? parseAsRoot()
    if let worker = parsed as? WorkerCommand {
      do { return try worker.serve([RunJob.self, DigestJob.self]) } catch { exit(withError: error) }
    }
    guard var command = parsed as? any AsyncParsableCommand, supports(command) else { returnToLauncher() }
    if command is RunCommand { Deprecations.warnAboutKeys() }
    do {
      try await command.run()
    } catch {
      guard let code = ExitCode.reporting(error) ?? error as? ExitCode else { returnToLauncher() }
      exit(withError: code)
    }
  }

  private static func supports(_ command: any ParsableCommand) -> Bool {
    guard let run = command as? RunCommand else { return command is SecondProcessCommand }
    guard !run.campaign.needsStore, let settings = try? ScenarioFiles.settings(run.settings.texts) else {
      return false
    }
    return run.paths.flatMap { ScenarioFiles.yamlFiles(in: $0) ?? [$0] }.allSatisfy { path in
      // A pipe could not be read a second time.
      let isRegular = (try? URL(fileURLWithPath: path).resourceValues(forKeys: [.isRegularFileKey]))?.isRegularFile
      return isRegular == true && (try? ScenarioReader.read(path: path, settings: settings)) != nil
    }
  }

  private static func returnToLauncher() -> Never {
    if let launcher = ProcessInfo.processInfo.environment["FAULTLINE_COMMAND"] {
      // Threads of the concurrency runtime block signals, and `execv` would pass that mask on.
      var none = sigset_t()
      pthread_sigmask(SIG_SETMASK, &none, nil)
      let arguments = ["sh", launcher, "--complete"] + CommandLine.arguments.dropFirst()
      execv("/bin/sh", arguments.map { strdup($0) } + [nil])
    }
    Terminal.logError("this executable only runs Raft scenarios; use ./faultline instead")
    exit(withError: ExitCode.validationFailure)
  }
}
