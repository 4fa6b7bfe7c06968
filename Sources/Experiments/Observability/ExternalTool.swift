import FaultlineExperiments
import FaultlineSystem
import Foundation

/// Why an export or a rehearsal could not be completed.
package enum ObservabilityError: Error, CustomStringConvertible {
  case badInput(String)
  case missingTool(String)
  case inputOutput(String)

  package var description: String {
    switch self {
    case .badInput(let text), .missingTool(let text), .inputOutput(let text): text
    }
  }
}

/// A program on the PATH.
struct ExternalTool: Sendable {
  private let path: String
  let isInterrupted: @Sendable () -> Bool

  /// - Parameter advice: says why the program is needed and where it is found, for the error if it is missing.
  init(_ name: String, advice: String, isInterrupted: @escaping @Sendable () -> Bool) throws {
    let paths = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(name)" }
    guard let path = paths.first(where: FileManager.default.isExecutableFile) else {
      throw ObservabilityError.missingTool("\(name) is not on the PATH; \(advice)")
    }
    self.path = path
    self.isInterrupted = isInterrupted
  }

  /// Runs the program with files in a private temporary directory, and returns all that it has printed.
  ///
  /// - Returns: also the content of the file `result`, if the program has written one in the directory.
  /// - Parameter arguments: is given the path of the directory.
  /// - Throws: `Run.Interrupted`, after it has ended the program.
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
      throw ObservabilityError.inputOutput("\(directory.path): cannot write temporary files")
    }
    let child: ChildProcess
    do {
      child = try ChildProcess(
        [path] + arguments(directory.path), errors: .output, environment: ["TMPDIR": directory.path])
    } catch {
      throw ObservabilityError.missingTool("\(error)")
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
