import FaultlineSystem
import Foundation

/// Output files that are written piece by piece under temporary names, and renamed only when all are complete.
package final class StagedFiles {
  private let directory: String
  private var handles: [String: FileHandle] = [:]

  /// Creates the directory if it is missing.
  package init(in directory: String) throws(CommandError) {
    do { try ConfinedPath(directory).createDirectory() } catch {
      throw CommandError(.inputOutput, "\(directory): cannot create the directory: \(error)")
    }
    self.directory = directory
  }

  package func append(_ bytes: [UInt8], to name: String) throws {
    if handles[name] == nil {
      handles[name] = try ConfinedPath(temporaryPath(of: name)).open(O_WRONLY | O_CREAT | O_TRUNC)
    }
    try handles[name]?.write(contentsOf: Data(bytes))
  }

  /// Gives all files their final names.
  package func commit() throws(CommandError) {
    for name in handles.keys.sorted() {
      let path = "\(directory)/\(name)"
      guard rename(temporaryPath(of: name), path) == 0 else {
        throw CommandError(.inputOutput, "\(path): cannot write the file")
      }
      handles[name] = nil
    }
  }

  /// Removes the files that were not committed.
  deinit {
    for name in handles.keys { try? FileManager.default.removeItem(atPath: temporaryPath(of: name)) }
  }

  private func temporaryPath(of name: String) -> String { "\(directory)/.\(name).partial" }
}
