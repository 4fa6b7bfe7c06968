import FaultlineSystem
import Foundation

/// Describes how this executable was invoked, so that the commands it prints can be pasted into the same shell.
package enum Invocation {
  /// The path of the launcher script, if it started this executable.
  package static let launcher =
    ProcessInfo.processInfo.environment["FAULTLINE_COMMAND"].flatMap { $0.isEmpty ? nil : $0 }
  /// The command name to print.
  package static let program = launcher ?? CommandLine.arguments[0]
  /// The words between the command name and the arguments: the launcher's `live`, and that executable's `sim`.
  package static let subcommands =
    ProcessInfo.processInfo.environment["FAULTLINE_SUBCOMMAND"]?.split(separator: " ").map(String.init) ?? []

  /// The path of the running executable.
  package static let executable = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()

  /// Returns a shell-quoted command line that runs this executable with the given arguments.
  package static func command(_ arguments: [String]) -> String { shell([program] + subcommands + arguments) }

  /// Joins arguments into a command line, shell-quoting them where necessary.
  package static func shell(_ arguments: [String]) -> String { arguments.map(\.shellQuoted).joined(separator: " ") }
}
