import Foundation

/// The temporary directory of a run, with subdirectories for each process. Removed when this object is deallocated.
package final class ScratchDirectory {
  private let path: String

  package init() {
    let parent = FileManager.default.temporaryDirectory.path
    Self.removeLeftovers(in: parent)
    // The path has a fixed length, because its length affects the memory layout of each process.
    let process = String(10_000_000 + getpid()).dropFirst()
    path = "\(parent)/\(Self.prefix)\(process)-\(UUID().uuidString.prefix(8))"
    try? FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    chmod(path, 0o700)
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }

  private static let prefix = "faultline-"

  /// Removes the scratch directories left behind by Faultline processes that were killed.
  private static func removeLeftovers(in parent: String) {
    for name in (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? [] where name.hasPrefix(prefix) {
      // Other directories have a UUID after the prefix, whose first eight characters can also be digits.
      let digits = name.dropFirst(prefix.count).prefix { $0 != "-" }
      guard digits.count == 7, let process = Int32(digits), process > 0 else { continue }
      if kill(process, 0) != 0, errno == ESRCH { try? FileManager.default.removeItem(atPath: "\(parent)/\(name)") }
    }
  }

  package func directory(for node: String) -> NodeDirectory {
    try? FileManager.default.createDirectory(atPath: "\(path)/\(node)", withIntermediateDirectories: true)
    return NodeDirectory(path: "\(path)/\(node)")
  }

  /// Returns a separate temporary directory for a node, so that nodes do not see each other's files.
  package func temporaryDirectory(for node: String) -> String {
    let directory = "\(path)/\(node).tmp"
    try? FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    return directory
  }
}
