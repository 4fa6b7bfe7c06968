import FaultlineNode
import FaultlinePrimitives
import Foundation

extension Value {
  /// Parses JSON. Throws a `DecodingError` if the input is invalid.
  package init(json bytes: [UInt8]) throws {
    self = try JSONDecoder().decode(CodableValue.self, from: Data(bytes)).value
  }

  /// The value as single-line JSON with sorted keys.
  package var jsonBytes: [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    // Encoding fails only for non-finite numbers, which parsed JSON never contains.
    return (try? encoder.encode(CodableValue(self))).map { [UInt8]($0) } ?? Array("null".utf8)
  }

  package var json: String { String(decoding: jsonBytes, as: UTF8.self) }
}

private struct CodableValue: Codable {
  let value: Value

  init(_ value: Value) { self.value = value }

  init(from decoder: any Decoder) throws {
    // Try maps and strings first, because they are the most common.
    if let members = try? decoder.container(keyedBy: NameKey.self) {
      var map: [String: Value] = [:]
      for name in members.allKeys {
        map[name.stringValue] = try members.decode(CodableValue.self, forKey: name).value
      }
      value = .map(map)
      return
    }
    let single = try decoder.singleValueContainer()
    if let text = try? single.decode(String.self) {
      value = .text(text)
    } else if let integer = try? single.decode(Int64.self) {
      value = .integer(integer)
    } else if let elements = try? single.decode([CodableValue].self) {
      value = .list(elements.map(\.value))
    } else if single.decodeNil() {
      value = .null
    } else if let truth = try? single.decode(Bool.self) {
      value = .truth(truth)
    } else {
      value = .number(try single.decode(Decimal.self).description)
    }
  }

  func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    switch value {
    case .null: try container.encodeNil()
    case .truth(let truth): try container.encode(truth)
    case .integer(let integer): try container.encode(integer)
    case .number(let digits): try container.encode(Decimal(string: digits))
    case .text(let text): try container.encode(text)
    case .list(let elements), .set(let elements): try container.encode(elements.map(CodableValue.init))
    case .map(let members): try container.encode(members.mapValues(CodableValue.init))
    }
  }
}
