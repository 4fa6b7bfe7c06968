import Foundation

/// The reason why an output was not written.
package enum OutputError: Error, CustomStringConvertible {
  /// Writing would destroy something that Faultline may not replace.
  case collision(path: String, reason: String)
  case unwritable(path: String, reason: String)

  /// Returns the error for a system call that has just failed.
  static func system(_ path: String) -> OutputError {
    .unwritable(path: path, reason: String(cString: strerror(errno)))
  }

  package var description: String {
    switch self {
    case .collision(let path, let reason):
      "\(path): \(reason), so it is not replaced; move it away, or choose another output path"
    case .unwritable(let path, let reason): "\(path): cannot write the file: \(reason)"
    }
  }
}
