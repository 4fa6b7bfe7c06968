import FaultlinePrimitives
import FaultlineTelemetry

/// One value of a process's state, for display. Formatting is deferred until display, because most values do not
/// change between steps.
public enum Detail: Hashable, Sendable, CustomStringConvertible {
  case number(UInt64)
  case word(StaticText)
  /// A node, shown by name (`n3`), or as `nobody` if nil.
  case node(NodeID?)
  /// A hash, shown as 16 hexadecimal digits.
  case hash(UInt64)
  /// A format string in which each `%` is replaced by the next number, such as `term %, index %`.
  case numbers(StaticText, UInt64, UInt64 = 0, UInt64 = 0)
  case text(String)

  public var description: String {
    switch self {
    case .number(let number): "\(number)"
    case .word(let word): word.description
    case .node(let node): node.map(\.name) ?? "nobody"
    case .hash(let value): Digest.hexadecimal(value)
    case .numbers(let format, let first, let second, let third):
      Self.format(format.description, [first, second, third])
    case .text(let text): text
    }
  }

  private static func format(_ pattern: String, _ numbers: [UInt64]) -> String {
    let parts = pattern.split(separator: "%", omittingEmptySubsequences: false)
    return zip(parts.dropFirst(), numbers).reduce(String(parts[0])) { "\($0)\($1.1)\($1.0)" }
  }
}

extension Detail: ExpressibleByStringInterpolation {
  public init(stringLiteral text: String) { self = .text(text) }
}
