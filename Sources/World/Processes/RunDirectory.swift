import Foundation

/// The temporary directory of a run, with directories for each process. It is removed with the object.
package final class RunDirectory {
  private let path: String

  package init() {
    let place = FileManager.default.temporaryDirectory.path
    Self.removeLeftovers(in: place)
    // The length is always the same, since the path is in the memory of each process, and moves what follows it.
    let process = String(10_000_000 + getpid()).dropFirst()
    path = "\(place)/\(Self.prefix)\(process)-\(UUID().uuidString.prefix(8))"
    try? FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    chmod(path, 0o700)
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }

  private static let prefix = "faultline-"

  /// Removes the directories of processes that were killed.
  private static func removeLeftovers(in place: String) {
    for name in (try? FileManager.default.contentsOfDirectory(atPath: place)) ?? [] where name.hasPrefix(prefix) {
      // Other directories have a UUID there, whose first eight characters can be digits too.
      let digits = name.dropFirst(prefix.count).prefix { $0 != "-" }
      guard digits.count == 7, let process = Int32(digits), process > 0 else { continue }
      if kill(process, 0) != 0, errno == ESRCH { try? FileManager.default.removeItem(atPath: "\(place)/\(name)") }
    }
  }

  package func directory(for node: String) -> NodeDirectory {
    try? FileManager.default.createDirectory(atPath: "\(path)/\(node)", withIntermediateDirectories: true)
    return NodeDirectory(path: "\(path)/\(node)")
  }

  /// A directory for the temporary files of a node. If nodes shared one, they would find each other's files there.
  package func temporaryDirectory(for node: String) -> String {
    let directory = "\(path)/\(node).tmp"
    try? FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    return directory
  }
}
