/// A JSON value with ordered keys, so that the generated schema is deterministic.
// `Sendable` is explicit because some debug builds fail with "circular reference" if the compiler has to infer it.
package enum SchemaValue: Sendable {
  case text(String)
  case number(Int)
  case truth(Bool)
  case list([SchemaValue])
  case map([(key: String, value: SchemaValue)])

  package static func words(_ words: [String]) -> SchemaValue { .list(words.map(SchemaValue.text)) }

  /// Converts a scalar. Returns nil for null, a map or a list.
  package init?(plain tree: Tree) {
    guard case .text = tree.content, !tree.isNull else { return nil }
    let text = tree.description
    self =
      text == "true" || text == "false" ? .truth(text == "true") : Int(text).map(SchemaValue.number) ?? .text(text)
  }

  /// Sets the schema's `description` and makes it the first key.
  package mutating func describe(_ description: String) {
    guard case .map(let pairs) = self else { return }
    self = .map([("description", .text(description))] + pairs.filter { $0.key != "description" })
  }

  /// Returns the value as JSON, indented by two spaces for each level.
  package func json(level: Int = 0) -> String {
    let indent = String(repeating: "  ", count: level + 1)
    let end = "\n" + String(repeating: "  ", count: level)
    switch self {
    case .text(let text): return CanonicalYAML.quoted(text)
    case .number(let number): return "\(number)"
    case .truth(let truth): return truth ? "true" : "false"
    case .list(let elements) where elements.isEmpty: return "[]"
    case .list(let elements):
      return "[\n" + elements.map { indent + $0.json(level: level + 1) }.joined(separator: ",\n") + end + "]"
    case .map(let pairs) where pairs.isEmpty: return "{}"
    case .map(let pairs):
      let lines = pairs.map { "\(indent)\(CanonicalYAML.quoted($0.key)): \($0.value.json(level: level + 1))" }
      return "{\n" + lines.joined(separator: ",\n") + end + "}"
    }
  }
}

extension SchemaValue: ExpressibleByStringInterpolation, ExpressibleByIntegerLiteral, ExpressibleByBooleanLiteral,
  ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral
{
  package init(stringLiteral value: String) { self = .text(value) }
  package init(integerLiteral value: Int) { self = .number(value) }
  package init(booleanLiteral value: Bool) { self = .truth(value) }
  package init(arrayLiteral elements: SchemaValue...) { self = .list(elements) }
  package init(dictionaryLiteral elements: (String, SchemaValue)...) {
    self = .map(elements.map { (key: $0.0, value: $0.1) })
  }
}

extension SchemaValue {
  package mutating func append(_ key: String, _ value: SchemaValue) {
    guard case .map(let pairs) = self else { return }
    self = .map(pairs + [(key: key, value: value)])
  }
}
