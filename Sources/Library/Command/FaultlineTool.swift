import ArgumentParser
import Faultline
import Foundation

/// The command line of Faultline, for your own programs. This is a whole program:
///
/// ```swift
/// import FaultlineCommand
/// import LeaseLock
///
/// await FaultlineTool.main([LeaseLock.self])
/// ```
///
/// To have the included programs too, call `IncludedPrograms.add()` of the module `FaultlineIncludedPrograms` first.
public enum FaultlineTool {
  /// Performs the command that the arguments name, and exits with its code.
  ///
  /// - Parameters:
  ///   - programs: the types of nodes that scenarios can have. The first program is the default.
  ///   - fast: the same, for types that conform to `FastProgram`.
  public static func main(_ programs: [any ScenarioNode.Type] = [], fast: [any FastProgram.Type] = []) async {
    let refused: [Any] = programs.filter { !$0.addToPrograms() } + fast.filter { !$0.addToPrograms() }
    if let program = refused.first {
      Terminal.complain("\(program) has the name of another program; expected another name of the type")
      exit(ExitCode.validationFailure.rawValue)
    }
    await RootCommand.main()
  }
}
