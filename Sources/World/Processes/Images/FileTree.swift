import FaultlineSystem
import Foundation

/// A real directory that programs see as their root. Its links cannot be trusted, and never lead out of it.
package struct FileTree: Hashable, Sendable {
  let root: String

  package init(_ root: String) { self.root = root }

  /// The absolute path without links, as programs see it. Its end need not exist. Returns nil for a loop of links or a zero byte.
  func resolve(_ path: String) -> String? {
    guard !path.utf8.contains(0) else { return nil }
    var done = [String]()
    var left = path.pathParts[...]
    var links = 0
    while let name = left.popFirst() {
      if name == ".." { _ = done.popLast() }
      guard name != ".", name != ".." else { continue }
      guard let target = Self.target(of: root + "/" + (done + [name]).joined(separator: "/")) else {
        done.append(name)
        continue
      }
      links += 1
      guard links <= 40 else { return nil }
      if target.utf8.first == UInt8(ascii: "/") { done = [] }
      left = target.pathParts[...] + left
    }
    return "/" + done.joined(separator: "/")
  }

  package func realPath(of path: String) -> String? { resolve(path).map { root + $0 } }

  /// Empty unless it is a regular file of at most 1 MiB.
  func text(of path: String) -> String {
    guard let real = realPath(of: path), let status = Self.status(of: real), status.isFile,
      status.st_size <= 1 << 20
    else { return "" }
    return String(decoding: FileManager.default.contents(atPath: real) ?? Data(), as: UTF8.self)
  }

  // MARK: Real paths

  /// It does not follow a link at the end of the path.
  static func status(of real: String) -> stat? {
    var status = stat()
    return lstat(real, &status) == 0 ? status : nil
  }

  static func target(of link: String) -> String? {
    var bytes = [UInt8](repeating: 0, count: Int(PATH_MAX))
    let count = readlink(link, &bytes, bytes.count)
    return count < 0 ? nil : String(decoding: bytes[..<count], as: UTF8.self)
  }

  /// In alphabetical order; empty if it is no directory.
  package static func names(in real: String) -> [String] {
    ((try? FileManager.default.contentsOfDirectory(atPath: real)) ?? []).sorted()
  }
}

extension stat {
  var isFile: Bool { st_mode & S_IFMT == S_IFREG }
  var isDirectory: Bool { st_mode & S_IFMT == S_IFDIR }
}
