import FaultlineConfiguration
import FaultlineEngine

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
