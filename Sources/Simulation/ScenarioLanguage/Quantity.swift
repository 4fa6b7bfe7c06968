import FaultlineConfiguration
import FaultlinePrimitives

/// Parses quantities on the command line, in the same format as in scenarios.
package enum Quantity {
  /// Parses a duration such as `60s` or `1m30s`; returns nil if the text is malformed.
  package static func duration(_ text: String) -> Nanoseconds? { try? Units.duration(text) }

  /// Parses a size such as `4GiB` and returns it in bytes; returns nil if the text is malformed.
  package static func size(_ text: String) -> UInt64? { try? Units.size(text, in: 0...UInt64(Int64.max)) }
}
