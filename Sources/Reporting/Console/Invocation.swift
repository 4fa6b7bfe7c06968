import FaultlineSystem
import Foundation

/// Describes how this executable was invoked, so that the commands it prints can be pasted into the same shell.
package enum Invocation {
  /// The command name to print. The launcher script passes its own path in `FAULTLINE_COMMAND`.
  package static let program =
    ProcessInfo.processInfo.environment["FAULTLINE_COMMAND"].flatMap { $0.isEmpty ? nil : $0 }
    ?? CommandLine.arguments[0]
  /// The subcommand through which `faultline-live` invoked the simulator, if any.
  private static let subcommand = ProcessInfo.processInfo.environment["FAULTLINE_SUBCOMMAND"].map { [$0] } ?? []

  /// The path of the running executable.
  package static let executable = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()

  /// Returns a shell-quoted command line that runs this executable with the given arguments.
  package static func command(_ arguments: [String]) -> String { shell([program] + subcommand + arguments) }

  /// Joins arguments into a command line, shell-quoting them where necessary.
  package static func shell(_ arguments: [String]) -> String {
    arguments.map { argument in
      let isPlain = argument.utf8.allSatisfy { byte in
        (97...122).contains(byte) || (65...90).contains(byte) || (48...57).contains(byte)
          || "-_./=:,@%+".utf8.contains(byte)
      }
      return isPlain && !argument.isEmpty ? argument : "'\(argument.replacingBytes(of: "'", with: "'\\''"))'"
    }.joined(separator: " ")
  }
}
