import FaultlineSystem
import Foundation

/// Ensures that only one command at a time writes into a directory. The system releases the lock when the process ends,
/// however it ends.
package final class DirectoryLock {
  private let descriptor: Int32

  /// - Parameters:
  ///   - directory: created if it is missing.
  ///   - holder: what the error calls a command that has the lock.
  package init(_ directory: String, holder: String = "sweep") throws(ResultError) {
    do {
      try ConfinedPath(directory).createDirectory()
    } catch {
      throw .inputOutput(path: directory, "cannot make the directory: \(error)")
    }
    descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { throw .inputOutput(path: directory, String(cString: strerror(errno))) }
    guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
      close(descriptor)
      throw .inputOutput(path: directory, "another \(holder) is writing there")
    }
  }

  deinit { close(descriptor) }
}
