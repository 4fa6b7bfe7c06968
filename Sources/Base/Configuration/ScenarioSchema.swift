/// Builds the JSON Schema of the scenario format. Shared definitions are stored under `$defs`; use `reference` to
/// refer to one.
package enum ScenarioSchema {
  package static func reference(_ name: String, _ description: String? = nil) -> SchemaValue {
    var pairs: [(key: String, value: SchemaValue)] = [("$ref", .text("#/$defs/\(name)"))]
    if let description { pairs.append(("description", .text(description))) }
    return .map(pairs)
  }

  package static func map(
    _ description: String, required: [String] = [], _ properties: [(key: String, value: SchemaValue)]
  ) -> SchemaValue {
    var pairs: [(key: String, value: SchemaValue)] = [
      ("description", .text(description)), ("type", "object"), ("additionalProperties", false),
    ]
    if !required.isEmpty { pairs.append(("required", .words(required))) }
    pairs.append(("properties", .map(properties)))
    return .map(pairs)
  }

  package static func integer(_ bounds: ClosedRange<Int>, _ description: String) -> SchemaValue {
    [
      "type": "integer", "minimum": .number(bounds.lowerBound), "maximum": .number(bounds.upperBound),
      "description": .text(description),
    ]
  }

  package static func pattern(_ pattern: String, _ description: String) -> SchemaValue {
    ["type": "string", "pattern": .text(pattern), "description": .text(description)]
  }

  /// Returns the schema of a map that must have exactly one of `keys`.
  package static func oneOf(_ keys: [String], in map: SchemaValue) -> SchemaValue {
    var value = map
    value.append("oneOf", .list(keys.map { ["required": [.text($0)]] }))
    return value
  }
}
