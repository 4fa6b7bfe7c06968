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

  /// Creates and locks the temporary log file for a run.
  ///
  /// - Parameter processes: the names of all processes, by index.
  package init(in store: RunStore, scenario: String, seed: UInt64, processes: [String]) throws(RunStore.WriteError)
  {
    let preferred = "\(store.root)/\(scenario)/\(seed)-unfinished"
    // Another process may be running the same seed.
    var directory = preferred
    var opened = try? Self.open(in: directory)
    if opened == nil {
      directory += "-\(getpid())"
      do { opened = try Self.open(in: directory) } catch {
        throw RunStore.WriteError(path: directory, reason: "the directory is not writable: \(error)")
      }
    }
    guard let file = opened else {
      throw RunStore.WriteError(path: directory, reason: "cannot lock the output file")
    }
    self.directory = directory
    self.file = file
    self.processes = processes
    path = "\(directory)/\(OutputLog.name)"
  }

  /// Opens, locks and truncates the log file. Returns nil if it is in use.
  private static func open(in directory: String) throws(ConfinedPath.Failure) -> FileHandle? {
    try ConfinedPath(directory).createDirectory()
    let file = try ConfinedPath("\(directory)/\(OutputLog.name)").open(O_WRONLY | O_CREAT)
    let descriptor = file.fileDescriptor
    return lockf(descriptor, F_TLOCK, 0) == 0 && ftruncate(descriptor, 0) == 0 ? file : nil
  }

  package func append(_ lines: [ProcessOutput.Line]) {
    // A full disk is reported later, when the finished run is stored.
    try? file.write(contentsOf: OutputLog.bytes(of: lines, processes: processes))
  }

  /// Deletes the temporary log and its directory after the run ends.
  package func remove() {
    unlink(path)
    rmdir(directory)
  }
}
