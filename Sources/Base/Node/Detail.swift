import FaultlinePrimitives
import FaultlineTelemetry

/// A detail of a process's state, for display. It is only converted to text when it is shown, because most details do
/// not change from one step to the next.
public enum Detail: Hashable, Sendable, CustomStringConvertible {
  case number(UInt64)
  case word(StaticText)
  /// `n3`, or `nobody`.
  case node(NodeID?)
  /// A hash, shown as 16 hexadecimal digits.
  case hash(UInt64)
  /// A text in which each `%` stands for one of the numbers, such as `n% has to %, next %`.
  case numbers(StaticText, UInt64, UInt64 = 0, UInt64 = 0)
  case text(String)

  public var description: String {
    switch self {
    case .number(let number): "\(number)"
    case .word(let word): word.description
    case .node(let node): node.map(\.name) ?? "nobody"
    case .hash(let value): Digest.hexadecimal(value)
    case .numbers(let words, let first, let second, let third):
      Self.words(words.description, [first, second, third])
    case .text(let text): text
    }
  }

  private static func words(_ pattern: String, _ numbers: [UInt64]) -> String {
    let parts = pattern.split(separator: "%", omittingEmptySubsequences: false)
    return zip(parts.dropFirst(), numbers).reduce(String(parts[0])) { "\($0)\($1.1)\($1.0)" }
  }
}

extension Detail: ExpressibleByStringInterpolation {
  public init(stringLiteral text: String) { self = .text(text) }
}
