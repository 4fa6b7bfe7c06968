import Foundation
import Synchronization

/// The files that this process has read as input, which none of its outputs may replace.
package enum InputFiles {
  private static let paths: Mutex<Set<String>> = Mutex([])

  package static func note(_ path: String) {
    guard let resolved = resolvedPath(path) else { return }
    paths.withLock { _ = $0.insert(resolved) }
  }

  static func contains(resolved path: String) -> Bool { paths.withLock { $0.contains(path) } }
}
