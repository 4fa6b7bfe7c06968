import FaultlinePrimitives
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

/// An open file or directory. Foundation has neither `fdatasync` nor syncs of directories.
final class File: Sendable {
  /// A sync of the log waits for other work on the same disk. So large files are written and freed in pieces of this many bytes.
  static let piece = 256 << 10

  let path: String
  private let descriptor: Int32

  init(_ path: String, _ flags: Int32 = O_WRONLY | O_CREAT | O_APPEND) throws(StorageError) {
    let descriptor = open(path, flags | O_CLOEXEC, 0o600)
    try StorageError.check(descriptor, path, "open it")
    self.path = path
    self.descriptor = descriptor
  }

  deinit { close(descriptor) }

  func append(_ bytes: ArraySlice<UInt8>) throws(StorageError) {
    var rest = bytes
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

  /// Frees a file that has no name left, piece by piece. A backup may have given it another name.
  func free() {
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_nlink == 0 else { return }
    for size in stride(from: status.st_size - Self.piece, to: 0, by: -Self.piece) {
      let start = Instant.monotonic
      ftruncate(descriptor, size)
      Self.pause(afterWorkSince: start)
    }
  }

  /// Leaves the disk to the log for twice as long as a piece of work has taken.
  static func pause(afterWorkSince start: Instant) {
    Thread.sleep(forTimeInterval: 2 * (.monotonic - start).seconds)
  }

  /// Returns false if another process has the lock. The lock ends with the process.
  func lock() -> Bool { flock(descriptor, LOCK_EX | LOCK_NB) == 0 }
}

/// A directory in which each replacement and removal is durable when it returns.
package struct Directory: Sendable {
  private static let freeing = DispatchQueue(label: "freeing")

  let path: String

  package init(creating path: String) throws(StorageError) {
    self.path = path
    guard access(path, F_OK) != 0 else { return }
    let parent = try Directory(creating: URL(fileURLWithPath: path).deletingLastPathComponent().path)
    if mkdir(path, 0o700) != 0, errno != EEXIST { try StorageError.check(-1, path, "create the directory") }
    try parent.sync()
  }

  package subscript(name: String) -> String { "\(path)/\(name)" }

  /// - Throws: if another process has locked the directory.
  package func lockUntilExit() throws(StorageError) {
    let file = try File(self["lock"])
    guard file.lock() else { throw StorageError(path, "another process uses the directory") }
    _ = Unmanaged.passRetained(file)
  }

  func names() throws(StorageError) -> [String] {
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else {
      throw StorageError(path, "cannot read the directory")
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
    try create(name + ".new", withParts: [bytes])
    try rename(name + ".new", to: name)
  }

  /// The content is durable when this returns, and the name may not be.
  ///
  /// - Parameter pauses: whether to leave the disk to the log after each piece.
  func create(_ name: String, withParts parts: [[UInt8]], pauses: Bool = false) throws(StorageError) {
    // A file that is there already could have another mode, or be a link.
    try discard(name)
    let file = try File(self[name], O_WRONLY | O_CREAT | O_EXCL)
    for var rest in parts.map({ $0[...] }) {
      while rest.count > File.piece {
        let start = Instant.monotonic
        try file.append(rest.prefix(File.piece))
        try file.sync()
        if pauses { File.pause(afterWorkSince: start) }
        rest.removeFirst(File.piece)
      }
      try file.append(rest)
    }
    try file.sync()
  }

  func rename(_ name: String, to target: String) throws(StorageError) {
    try StorageError.check(Glibc.rename(self[name], self[target]), self[target], "replace it")
    try sync()
  }

  /// Removes a file, if it exists, that nobody reads even if a crash brings it back.
  func discard(_ name: String) throws(StorageError) {
    if unlink(self[name]) != 0, errno != ENOENT { try StorageError.check(-1, self[name], "remove it") }
  }

  /// Frees the blocks of a file in the background after `remove` has taken its name, since that takes long for a large file.
  /// The file is truncated for that. So no process may read it any more, also after a crash.
  func freeingLater(_ name: String, after remove: () throws(StorageError) -> Void) throws(StorageError) {
    let file = try? File(self[name], O_WRONLY | O_NOFOLLOW | O_NONBLOCK)
    try remove()
    if let file { Self.freeing.async { file.free() } }
  }

  func remove(_ name: String) throws(StorageError) {
    try StorageError.check(unlink(self[name]), self[name], "remove it")
    try sync()
  }

  func sync() throws(StorageError) { try File(path, O_RDONLY | O_DIRECTORY).sync() }
}
