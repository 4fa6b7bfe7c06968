import FaultlineSystem
import Foundation

/// Ensures that only one command at a time writes into a folder. The system releases the lock when the process ends,
/// however it ends.
package final class FolderLock {
  private let descriptor: Int32

  /// - Parameters:
  ///   - folder: created if it is missing.
  ///   - holder: what the error calls a command that has the lock.
  package init(_ folder: String, holder: String = "sweep") throws(ResultError) {
    do {
      try ConfinedPath(folder).createDirectory()
    } catch {
      throw .inputOutput(path: folder, "cannot make the folder: \(error)")
    }
    descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { throw .inputOutput(path: folder, String(cString: strerror(errno))) }
    guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
      close(descriptor)
      throw .inputOutput(path: folder, "another \(holder) is writing there")
    }
  }

  deinit { close(descriptor) }
}
