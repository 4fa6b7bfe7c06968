import Foundation

/// The temporary folder of a run, with folders for each process. It is removed with the object.
package final class RunFolder {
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

  /// Removes the folders of processes that were killed.
  private static func removeLeftovers(in place: String) {
    for name in (try? FileManager.default.contentsOfDirectory(atPath: place)) ?? [] where name.hasPrefix(prefix) {
      // Other folders have a UUID there, whose first eight characters can be digits too.
      let digits = name.dropFirst(prefix.count).prefix { $0 != "-" }
      guard digits.count == 7, let process = Int32(digits), process > 0 else { continue }
      if kill(process, 0) != 0, errno == ESRCH { try? FileManager.default.removeItem(atPath: "\(place)/\(name)") }
    }
  }

  package func folder(for node: String) -> NodeFolder {
    try? FileManager.default.createDirectory(atPath: "\(path)/\(node)", withIntermediateDirectories: true)
    return NodeFolder(path: "\(path)/\(node)")
  }

  /// A folder for the temporary files of a node. If nodes shared one, they would find each other's files there.
  package func temporaryFolder(for node: String) -> String {
    let folder = "\(path)/\(node).tmp"
    try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    return folder
  }
}
