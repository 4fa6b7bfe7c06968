/// A value that is stored under its name, which is therefore not part of its own encoding.
package protocol Named: Hashable, Sendable, Codable {
  var name: String { get }
}

/// Values that are stored as one object with their names as keys. They are written in their order, and read in that of
/// their names.
package struct ByName<Element: Named>: Hashable, Sendable, Codable {
  package let elements: [Element]

  package init(_ elements: [Element]) { self.elements = elements }

  package init(from decoder: any Decoder) throws {
    let object = try decoder.container(keyedBy: NameKey.self)
    elements = try object.allKeys.sorted { $0.stringValue < $1.stringValue }.map {
      try object.decode(Element.self, forKey: $0)
    }
  }

  package func encode(to encoder: any Encoder) throws {
    var object = encoder.container(keyedBy: NameKey.self)
    for element in elements { try object.encode(element, forKey: NameKey(stringValue: element.name)) }
  }
}

/// Any text as a key of an object.
struct NameKey: CodingKey, ExpressibleByStringLiteral {
  let stringValue: String
  var intValue: Int? { nil }

  init(stringValue: String) { self.stringValue = stringValue }
  init(stringLiteral: String) { stringValue = stringLiteral }
  init?(intValue: Int) { nil }
}

extension Decoder {
  /// The name under which the value is stored.
  var name: String { codingPath.last?.stringValue ?? "" }
}
