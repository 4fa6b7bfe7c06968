import FaultlineSystem
import Foundation

/// Writes output files. `ConfinedPath` decides which symlinks are followed.
package enum OutputFile {
  /// Replaces a regular file atomically. Devices and pipes are written to directly.
  ///
  /// - Parameters:
  ///   - createsDirectory: whether to create a missing parent directory.
  ///   - what: a description of the file for the error message.
  /// - Throws: `CommandError` if the file cannot be written.
  package static func write(
    _ bytes: some Sequence<UInt8>, to path: String, createsDirectory: Bool = false, what: String = "file"
  ) throws {
    try ConfinedPath(path).rejectSymlinks()
    if createsDirectory { makeDirectory(of: path) }
    do { try replace(path, with: Data(bytes)) } catch { throw unwritable(path, what) }
  }

  private static func makeDirectory(of path: String) {
    let directory = URL(fileURLWithPath: path).deletingLastPathComponent()
    try? FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
  }

  private static func replace(_ path: String, with data: Data) throws {
    let url = URL(fileURLWithPath: path)
    var status = stat()
    guard stat(path, &status) == 0 else { return try data.write(to: url, options: .atomic) }
    guard status.st_mode & S_IFMT == S_IFREG else {
      let handle = try FileHandle(forWritingTo: url)
      try handle.write(contentsOf: data)
      return try handle.close()
    }
    try data.write(to: url.resolvingSymlinksInPath(), options: .atomic)
  }

  /// Checks that a file is writable, so that a long-running command fails early.
  ///
  /// - Parameter createsDirectory: whether to create a missing parent directory.
  package static func prepare(_ path: String, createsDirectory: Bool = true) throws {
    try ConfinedPath(path).rejectSymlinks()
    if createsDirectory { makeDirectory(of: path) }
    let directory = URL(fileURLWithPath: path).deletingLastPathComponent().path
    guard FileManager.default.isWritableFile(atPath: directory), !path.isDirectory else {
      throw unwritable(path)
    }
  }

  private static func unwritable(_ path: String, _ what: String = "file") -> CommandError {
    CommandError(.inputOutput, "\(path): cannot write the \(what)")
  }
}
