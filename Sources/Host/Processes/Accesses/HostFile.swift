import FaultlinePrimitives
import Foundation

/// The current state of a host path. If the path is a symlink, it is not followed.
package struct HostFile {
  /// The `fingerprint` of a path that does not exist.
  private static let absent = "absent"
  /// The size limit for hashing, in bytes. Larger files are identified by `stamp`, because reading them would slow
  /// every command.
  private static let maxHashedSize = 1 << 30
  private static let chunkSize = 1 << 18
  private static let readAndExecuteBits: mode_t = 0o555

  private let path: String
  private let status: stat?

  package init(_ path: String) {
    self.path = path
    status = FileTree.status(of: path)
  }

  package var exists: Bool { status != nil }
  package var permissions: String { status.map { "\($0.st_mode) \($0.st_uid):\($0.st_gid)" } ?? Self.absent }
  package var isDirectory: Bool { status?.isDirectory == true }
  package var isSymlink: Bool { status.map { $0.st_mode & S_IFMT } == S_IFLNK }

  /// A hash of the metadata that writing or replacing the file changes, but a new hard link or `chmod` does not. Does
  /// not cover the entries of a directory.
  package var writeStamp: UInt64 {
    guard let status else { return 0 }
    guard status.isFile || isSymlink else { return UInt64(status.st_mode & S_IFMT) }
    var digest = Digest()
    digest.fold(UInt64(status.st_ino), UInt64(status.st_size))
    digest.fold(UInt64(truncatingIfNeeded: status.st_mtim.tv_sec), UInt64(status.st_mtim.tv_nsec))
    return digest.words.low
  }

  /// A metadata hash that changes with every modification, even one that restores the size and modification time.
  package var stamp: UInt64 {
    guard let status else { return 0 }
    var digest = Digest()
    digest.fold(writeStamp, UInt64(status.st_mode))
    if status.isFile || isSymlink {
      digest.fold(UInt64(truncatingIfNeeded: status.st_ctim.tv_sec), UInt64(status.st_ctim.tv_nsec))
    }
    return digest.words.low
  }

  /// Whether the file has the type and content of `old`, and has lost no permission to read or execute it.
  package func isEquivalent(to old: HostFile, withFingerprint recorded: String) -> Bool {
    guard let mode = status?.st_mode, let oldMode = old.status?.st_mode else { return false }
    guard mode & S_IFMT == oldMode & S_IFMT, oldMode & ~mode & Self.readAndExecuteBits == 0 else { return false }
    return fingerprint.drop { $0 != " " } == recorded.drop { $0 != " " }
  }

  /// The file's type, permissions and content hash. Copies of a file have the same fingerprint.
  package var fingerprint: String {
    // A name that is not UTF-8 cannot be looked up after decoding, so that file never counts as unchanged.
    guard let status else { return path.unicodeScalars.contains("\u{FFFD}") ? UUID().uuidString : Self.absent }
    let mode = String(status.st_mode, radix: 8)
    var digest = Digest()
    if isSymlink {
      digest.fold(bytes: Array((FileTree.target(of: path) ?? "").utf8))
    } else if !status.isFile {
      return mode
    } else if status.st_size > Self.maxHashedSize || !foldContent(into: &digest) {
      digest.fold(stamp)
    }
    return "\(mode) \(Digest.hexadecimal(digest.words.low))"
  }

  /// Returns up to `count` bytes from the start of the file, or none if it is not a readable regular file.
  package func prefix(_ count: Int) -> [UInt8] {
    guard let file = openRegularFile() else { return [] }
    defer { close(file) }
    var bytes = [UInt8](repeating: 0, count: count)
    let length = read(file, &bytes, count)
    return Array(bytes.prefix(max(0, length)))
  }

  private func openRegularFile() -> Int32? {
    guard status?.isFile == true else { return nil }
    let file = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
    return file < 0 ? nil : file
  }

  /// Hashes the file's content, or returns false if it is unreadable. Avoids `mmap`, because a concurrent
  /// truncation would raise SIGBUS.
  private func foldContent(into digest: inout Digest) -> Bool {
    guard let file = openRegularFile() else { return false }
    defer { close(file) }
    let chunk = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.chunkSize, alignment: 16)
    defer { chunk.deallocate() }
    while true {
      let count = read(file, chunk.baseAddress, chunk.count)
      guard count > 0 else { return count == 0 }
      digest.fold(bytes: UnsafeRawBufferPointer(rebasing: chunk[..<count]))
    }
  }
}
