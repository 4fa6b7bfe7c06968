import FaultlineLanguage

extension ScenarioSchema {
  static var sweep: SchemaValue {
    map(
      "The seeds and settings that a sweep runs. A single run ignores them.",
      [
        (
          "seeds",
          [
            "type": "string", "pattern": #"^[0-9]+\.\.[0-9]+$"#,
            "description": "A range of seeds such as 1..1000, both ends included.",
          ]
        ),
        (
          "vary",
          [
            "type": "object", "minProperties": 1,
            "description":
              "The values to try for each dotted key path, in all combinations. Paths joined by + vary together.",
            "additionalProperties": ["type": "array", "minItems": 1],
          ]
        ),
      ])
  }
}
