import FaultlinePrimitives
import Foundation

/// An error accessing a node's files.
package struct StorageError: Error, CustomStringConvertible {
  package let description: String

  package init(_ path: String, _ problem: String) { description = "\(path): \(problem)" }

  /// Throws an error describing `errno` if a system call returned a negative result.
  static func check(_ result: some SignedInteger, _ path: String, _ action: String) throws(StorageError) {
    if result < 0 { throw StorageError(path, "cannot \(action): \(String(cString: strerror(errno)))") }
  }
}

/// A file descriptor for an open file or directory. Used instead of Foundation, which supports neither `fdatasync`
/// nor syncing directories.
final class File: Sendable {
  /// The chunk size in bytes for writing and freeing large files. Chunking keeps log syncs from waiting behind long
  /// operations on the same disk.
  static let chunkSize = 256 << 10

  let path: String
  private let descriptor: Int32

  init(_ path: String, _ flags: Int32 = O_WRONLY | O_CREAT | O_APPEND) throws(StorageError) {
    let descriptor = open(path, flags | O_CLOEXEC, 0o600)
    try StorageError.check(descriptor, path, "open")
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

  /// Truncates the file and syncs it immediately, so that a crash cannot bring back the removed records behind
  /// newly written ones.
  func truncate(to size: Int) throws(StorageError) {
    try StorageError.check(ftruncate(descriptor, size), path, "truncate")
    try sync()
  }

  /// Frees the blocks of an unlinked file in chunks. Does nothing if a hard link remains, for example from a
  /// backup.
  func free() {
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_nlink == 0 else { return }
    for size in stride(from: status.st_size - Self.chunkSize, to: 0, by: -Self.chunkSize) {
      let start = Instant.monotonic
      ftruncate(descriptor, size)
      Self.pause(afterWorkSince: start)
    }
  }

  /// Sleeps for twice the time elapsed since `start`, so that background I/O leaves disk bandwidth for the
  /// write-ahead log.
  static func pause(afterWorkSince start: Instant) {
    Thread.sleep(forTimeInterval: 2 * (.monotonic - start).seconds)
  }

  /// Acquires an exclusive lock, or returns false if another process holds it. The lock is released when the
  /// process exits.
  func lock() -> Bool { flock(descriptor, LOCK_EX | LOCK_NB) == 0 }
}

/// A directory whose replace and remove operations are durable by the time they return.
package struct Directory: Sendable {
  private static let freeing = DispatchQueue(label: "freeing")

  let path: String

  /// Refers to a directory without creating it.
  init(_ path: String) { self.path = path }

  package init(creating path: String) throws(StorageError) {
    self.path = path
    guard access(path, F_OK) != 0 else { return }
    let parent = try Directory(creating: URL(fileURLWithPath: path).deletingLastPathComponent().path)
    if mkdir(path, 0o700) != 0, errno != EEXIST { try StorageError.check(-1, path, "create the directory") }
    try parent.sync()
  }

  package subscript(name: String) -> String { "\(path)/\(name)" }

  /// Acquires an exclusive lock on the directory for the lifetime of the process.
  ///
  /// - Throws: if another process has locked the directory.
  package func lockUntilExit() throws(StorageError) {
    let file = try File(self["lock"])
    guard file.lock() else { throw StorageError(path, "another process is using the directory") }
    _ = Unmanaged.passRetained(file)
  }

  package func names() throws(StorageError) -> [String] {
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else {
      throw StorageError(path, "cannot read the directory")
    }
    return names.sorted()
  }

  /// Whether the name is taken, even if only by a dangling symlink.
  func contains(_ name: String) -> Bool {
    var status: stat = stat()
    return lstat(self[name], &status) == 0
  }

  /// Returns up to `count` bytes from the start of a file, or none if it cannot be read.
  func prefix(_ count: Int, of name: String) -> [UInt8] {
    Array((try? FileHandle(forReadingAtPath: self[name])?.read(upToCount: count)) ?? Data())
  }

  /// Returns a file's contents, or nil if the file does not exist.
  package func read(_ name: String) throws(StorageError) -> [UInt8]? {
    if access(self[name], F_OK) != 0, errno == ENOENT { return nil }
    guard let data = FileManager.default.contents(atPath: self[name]) else {
      throw StorageError(self[name], "cannot read the file")
    }
    return Array(data)
  }

  /// Replaces a file atomically: after a crash, it has either the old or the new contents.
  package func replace(_ name: String, with bytes: [UInt8]) throws(StorageError) {
    // Any file with this name is deleted, so it must be one that a user would not choose.
    let staged: String = ".\(name).faultline-partial"
    try create(staged, withParts: [bytes])
    try rename(staged, to: name)
  }

  /// Creates a file and syncs its contents, but not its directory entry.
  ///
  /// - Parameter throttles: whether to pause after each chunk so that log writes can proceed.
  func create(_ name: String, withParts parts: [[UInt8]], throttles: Bool = false) throws(StorageError) {
    // An existing file could have the wrong mode or be a symlink.
    try discard(name)
    let file = try File(self[name], O_WRONLY | O_CREAT | O_EXCL)
    for var rest in parts.map({ $0[...] }) {
      while rest.count > File.chunkSize {
        let start = Instant.monotonic
        try file.append(rest.prefix(File.chunkSize))
        try file.sync()
        if throttles { File.pause(afterWorkSince: start) }
        rest.removeFirst(File.chunkSize)
      }
      try file.append(rest)
    }
    try file.sync()
  }

  func rename(_ name: String, to target: String) throws(StorageError) {
    try StorageError.check(Glibc.rename(self[name], self[target]), self[target], "replace")
    try sync()
  }

  /// Unlinks a file, if it exists, without syncing the directory. Use this only for files that are ignored if they
  /// reappear after a crash.
  func discard(_ name: String) throws(StorageError) {
    if unlink(self[name]) != 0, errno != ENOENT { try StorageError.check(-1, self[name], "remove") }
  }

  /// Calls `remove` to unlink a file, then frees its blocks in the background, because freeing is slow for large
  /// files. The blocks are freed by truncating the file, so its content must never be needed again, even after a
  /// crash.
  func freeInBackground(_ name: String, after remove: () throws(StorageError) -> Void) throws(StorageError) {
    let file = try? File(self[name], O_WRONLY | O_NOFOLLOW | O_NONBLOCK)
    try remove()
    if let file { Self.freeing.async { file.free() } }
  }

  func remove(_ name: String) throws(StorageError) {
    try StorageError.check(unlink(self[name]), self[name], "remove")
    try sync()
  }

  func sync() throws(StorageError) { try File(path, O_RDONLY | O_DIRECTORY).sync() }
}
