import FaultlineSystem
import Foundation

/// Finds the host directories that a program needs, such as the Python behind a script of a virtual environment.
package enum Installation {
  private static let maxSteps = 40

  /// Returns the installations to which the symlinks and interpreters of a program, or of the Python beside it, lead.
  package static func directories(behind program: String) -> [String] {
    let files = [program, program.parentPath + "/python3"].flatMap {
      sequence(first: $0, next: nextFile).prefix(maxSteps).dropFirst() + [resolvedPath($0) ?? $0]
    }
    let needed = files.filter { CommandResolver.exists($0) && !$0.isWithin("/etc/alternatives") }
    return needed.map { directory(with: $0.parentPath) }
  }

  /// Returns the directory with all the files that the programs in `programDirectory` need.
  package static func directory(with programDirectory: String) -> String {
    let prefix = programDirectory.parentPath
    // Version managers such as pyenv have scripts in `shims`.
    let hasPrefix = ["bin", "shims"].contains(programDirectory.pathParts.last)
    let isShared = ["/", ProcessInfo.processInfo.environment["HOME"]].contains(prefix)
    return hasPrefix && !isShared ? prefix : programDirectory
  }

  /// Returns the absolute path of the file that the kernel loads to run a script or a dynamically linked program.
  package static func interpreter(of program: String) -> String? {
    resolvedPath(program).flatMap(AccessTracker.interpreter).flatMap { $0.hasPrefix("/") ? $0 : nil }
  }

  package static func isGoTest(_ program: String) -> Bool {
    program.hasSuffix(".test") && Executable.at(program)?.isGo == true
  }

  private static func nextFile(after file: String) -> String? {
    FileTree.target(of: file).map { absolutePath($0, in: resolvedPath(file.parentPath) ?? "/") }
      ?? interpreter(of: file)
  }
}
