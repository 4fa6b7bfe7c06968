import FaultlineSystem
import Foundation

/// A host directory that programs see as their root. Its symlinks are untrusted and always resolve inside it.
package struct FileTree: Hashable, Sendable {
  let root: String

  package init(_ root: String) { self.root = root }

  /// Resolves the symlinks in a path as programs would. Trailing components need not exist. Returns nil for a
  /// symlink loop or a NUL byte.
  func resolve(_ path: String) -> String? {
    guard !path.utf8.contains(0) else { return nil }
    var resolved = [String]()
    var remaining = path.pathParts[...]
    var symlinkCount = 0
    while let name = remaining.popFirst() {
      if name == ".." { _ = resolved.popLast() }
      guard name != ".", name != ".." else { continue }
      guard let target = Self.target(of: root + "/" + (resolved + [name]).joined(separator: "/")) else {
        resolved.append(name)
        continue
      }
      symlinkCount += 1
      guard symlinkCount <= 40 else { return nil }
      if target.utf8.first == UInt8(ascii: "/") { resolved = [] }
      remaining = target.pathParts[...] + remaining
    }
    return "/" + resolved.joined(separator: "/")
  }

  package func hostPath(of path: String) -> String? { resolve(path).map { root + $0 } }

  /// Returns the content of a regular file of at most 1 MiB, or an empty string for any other path.
  func text(of path: String) -> String {
    guard let real = hostPath(of: path), let status = Self.status(of: real), status.isFile,
      status.st_size <= 1 << 20
    else { return "" }
    return String(decoding: FileManager.default.contents(atPath: real) ?? Data(), as: UTF8.self)
  }

  // MARK: Host paths

  /// Returns the `lstat` result for a host path, or nil on failure.
  static func status(of real: String) -> stat? {
    var status = stat()
    return lstat(real, &status) == 0 ? status : nil
  }

  static func target(of link: String) -> String? {
    var bytes = [UInt8](repeating: 0, count: Int(PATH_MAX))
    let count = readlink(link, &bytes, bytes.count)
    return count < 0 ? nil : String(decoding: bytes[..<count], as: UTF8.self)
  }

  /// Returns the sorted entry names of a host directory, or an empty array if the path is not a directory.
  package static func names(in real: String) -> [String] {
    ((try? FileManager.default.contentsOfDirectory(atPath: real)) ?? []).sorted()
  }
}

extension stat {
  var isFile: Bool { st_mode & S_IFMT == S_IFREG }
  var isDirectory: Bool { st_mode & S_IFMT == S_IFDIR }
}
