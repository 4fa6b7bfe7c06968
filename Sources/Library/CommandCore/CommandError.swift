import ArgumentParser
import FaultlineExperiments
import FaultlineLanguage
import FaultlineScenarioLanguage
import FaultlineSystem

/// An error that specifies the exit code with which the command terminates.
package protocol ErrorWithExitCode: Error {
  var code: ExitCode { get }
}

/// An error that ends the command with a message and an exit code.
package struct CommandError: ErrorWithExitCode, CustomStringConvertible {
  package let code: ExitCode
  package let description: String

  package init(_ code: ExitCode, _ description: String) {
    self.code = code
    self.description = description
  }
}

/// Exit codes for errors, as opposed to verdicts. They follow sysexits(3); 130 is the shell convention for SIGINT.
extension ExitCode {
  package static let badInput = ExitCode(65)
  package static let missingTool = ExitCode(69)
  package static let internalError = ExitCode(70)
  package static let inputOutput = ExitCode(74)
  package static let interrupted = ExitCode(130)

  /// Prints an error and returns its exit code. Returns nil if the argument parser must report the error.
  package static func reporting(_ error: any Error) -> ExitCode? {
    let code: ExitCode
    switch error {
    case is Run.Interrupted: return .interrupted
    case let error as any ErrorWithExitCode: code = error.code
    case is ScenarioError, is OTelEnvironment.InvalidVariable: code = .badInput
    case is RunStore.WriteError, is ConfinedPath.Failure: code = .inputOutput
    default: return nil
    }
    Terminal.logError("\(error)")
    return code
  }
}
