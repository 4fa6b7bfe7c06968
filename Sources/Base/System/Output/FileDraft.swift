import Foundation

/// The new content of a file, which is written under a temporary name so that it replaces the file atomically.
final class FileDraft {
  let temporaryPath: String
  private let path: String
  private let handle: FileHandle

  /// - Parameter mode: the file's permissions; nil for those of the file that it replaces.
  init(of path: String, mode: mode_t? = nil) throws(OutputError) {
    self.path = path
    let name = "\(OutputManifest.hiddenPrefix)\(UUID().uuidString).partial"
    temporaryPath = ((path as NSString).deletingLastPathComponent as NSString).appendingPathComponent(name)
    var status = stat()
    let mode = mode ?? (stat(path, &status) == 0 ? status.st_mode & 0o777 : nil)
    let descriptor = open(temporaryPath, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode ?? 0o666)
    guard descriptor >= 0 else { throw .system(path) }
    handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    // Some file systems have no permissions.
    if let mode { fchmod(descriptor, mode) }
  }

  deinit { unlink(temporaryPath) }

  func append(_ bytes: Data) throws(OutputError) {
    do { try handle.write(contentsOf: bytes) } catch { throw .system(path) }
  }

  /// Waits until the content is on the disk, so that a power loss cannot leave an empty file after `commit`.
  func sync() throws(OutputError) {
    guard fsync(handle.fileDescriptor) == 0 || errno == EINVAL else { throw .system(path) }
  }

  func commit() throws(OutputError) {
    guard rename(temporaryPath, path) == 0 else { throw .system(path) }
  }
}
