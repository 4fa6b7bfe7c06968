import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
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

// MARK: - Definitions

extension ScenarioSchema {
  private static let durationPattern = #"([0-9]+(\.[0-9]+)?(ns|us|µs|μs|ms|s|m|h|d))+"#

  /// Definitions that are used in several places: quantities, hosts and faults.
  static var definitions: SchemaValue {
    [
      "duration": [
        "type": "string", "pattern": .text("^\(durationPattern)$"),
        "description": "A duration with a unit (ns, us, ms, s, m, h, d), such as 10ms or 1m30s; at most 10 years.",
      ],
      "range": [
        "description": "An ascending range of durations, such as 150ms..300ms.",
        "anyOf": [
          ["type": "string", "pattern": .text("^\(durationPattern)\\.\\.\(durationPattern)$")],
          ["type": "array", "minItems": 2, "maxItems": 2, "items": reference("duration")],
        ],
      ],
      "percentage": [
        "type": "string", "pattern": #"^[0-9]+(\.[0-9]+)?%$"#,
        "description": "A percentage from 0% to 100%, such as 0.1%.",
      ],
      "size": [
        "type": "string", "pattern": #"^[0-9]+(\.[0-9]+)?(B|kB|MB|GB|KiB|MiB|GiB)$"#,
        "description": "A size such as 64kB or 1MiB.",
      ],
      "rate": [
        "type": "string", "pattern": #"^[0-9]+(\.[0-9]+)?/[smh]$"#, "description": "A rate such as 200/s or 30/m.",
      ],
      "bandwidth": [
        "type": "string", "pattern": #"^[0-9]+(\.[0-9]+)?[kMG]?B/s$"#, "description": "A bandwidth such as 10MB/s.",
      ],
      "distribution": distribution,
      "nodeName": [
        "type": "string", "pattern": "^[a-z0-9][a-z0-9-]{0,31}$",
        "description": "The name of a node. Client names (c1, c2, …) and selector keywords are not allowed.",
      ],
      "hostName": ["type": "string", "description": "The name of a node or of a client (c1, c2, …)."],
      "hosts": [
        "description": "One or more hosts.",
        "anyOf": [reference("hostName"), ["type": "array", "minItems": 1, "items": reference("hostName")]],
      ],
      "selector": [
        "description":
          "The target hosts: host names, or a keyword such as leader that is resolved when the fault begins.",
        "anyOf": [
          ["enum": .words(Grammar.selectorWords)], reference("hosts"), domain(.zone), domain(.rack),
          map(
            "Selects live nodes at random.", required: ["random"],
            [("random", integer(1...10_000, "The number of nodes to select."))]),
          map(
            "Selects nodes by role.", required: ["role"],
            [("role", ["type": "string"]), ("select", reference("selector"))]),
        ],
      ],
      "timedFault": fault(FaultParameters.once()), "repeatingFault": FaultParameters.repeating.schema,
    ]
  }

  private static var actions: [(key: String, value: SchemaValue)] {
    FaultContext.allKinds.flatMap { properties(of: $0) }
  }

  private static func properties<F: Fault>(of kind: F.Type) -> [(key: String, value: SchemaValue)] {
    let keys = kind.keys(FaultContext(hosts: Hosts(nodes: [])))
    return Section("", kind.blank) { keys }.properties(hasDefaults: false)
  }

  /// Returns the schema for a map with the keys of `section` and exactly one action.
  static func fault(_ section: Section<FaultParameters>) -> SchemaValue {
    oneOf(
      Grammar.actions,
      in: map(
        section.explanation, required: section.keys.filter(\.isRequired).map(\.name),
        section.properties(hasDefaults: false) + actions))
  }

  private static var distribution: SchemaValue {
    let duration = reference("duration")
    let parts: [(String, String, [String], [String])] = [
      ("exponential", "A minimum plus an exponentially distributed time.", ["mean"], ["mean", "min"]),
      (
        "normal", "A normal distribution, limited to the range from min to max.", ["mean", "deviation"],
        ["mean", "deviation", "min", "max"]
      ),
      (
        "lognormal", "A minimum plus a log-normally distributed time with this median and 99th percentile.",
        ["median", "p99"], ["median", "p99", "min"]
      ),
    ]
    let maps = parts.map { name, description, required, keys in
      map(
        description, required: [name], [(name, map(description, required: required, keys.map { ($0, duration) }))])
    }
    return [
      "description":
        "A fixed duration, a range a..b for a uniform distribution, or a map with another distribution.",
      "anyOf": .list(
        [
          duration, reference("range"),
          map("A fixed duration.", required: ["constant"], [("constant", duration)]),
          map("A uniform distribution.", required: ["uniform"], [("uniform", reference("range"))]),
        ] + maps),
    ]
  }
}

// MARK: - Choices

extension ScenarioSchema {
  /// The schema of an entry that pins the outcome of one or more random choices for the same message, node, fault
  /// or operation.
  static var choice: SchemaValue {
    let host: SchemaValue = ["type": "string"]
    let number = integer(0...Int.max, "Which occurrence of the choice to pin, counted from 0. The default is 0.")
    let kinds: SchemaValue = ["enum": .words(Scenario.programs.flatMap { $0.messageKinds })]
    func about(
      _ what: String, _ keys: [(key: String, value: SchemaValue)], _ purposes: [Purpose]
    ) -> SchemaValue {
      map(
        "A random choice for \(what).", required: keys.map(\.key).filter { $0 != "number" }, keys + words(purposes))
    }
    return [
      "anyOf": [
        about(
          "a message", [("message", kinds), ("from", host), ("to", host), ("number", number)],
          NamedChoice.Purposes.message),
        about(
          "a process or its disk", [("node", host), ("number", number)],
          Scenario.programs.flatMap { $0.lengths } + NamedChoice.Purposes.node),
        about(
          "a fault", [("fault", integer(1...4_000_000_000, "The ID of the fault.")), ("number", number)],
          NamedChoice.Purposes.fault),
        about(
          "an operation of the workload",
          [("operation", integer(0...Int.max, "The sequence number of the operation."))],
          NamedChoice.Purposes.operation),
      ]
    ]
  }

  private static func words(_ purposes: [Purpose]) -> [(key: String, value: SchemaValue)] {
    purposes.map { purpose in
      let value: SchemaValue =
        switch NamedChoice.Purposes.sample(purpose) {
        case .truth: ["type": "boolean"]
        case .number: ["type": "integer", "minimum": 0]
        case .length: reference("duration")
        }
      return (NamedChoice.Purposes.word(purpose), value)
    }
  }
}

// MARK: - Sweeps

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
