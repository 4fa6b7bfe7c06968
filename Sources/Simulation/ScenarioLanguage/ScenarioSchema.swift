import FaultlineConfiguration
import FaultlineEngine
import FaultlineScenarios

/// The scenario format as a JSON Schema (draft 2020-12), for editors. It checks keys, types and syntax. Rules that
/// involve several values, such as that a mix adds up to 100 %, are only checked by `ScenarioReader`.
extension ScenarioSchema {
  /// Returns the schema as JSON. The output is deterministic.
  package static func json() -> String { schema.json() + "\n" }

  private static var schema: SchemaValue {
    guard case .map(let sections) = Scenario.keys.schema else { return Scenario.keys.schema }
    let head: [(key: String, value: SchemaValue)] = [
      ("$schema", "https://json-schema.org/draft/2020-12/schema"), ("title", "Faultline scenario"),
    ]
    // Another scenario can supply the required keys.
    let required: SchemaValue = [
      .map(sections.filter { $0.key == "required" }), ["required": ["name", "extends"]], ["required": ["compose"]],
    ]
    let paths: SchemaValue = [#"\."#: ["description": "With `extends`: overrides the value at this dotted path."]]
    let tail = [("patternProperties", paths), ("anyOf", required), ("$defs", definitions)]
    return .map(head + sections.filter { $0.key != "required" } + tail)
  }

  // MARK: Parts of the cluster

  static var nodes: SchemaValue {
    [
      "anyOf": [
        integer(1...10_000, "The number of nodes, which are named n1, n2 and so on."),
        [
          "type": "array", "minItems": 1, "maxItems": 10_000,
          "items": [
            "anyOf": [
              reference("nodeName"),
              map(
                "A node with its own settings.", required: ["name"],
                [
                  ("name", reference("nodeName")),
                  (
                    "disk",
                    map("Overrides for the node's disk.", DiskChange.keys.properties(hasDefaults: false))
                  ),
                ] + Scenario.variedPrograms.map { $0.nodeProperty }),
            ]
          ],
        ],
      ]
    ]
  }

  static var roles: SchemaValue {
    let count = (
      "count", integer(1...250, "The number of nodes. The default is one node, named after the role.")
    )
    return [
      "type": "object", "minProperties": 1,
      "additionalProperties": map(
        "A group of nodes that share settings.", [count] + Scenario.variedPrograms.map { $0.nodeProperty }),
    ]
  }

  static var variants: SchemaValue {
    let properties = Scenario.variedPrograms.map { $0.variantProperty }
    return [
      "type": "object", "minProperties": 1,
      "propertyNames": ["pattern": "^[a-z0-9][a-z0-9-]{0,31}$", "not": ["const": .text(Scenario.baseVariant)]],
      "additionalProperties": map(
        "The cluster settings that this variant overrides.", properties),
    ]
  }

  static func domains(_ domain: FailureDomain) -> SchemaValue {
    [
      "type": "object", "minProperties": 1, "additionalProperties": reference("hosts"),
      "propertyNames": ["pattern": "^[a-z0-9][a-z0-9-]{0,31}$", "not": ["enum": .words(Grammar.domainWords)]],
    ]
  }

  /// A selector for the nodes of a zone or a rack.
  static func domain(_ domain: FailureDomain) -> SchemaValue {
    map(
      "The nodes of a \(domain.rawValue).", required: [domain.rawValue],
      [
        (
          domain.rawValue,
          [
            "type": "string",
            "description": "The zone or rack to select: its name, `random`, or `leader` for the leader's location.",
          ]
        )
      ])
  }
}
