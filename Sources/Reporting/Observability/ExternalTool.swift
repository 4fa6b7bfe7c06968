import FaultlineConsole
import FaultlineRun
import FaultlineSystem
import Foundation

/// An external executable found on the PATH.
struct ExternalTool: Sendable {
  private let path: String
  let isInterrupted: @Sendable () -> Bool

  /// Looks up an executable on the PATH.
  ///
  /// - Parameter installHint: an installation hint, included in the error if the executable is missing.
  init(_ name: String, installHint: String, isInterrupted: @escaping @Sendable () -> Bool) throws {
    let paths = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(name)" }
    guard let path = paths.first(where: FileManager.default.isExecutableFile) else {
      throw CommandError(.missingTool, "\(name) is not on the PATH; \(installHint)")
    }
    self.path = path
    self.isInterrupted = isInterrupted
  }

  /// Writes `files` to a private temporary directory and runs the executable.
  ///
  /// - Parameter arguments: builds the command-line arguments from the directory's path.
  /// - Returns: the exit status, the output, and the contents of the file `result` if the tool created it.
  /// - Throws: `Run.Interrupted` on interruption, after terminating the process.
  func run(files: [String: [UInt8]], _ arguments: (String) -> [String]) throws -> (
    status: Int32?, output: String, result: [UInt8]
  ) {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("faultline-\(UUID().uuidString)")
    defer { try? FileManager.default.removeItem(at: directory) }
    do {
      try FileManager.default.createDirectory(
        at: directory, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
      for (name, bytes) in files { try Data(bytes).write(to: directory.appendingPathComponent(name)) }
    } catch {
      throw CommandError(.inputOutput, "\(directory.path): cannot write temporary files")
    }
    let child: ChildProcess
    do {
      child = try ChildProcess(
        [path] + arguments(directory.path), errors: .output, environment: ["TMPDIR": directory.path])
    } catch {
      throw CommandError(.missingTool, "\(error)")
    }
    let output = child.rest(isInterrupted: isInterrupted)
    guard !isInterrupted() else {
      child.end()
      throw Run.Interrupted()
    }
    let status = child.wait().status
    return (status, output, Array((try? Data(contentsOf: directory.appendingPathComponent("result"))) ?? Data()))
  }
}
