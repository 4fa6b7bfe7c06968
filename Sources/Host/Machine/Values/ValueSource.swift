import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineProcesses

/// Where a server's named value comes from: its output, its metrics or a probe command.
struct ValueSource: Hashable, Sendable {
  /// A regular expression for output lines.
  var log: String?
  var metric: MetricSelector?
  var command: ServerCommand?
  /// A regular expression for the output of `command`; nil to use all of the output.
  var match: String?
  var interval = Nanoseconds.milliseconds(500)
  /// Replacements for extracted texts, such as `leader` for the state number 2.
  var names: [String: String] = [:]
  /// Whether a run is conclusive even if no node reports the value.
  var isOptional = false

  static func keys(_ placeholders: Placeholders) -> Section<Self> {
    Section("Where one value comes from. A string is short for `log`.", Self()) {
      Key(
        "log", \.log, placeholders.pattern,
        "A regular expression for output lines. The first group that matches is the value. Without a group, the "
          + "value is the number of matching lines.")
      Key("metric", \.metric, MetricSelector.format, "A series from the `metrics` endpoint, with optional labels.")
      Key("command", \.command, placeholders.command, "A command that runs on the node and prints the value.")
      Key("match", \.match, placeholders.pattern, "A regular expression whose group is the value in that output.")
        .otherwise("all of the output")
      Key(
        "every", \.interval, .duration(.milliseconds(10) ... .seconds(3_600)), "The interval between the commands."
      )
      .written { $0.command != nil }
      Key("names", \.names, .texts, "Replacements for extracted texts, such as `{2: leader}`.")
        .written { !$0.names.isEmpty }.otherwise("none")
      Key("optional", \.isOptional, .flag, "Whether a run is conclusive even if no node reports the value.")
        .written { $0.isOptional }
    } check: { _, fields throws(ScenarioError) in
      let (kind, _) = try fields.exactlyOne(of: ["log", "metric", "command"])
      guard kind != "command", let other = fields.optional("match") ?? fields.optional("every") else { return }
      throw other.keyError("this key requires `command`")
    }
  }

  /// Returns the format of the `values` section.
  static func format(_ placeholders: Placeholders) -> Format<[String: ValueSource]> {
    let keys = keys(placeholders)
    return Format(
      read: { field throws(ScenarioError) in
        guard let entries = field.entries else { throw field.mismatch(expected: "a map from names to patterns") }
        var sources: [String: ValueSource] = [:]
        for (name, entry) in entries {
          sources[name] =
            entry.entries == nil ? ValueSource(log: try placeholders.pattern.read(entry)) : try keys.read(entry)
        }
        return sources
      },
      write: { .map(sorting: $0.mapValues(keys.format.write)) },
      schema: ["type": "object", "additionalProperties": ["anyOf": [["type": "string"], keys.schema]]])
  }

  /// Describes the source for error messages.
  var summary: String {
    if let log { return "no output line matched \(quoted(log))" }
    if let metric { return "no scrape had the series \(metric.text)" }
    return "`\(command?.line.prefix(80) ?? "")` never printed " + (match.map { "a match of \(quoted($0))" } ?? "it")
  }
}
