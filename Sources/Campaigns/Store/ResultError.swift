import FaultlineSystem

/// An error while reading or storing results.
package enum ResultError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The input at `path` is invalid. The message says what was found and what was expected.
  case bad(path: String, String)
  /// The file could not be read or written.
  case inputOutput(path: String, String)
  case tooNew(StoredFormat.TooNew)

  package var description: String {
    switch self {
    case .bad(let path, let reason), .inputOutput(let path, let reason): "\(path): \(reason)"
    case .tooNew(let error): error.description
    }
  }
}
