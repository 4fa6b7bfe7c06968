import FaultlineOutcomes

/// The exit status of a command. Errors follow sysexits(3); 130 is the shell convention for SIGINT. Throw it to
/// end a command whose errors are already printed.
package struct ExitStatus: Error, Hashable {
  package static let failure = ExitStatus(1)
  package static let usage = ExitStatus(64)
  package static let badInput = ExitStatus(65)
  package static let missingTool = ExitStatus(69)
  package static let internalError = ExitStatus(70)
  package static let inputOutput = ExitStatus(74)
  package static let interrupted = ExitStatus(130)

  package let rawValue: Int32

  package init(_ rawValue: Int32) { self.rawValue = rawValue }
  package init(_ verdict: Verdict) { rawValue = verdict.exitCode }
}

/// An error that specifies the exit status with which the command terminates.
package protocol ErrorWithExitCode: Error {
  var code: ExitStatus { get }
}

/// An error that ends the command with a message and an exit status.
package struct CommandError: ErrorWithExitCode, CustomStringConvertible {
  package let code: ExitStatus
  package let description: String

  package init(_ code: ExitStatus, _ description: String) {
    self.code = code
    self.description = description
  }
}
