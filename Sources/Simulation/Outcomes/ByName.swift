import FaultlinePrimitives

/// A value that is encoded in a map with its name as the key. The value's own encoding therefore omits the name.
package protocol Named: Hashable, Sendable, Codable {
  var name: String { get }
}

/// A list of values encoded as one object keyed by name. Encoding preserves the order; decoding sorts by name.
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

extension Decoder {
  /// The key of the current value in its enclosing container, or an empty string for a top-level value.
  var name: String { codingPath.last?.stringValue ?? "" }
}
