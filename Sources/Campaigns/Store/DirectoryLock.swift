import Foundation

/// An exclusive `flock` that lets only one command write to a directory. The kernel releases it when the process
/// exits.
package final class DirectoryLock {
  private let descriptor: Int32

  /// Creates the directory if needed and acquires the lock without blocking.
  package init(_ directory: String) throws(ResultError) {
    try ResultSet.createDirectory(directory)
    descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { throw .inputOutput(path: directory, String(cString: strerror(errno))) }
    guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
      throw .inputOutput(path: directory, "another campaign is writing to this directory")
    }
  }

  deinit { close(descriptor) }
}
