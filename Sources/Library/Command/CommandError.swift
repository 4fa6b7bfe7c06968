import ArgumentParser
import Faultline
import FaultlineExperiments
import FaultlineLanguage
import FaultlineObservability
import FaultlineOutcomes
import FaultlineRecordings
import FaultlineResults
import FaultlineSearch
import FaultlineSystem

/// An error that ends the command with a message and an exit code.
package struct CommandError: Error, CustomStringConvertible {
  let code: ExitCode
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
    case let error as CommandError: code = error.code
    case is ScenarioError, ResultError.bad, ObservabilityError.badInput: code = .badInput
    case is RunStore.WriteError, ResultError.inputOutput, ObservabilityError.inputOutput: code = .inputOutput
    case is ConfinedPath.Failure: code = .inputOutput
    case ObservabilityError.missingTool: code = .missingTool
    case let error as Playback.Divergence:
      code = error.version == Version.current ? ExitCode(Verdict.nondeterminism.exitCode) : .badInput
    case is WorkerPool.WorkerError: code = .internalError
    default: return nil
    }
    Terminal.logError("\(error)")
    return code
  }
}
