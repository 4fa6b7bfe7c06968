extension Scenario {
  /// The client operations to which an expectation applies.
  package enum Operations: String, Hashable, Sendable, CaseIterable {
    case all, reads, writes, get, put, delete, cas, append, add

    /// Returns whether this selection includes operations called `name`, where `name` is spelled as in a history.
    package func contains(_ name: String) -> Bool {
      switch self {
      case .all: true
      case .reads: name == "get" || name == "read"
      case .writes: name != "get" && name != "read"
      case .get: name == "get" || name == "read"
      case .put: name == "put" || name == "write"
      case .delete, .cas, .append, .add: name == rawValue
      }
    }

    /// A suffix for the name of a measure, such as ` of writes`; empty for all operations.
    package var nameSuffix: String { self == .all ? "" : " of \(rawValue)" }
  }
}
