import Foundation

/// A file of a node cannot be used.
package struct StorageError: Error, CustomStringConvertible {
  package let description: String

  package init(_ path: String, _ problem: String) { description = "\(path): \(problem)" }

  /// Throws the error of a system call if it has returned a negative number.
  static func check(_ result: some SignedInteger, _ path: String, _ action: String) throws(StorageError) {
    if result < 0 { throw StorageError(path, "cannot \(action): \(String(cString: strerror(errno)))") }
  }
}

/// An open file or folder. Foundation has neither `fdatasync` nor syncs of folders.
final class File {
  let path: String
  private let descriptor: Int32

  init(_ path: String, _ flags: Int32 = O_WRONLY | O_CREAT | O_APPEND) throws(StorageError) {
    let descriptor = open(path, flags | O_CLOEXEC, 0o600)
    try StorageError.check(descriptor, path, "open it")
    (self.path, self.descriptor) = (path, descriptor)
  }

  deinit { close(descriptor) }

  func append(_ bytes: [UInt8]) throws(StorageError) {
    var rest = bytes[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
      if count < 0, errno == EINTR { continue }
      try StorageError.check(count, path, "write")
      rest.removeFirst(count)
    }
  }

  func sync() throws(StorageError) { try StorageError.check(fdatasync(descriptor), path, "sync") }

  /// The truncation is durable at once, so that no old record can reappear behind a new one.
  func truncate(to size: Int) throws(StorageError) {
    try StorageError.check(ftruncate(descriptor, size), path, "truncate")
    try sync()
  }

  /// Returns false if another process has the lock. The lock ends with the process.
  func lock() -> Bool { flock(descriptor, LOCK_EX | LOCK_NB) == 0 }
}

/// A folder in which each creation, replacement and removal is durable when it returns.
package struct Folder: Sendable {
  let path: String

  package init(creating path: String) throws(StorageError) {
    self.path = path
    guard access(path, F_OK) != 0 else { return }
    let parent = try Folder(creating: URL(fileURLWithPath: path).deletingLastPathComponent().path)
    if mkdir(path, 0o700) != 0, errno != EEXIST { try StorageError.check(-1, path, "create the folder") }
    try parent.sync()
  }

  package subscript(name: String) -> String { "\(path)/\(name)" }

  /// - Throws: if another process has locked the folder.
  package func lockUntilExit() throws(StorageError) {
    let file = try File(self["lock"])
    guard file.lock() else { throw StorageError(path, "another process uses the folder") }
    _ = Unmanaged.passRetained(file)
  }

  func names() throws(StorageError) -> [String] {
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else {
      throw StorageError(path, "cannot read the folder")
    }
    return names.sorted()
  }

  /// - Returns: nil if there is no such file.
  package func read(_ name: String) throws(StorageError) -> [UInt8]? {
    if access(self[name], F_OK) != 0, errno == ENOENT { return nil }
    guard let data = FileManager.default.contents(atPath: self[name]) else {
      throw StorageError(self[name], "cannot read it")
    }
    return Array(data)
  }

  /// After a crash the file has its old or its new content.
  package func replace(_ name: String, with bytes: [UInt8]) throws(StorageError) {
    // A file that is there already could have another mode, or be a link.
    unlink(self[name + ".new"])
    let file = try File(self[name + ".new"], O_WRONLY | O_CREAT | O_EXCL)
    try file.append(bytes)
    try file.sync()
    try StorageError.check(rename(file.path, self[name]), self[name], "replace it")
    try sync()
  }

  func remove(_ name: String) throws(StorageError) {
    try StorageError.check(unlink(self[name]), self[name], "remove it")
    try sync()
  }

  func sync() throws(StorageError) { try File(path, O_RDONLY | O_DIRECTORY).sync() }
}
