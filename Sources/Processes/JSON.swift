import Foundation
import Node

/// A JSON value.
package enum JSON: Hashable, Sendable {
  case null
  case truth(Bool)
  case integer(Int64)
  /// A number with a fraction, or too large for `integer`, with up to 38 digits.
  case number(Decimal)
  case text(String)
  case list([JSON])
  case object([String: JSON])

  /// - Throws: a `DecodingError` if the bytes are not JSON.
  package init(_ bytes: [UInt8]) throws { self = try JSONDecoder().decode(JSON.self, from: Data(bytes)) }

  /// The value on one line, with the keys of objects in alphabetical order.
  package var bytes: [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    // Only numbers that are not finite cannot be encoded, and no JSON has them.
    return (try? encoder.encode(self)).map { [UInt8]($0) } ?? Array("null".utf8)
  }

  package var description: String { String(decoding: bytes, as: UTF8.self) }

  /// The value under a key; nil if there is none, or if this is no object.
  package subscript(key: String) -> JSON? {
    if case .object(let members) = self { members[key] } else { nil }
  }

  package var text: String? { if case .text(let text) = self { text } else { nil } }
  package var integer: Int64? { if case .integer(let integer) = self { integer } else { nil } }
  package var list: [JSON]? { if case .list(let elements) = self { elements } else { nil } }
  package var object: [String: JSON]? { if case .object(let members) = self { members } else { nil } }
}

extension JSON: ExpressibleByStringLiteral, ExpressibleByIntegerLiteral {
  package init(stringLiteral text: String) { self = .text(text) }
  package init(integerLiteral integer: Int64) { self = .integer(integer) }
}

extension JSON: Codable {
  package init(from decoder: any Decoder) throws {
    // Most values are objects and texts.
    if let members = try? decoder.container(keyedBy: Name.self) {
      var object: [String: JSON] = [:]
      for name in members.allKeys { object[name.stringValue] = try members.decode(JSON.self, forKey: name) }
      self = .object(object)
      return
    }
    let value = try decoder.singleValueContainer()
    if let text = try? value.decode(String.self) {
      self = .text(text)
    } else if let integer = try? value.decode(Int64.self) {
      self = .integer(integer)
    } else if let elements = try? value.decode([JSON].self) {
      self = .list(elements)
    } else if value.decodeNil() {
      self = .null
    } else if let truth = try? value.decode(Bool.self) {
      self = .truth(truth)
    } else {
      self = .number(try value.decode(Decimal.self))
    }
  }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    switch self {
    case .null: try container.encodeNil()
    case .truth(let truth): try container.encode(truth)
    case .integer(let integer): try container.encode(integer)
    case .number(let number): try container.encode(number)
    case .text(let text): try container.encode(text)
    case .list(let elements): try container.encode(elements)
    case .object(let members): try container.encode(members)
    }
  }

  private struct Name: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }
    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
  }
}

extension HistoryValue {
  package init(_ value: JSON) {
    switch value {
    case .null: self = .none
    case .integer(let integer): self = .integer(integer)
    case .text(let text): self = .text(text)
    case .list(let elements): self = .list(elements.map(HistoryValue.init))
    case .truth, .number, .object: self = .text(value.description)
    }
  }
}
