import ArgumentParser
import FaultlineConfiguration
@_exported import FaultlineConsole
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineSystem

extension ExitCode {
  package static let badInput = ExitCode(ExitStatus.badInput.rawValue)
  package static let missingTool = ExitCode(ExitStatus.missingTool.rawValue)
  package static let internalError = ExitCode(ExitStatus.internalError.rawValue)
  package static let inputOutput = ExitCode(ExitStatus.inputOutput.rawValue)
  package static let interrupted = ExitCode(ExitStatus.interrupted.rawValue)

  /// Prints an error and returns its exit code. Returns nil if the argument parser must report the error.
  package static func reporting(_ error: any Error) -> ExitCode? {
    let status: ExitStatus
    switch error {
    case is Run.Interrupted: return .interrupted
    case let status as ExitStatus: return ExitCode(status.rawValue)
    case let error as any ErrorWithExitCode: status = error.code
    case is ScenarioError, is OTelEnvironment.InvalidVariable: status = .badInput
    case is RunStore.WriteError, is ConfinedPath.Failure: status = .inputOutput
    default: return nil
    }
    Terminal.logError("\(error)")
    return ExitCode(status.rawValue)
  }
}
