import ArgumentParser
import Faultline
import Foundation

/// The Faultline command-line interface, for use with your own node types. A complete executable:
///
/// ```swift
/// import FaultlineCommand
/// import LeaseLock
///
/// await FaultlineTool.main([LeaseLock.self])
/// ```
///
/// To also register the included programs, first call `IncludedPrograms.add()` from `FaultlineIncludedPrograms`.
public enum FaultlineTool {
  /// Parses the command-line arguments, runs the command, and exits with its exit code.
  ///
  /// - Parameters:
  ///   - programs: the node types available to scenarios. The first one is the default.
  ///   - fast: additional node types that conform to `FastProgram`.
  public static func main(_ programs: [any ScenarioNode.Type] = [], fast: [any FastProgram.Type] = []) async {
    let rejected: [Any] = programs.filter { !$0.addToPrograms() } + fast.filter { !$0.addToPrograms() }
    if let program = rejected.first {
      Terminal.logError("\(program) has the same name as another program; rename the type")
      exit(ExitCode.validationFailure.rawValue)
    }
    await RootCommand.main()
  }
}
