import Foundation

/// A regular file that one process at a time may read and replace. It is created if it is missing, and removed again
/// if it stays empty.
final class LockedFile {
  let content: Data
  private let path: String
  private let handle: FileHandle
  private var removesIfEmpty: Bool

  /// Waits for the lock. `path` must have no symlinks.
  init(_ path: String) throws(OutputError) {
    self.path = path
    removesIfEmpty = access(path, F_OK) != 0
    handle = try Self.lock(path)
    do { content = try handle.readToEnd() ?? Data() } catch { throw .system(path) }
  }

  deinit { if removesIfEmpty, content.isEmpty { unlink(path) } }

  /// Replaces the file, which also ends the protection by the lock.
  func replace(with new: Data, isDurable: Bool) throws(OutputError) {
    let draft = try FileDraft(of: path)
    try draft.append(new)
    if isDurable { try draft.sync() }
    try draft.commit()
    removesIfEmpty = false
  }

  private static func lock(_ path: String) throws(OutputError) -> FileHandle {
    while true {
      let descriptor = open(path, O_RDONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0o666)
      guard descriptor >= 0 else { throw .system(path) }
      let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
      var locked = stat()
      var current = stat()
      guard fstat(descriptor, &locked) == 0, locked.st_mode & S_IFMT == S_IFREG else {
        throw .unwritable(path: path, reason: "it is not a regular file")
      }
      // Some network file systems have no locks.
      guard flock(descriptor, LOCK_EX) == 0 else { return handle }
      // If the previous holder has replaced the file, the lock does not cover the new one.
      if stat(path, &current) == 0, locked.st_ino == current.st_ino { return handle }
    }
  }
}
