/// A key, argument or result in a history. Can represent any JSON or EDN value.
///
/// Strings are equal if their bytes are, and numbers if their values are.
public enum Value: Hashable, Codable, Sendable {
  case null
  case truth(Bool)
  case integer(Int64)
  /// A fractional number, or one too large for `integer`, as a decimal string.
  case number(String)
  case text(String)
  case list([Value])
  /// An unordered collection without duplicates.
  case set([Value])
  case map([String: Value])

  /// The value for `key`; nil if the key is absent or this value is not a map.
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

  /// The members of a map, sorted by key; empty for any other value.
  public var members: [(key: String, value: Value)] { (map ?? [:]).sorted { $0.key < $1.key } }
}

extension Value {
  public static func == (left: Value, right: Value) -> Bool {
    switch (left, right) {
    case (.null, .null): true
    case (.truth(let left), .truth(let right)): left == right
    case (.integer(let left), .integer(let right)): left == right
    case (.number(let left), .number(let right)): canonical(left) == canonical(right)
    case (.text(let left), .text(let right)): left.hasSameBytes(as: right)
    case (.list(let left), .list(let right)), (.set(let left), .set(let right)): left == right
    case (.map(let left), .map(let right)):
      left.count == right.count
        && left.allSatisfy { key, value in
          right.index(forKey: key).map { right[$0].key.hasSameBytes(as: key) && right[$0].value == value } ?? false
        }
    default: false
    }
  }

  public func hash(into hasher: inout Hasher) {
    switch self {
    case .null: break
    case .truth(let truth): hasher.combine(truth)
    case .integer(let integer): hasher.combine(integer)
    case .number(let digits): hasher.combine(Self.canonical(digits))
    case .text(let text): hasher.combine(text)
    case .list(let elements), .set(let elements): hasher.combine(elements)
    case .map(let members): hasher.combine(members)
    }
  }

  /// Returns the spelling that the payload of `number` shares with all equal numbers.
  package static func canonical(_ digits: String) -> String { DecimalNumber(digits)?.description ?? digits }
}

extension String {
  /// `==` takes `é` and `e` with a combining accent as equal, but a store must return the bytes that it was given.
  package func hasSameBytes(as other: String) -> Bool { self == other && utf8.elementsEqual(other.utf8) }
}

extension Value: CustomStringConvertible, ExpressibleByStringLiteral, ExpressibleByIntegerLiteral {
  public init(stringLiteral text: String) { self = .text(text) }
  public init(integerLiteral integer: Int64) { self = .integer(integer) }

  /// The value in human-readable form. Strings are not quoted.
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
