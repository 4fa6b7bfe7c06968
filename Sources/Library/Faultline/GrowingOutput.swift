import FaultlineExperiments
import FaultlineReports
import FaultlineSystem
import FaultlineWorld
import Foundation

/// The `output.log` of a run that has not ended. The name of the run's directory depends on its digest, so the file grows in
/// `<root>/<scenario>/<seed>-unfinished/`. It stays there if the run is interrupted.
package final class GrowingOutput {
  package let path: String
  private let directory: String
  private let file: FileHandle
  private let processes: [String]

  /// - Parameter processes: the names of all processes, by index.
  package init(in store: RunStore, scenario: String, seed: UInt64, processes: [String]) throws(RunStore.WriteError)
  {
    let usual = "\(store.root)/\(scenario)/\(seed)-unfinished"
    // Another process may be running the same seed.
    var directory = usual
    var opened = try? Self.open(in: directory)
    if opened == nil {
      directory += "-\(getpid())"
      do { opened = try Self.open(in: directory) } catch {
        throw RunStore.WriteError(path: directory, reason: "cannot write there: \(error)")
      }
    }
    guard let file = opened else { throw RunStore.WriteError(path: directory, reason: "cannot lock the output file") }
    self.directory = directory
    self.file = file
    self.processes = processes
    path = "\(directory)/\(OutputLog.name)"
  }

  /// Returns nil if the file is in use.
  private static func open(in directory: String) throws(ConfinedPath.Failure) -> FileHandle? {
    try ConfinedPath(directory).createDirectory()
    let file = try ConfinedPath("\(directory)/\(OutputLog.name)").open(O_WRONLY | O_CREAT)
    let descriptor = file.fileDescriptor
    return lockf(descriptor, F_TLOCK, 0) == 0 && ftruncate(descriptor, 0) == 0 ? file : nil
  }

  package func append(_ lines: [ProcessOutput.Line]) {
    // If the disk is full, storing the finished run reports that.
    try? file.write(contentsOf: OutputLog.bytes(of: lines, processes: processes))
  }

  /// Called when the run has ended.
  package func remove() {
    unlink(path)
    rmdir(directory)
  }
}
