import FaultlineSystem
import Foundation

/// How the program was started. Users copy the commands that it prints, so these must work in the same place.
package enum Invocation {
  /// The launcher script, which builds and starts the program, passes its own path in this variable.
  package static let program =
    ProcessInfo.processInfo.environment["FAULTLINE_COMMAND"].flatMap { $0.isEmpty ? nil : $0 }
    ?? CommandLine.arguments[0]
  /// The word with which `faultline-live` was told to be the simulator.
  private static let subcommand = ProcessInfo.processInfo.environment["FAULTLINE_SUBCOMMAND"].map { [$0] } ?? []

  /// The path of this program's file.
  package static let executable = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()

  /// A command of this program, quoted for a shell.
  package static func command(_ words: [String]) -> String { shell([program] + subcommand + words) }

  /// Words, quoted for a shell where they need it.
  package static func shell(_ words: [String]) -> String {
    words.map { word in
      let isPlain = word.utf8.allSatisfy { byte in
        (97...122).contains(byte) || (65...90).contains(byte) || (48...57).contains(byte)
          || "-_./=:,@%+".utf8.contains(byte)
      }
      return isPlain && !word.isEmpty ? word : "'\(word.replacingBytes(of: "'", with: "'\\''"))'"
    }.joined(separator: " ")
  }
}
