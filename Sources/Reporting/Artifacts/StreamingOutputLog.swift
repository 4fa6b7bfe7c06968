import FaultlineEngine
import FaultlineRun
import FaultlineSystem
import FaultlineText
import Foundation

/// The `output.log` of a run in progress. The final directory name depends on the digest, so the file is written to
/// `<root>/<scenario>/<seed>-unfinished/`. It stays there if the run is interrupted.
package final class StreamingOutputLog {
  package let path: String
  private let directory: String
  private let file: FileHandle
  private let processes: [String]

  /// Creates the temporary log file for a run.
  ///
  /// - Parameter processes: the names of all processes, by index.
  package init(in store: RunStore, scenario: String, seed: UInt64, processes: [String]) throws(RunStore.WriteError)
  {
    let preferred = "\(store.root)/\(scenario)/\(seed)-unfinished"
    var directory = preferred
    // Another process may be running the same seed, or the earlier log may have been edited.
    if let file = try? Self.create(in: directory) {
      self.file = file
    } else {
      directory += "-\(UUID().uuidString.prefix(8))"
      do { file = try Self.create(in: directory) } catch {
        throw RunStore.WriteError(path: directory, reason: "the directory is not writable: \(error)")
      }
    }
    self.directory = directory
    self.processes = processes
    path = "\(directory)/\(OutputLog.name)"
  }

  private static func create(in directory: String) throws -> FileHandle {
    try ConfinedPath(directory).createDirectory()
    try OutputDirectory(directory).clear(.run)
    return try ConfinedPath("\(directory)/\(OutputLog.name)").open(O_WRONLY | O_CREAT | O_EXCL)
  }

  package func append(_ lines: [ProcessOutput.Line]) {
    // A full disk is reported later, when the finished run is stored.
    try? file.write(contentsOf: OutputLog.bytes(of: lines, processes: processes))
  }

  /// Leaves the log of an interrupted run, until the same seed is run again.
  package func keep() throws { try OutputDirectory(directory).record([OutputLog.name]) { _ in (.run, nil) } }

  /// Deletes the temporary log and its directory after the run ends.
  package func remove() {
    unlink(path)
    rmdir(directory)
  }
}
