import ArgumentParser
import FaultlineArtifacts
import FaultlineCommandCore
import FaultlineObservability
import FaultlineOutcomes
import FaultlineRecordings
import FaultlineResults
import FaultlineSearch

extension ResultError: ErrorWithExitCode {
  package var code: ExitCode {
    switch self {
    case .bad: .badInput
    case .inputOutput: .inputOutput
    }
  }
}

extension ObservabilityError: ErrorWithExitCode {
  package var code: ExitCode {
    switch self {
    case .badInput: .badInput
    case .inputOutput: .inputOutput
    case .missingTool: .missingTool
    }
  }
}

extension Playback.Divergence: ErrorWithExitCode {
  package var code: ExitCode { version == Version.current ? ExitCode(Verdict.nondeterminism.exitCode) : .badInput }
}

extension WorkerPool.WorkerError: ErrorWithExitCode {
  package var code: ExitCode { .internalError }
}
