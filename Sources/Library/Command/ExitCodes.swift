import ArgumentParser
import FaultlineArtifacts
import FaultlineExecutor
import FaultlineRecordings
import FaultlineStore

extension ResultError: ErrorWithExitCode {
  package var code: ExitStatus {
    switch self {
    case .bad, .tooNew: .badInput
    case .inputOutput: .inputOutput
    }
  }
}

extension Playback.Divergence: ErrorWithExitCode {
  package var code: ExitStatus { version == Version.current ? ExitStatus(.nondeterminism) : .badInput }
}

extension WorkerError: ErrorWithExitCode {
  package var code: ExitStatus { .internalError }
}
