import FaultlineConfiguration

extension ScenarioSchema {
  static var sweep: SchemaValue {
    map(
      "The seeds and settings that a sweep runs. A single run ignores them, unless `point` is set.",
      [
        (
          "seeds",
          [
            "type": "string", "pattern": #"^[0-9]+\.\.[0-9]+$"#,
            "description": "A range of seeds such as 1..1000, both ends included.",
          ]
        ),
        (
          "point",
          [
            "type": "integer", "minimum": 0,
            "description":
              "Run only this combination of the varied values, counted from 0. Applies to single runs too.",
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
