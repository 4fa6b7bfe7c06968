/// A value in a history: a key, an argument or a result. Every value of JSON or EDN fits.
public enum Value: Hashable, Sendable {
  case null
  case truth(Bool)
  case integer(Int64)
  /// A number with a fraction, or one that is too large for `integer`, in decimal digits.
  case number(String)
  case text(String)
  case list([Value])
  /// Elements in any order, without duplicates.
  case set([Value])
  case map([String: Value])

  /// The value under a key; nil if there is none, or if this is no map.
  public subscript(key: String) -> Value? { map?[key] }

  public var text: String? { if case .text(let text) = self { text } else { nil } }
  public var integer: Int64? { if case .integer(let integer) = self { integer } else { nil } }
  public var list: [Value]? { if case .list(let elements) = self { elements } else { nil } }
  public var map: [String: Value]? { if case .map(let members) = self { members } else { nil } }

  /// The elements of a list or a set; empty for any other value.
  public var elements: [Value] {
    switch self {
    case .list(let elements), .set(let elements): elements
    default: []
    }
  }

  /// The members of a map in the order of their keys; empty for any other value.
  public var members: [(key: String, value: Value)] { (map ?? [:]).sorted { $0.key < $1.key } }
}

extension Value: CustomStringConvertible, ExpressibleByStringLiteral, ExpressibleByIntegerLiteral {
  public init(stringLiteral text: String) { self = .text(text) }
  public init(integerLiteral integer: Int64) { self = .integer(integer) }

  /// The value in readable form. Texts have no quotation marks.
  public var description: String {
    switch self {
    case .null: "nothing"
    case .truth(let truth): "\(truth)"
    case .integer(let integer): "\(integer)"
    case .number(let text), .text(let text): text
    case .list(let elements): "[" + elements.map(\.description).joined(separator: ", ") + "]"
    case .set(let elements): "{" + elements.map(\.description).joined(separator: ", ") + "}"
    case .map: "{" + members.map { "\($0.key): \($0.value)" }.joined(separator: ", ") + "}"
    }
  }
}
