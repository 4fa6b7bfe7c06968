import ArgumentParser
import FaultlineConfiguration
@_exported import FaultlineConsole
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineSystem

extension ExitCode {
  /// Prints an error and returns its exit code. Returns nil if the argument parser must report the error.
  package static func reporting(_ error: any Error) -> ExitCode? {
    let status: ExitStatus
    switch error {
    case is Run.Interrupted: return ExitCode(ExitStatus.interrupted.rawValue)
    case let status as ExitStatus: return ExitCode(status.rawValue)
    case let error as any ErrorWithExitCode: status = error.code
    case is ScenarioError: status = .badInput
    case is StoredFormat.TooNew, OutputError.collision: status = .badInput
    case is RunStore.WriteError, is ConfinedPath.Failure, is OutputError: status = .inputOutput
    default: return nil
    }
    Terminal.logError("\(error)")
    return ExitCode(status.rawValue)
  }
}
