import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineWorkloads

/// Where a server's named value comes from: its output, its metrics, a request or a probe command.
package struct ValueSource: Hashable, Sendable {
  /// A regular expression for output lines.
  package var log: String?
  package var metric: MetricSelector?
  /// A request whose response is the value, or contains it as `field` or as `metric`.
  package var request: HTTPRequest?
  package var field: String?
  package var command: ServerCommand?
  /// A regular expression for the output of `command`; nil to use all of the output.
  var match: String?
  package var interval = Nanoseconds.milliseconds(500)
  /// Replacements for extracted texts, such as `leader` for the state number 2.
  package var names: [String: String] = [:]
  /// Whether a run is conclusive even if no node reports the value.
  var isOptional = false
  /// Patterns for the output lines that announce a change, keyed by the new value.
  var transitions: [String: String] = [:]

  /// The source of `role` for a server that logs when it becomes the leader, and perhaps when it stops leading.
  package static func role(from: String, until: String?) -> Self {
    Self(isOptional: true, transitions: ["leader": from, "follower": until].compactMapValues(\.self))
  }

  package static func keys(_ placeholders: Placeholders) -> Section<Self> {
    Section("Where one value comes from. A string is short for `log`.", Self()) {
      Key(
        "log", \.log, placeholders.pattern,
        "A regular expression for output lines. The first group that matches is the value. Without a group, the "
          + "value is the number of matching lines.")
      Key(
        "metric", \.metric, MetricSelector.format,
        "A series with optional labels, from the `metrics` endpoint or from the response to `request`.")
      Key(
        "request", \.request, Placeholders(nodes: [], extraNames: ["node"]).request,
        "An HTTP request to the server, such as `GET http://${node}:8080/status`.")
      Key("field", \.field, .text, "The field of that JSON response, such as `header.term`.").otherwise("all of it")
      Key("command", \.command, placeholders.command, "A command that runs on the node and prints the value.")
      Key("match", \.match, placeholders.pattern, "A regular expression whose group is the value in that output.")
        .otherwise("all of the output")
      Key(
        "every", \.interval, .duration(.milliseconds(10) ... .seconds(3_600)),
        "The interval between the commands or requests."
      )
      .written { $0.command != nil || $0.request != nil }
      Key("names", \.names, .texts, "Replacements for extracted texts, such as `{2: leader}`.")
        .written { !$0.names.isEmpty }.otherwise("none")
      Key("optional", \.isOptional, .flag, "Whether a run is conclusive even if no node reports the value.")
        .written { $0.isOptional }
    } check: { _, fields throws(ScenarioError) in
      let hasRequest = fields.optional("request") != nil
      let (kind, _) = try fields.exactlyOne(of: ["log", "request", "command"] + (hasRequest ? [] : ["metric"]))
      if let match = fields.optional("match"), kind != "command" {
        throw match.keyError("this key requires `command`")
      }
      if let every = fields.optional("every"), kind != "command", !hasRequest {
        throw every.keyError("this key requires `command` or `request`")
      }
      guard let field = fields.optional("field"), !hasRequest || fields.optional("metric") != nil else { return }
      throw field.keyError("this key requires `request`, and excludes `metric`")
    }
  }

  /// Returns the format of the `values` section.
  package static func format(_ placeholders: Placeholders) -> Format<[String: ValueSource]> {
    let keys = keys(placeholders)
    return Format<ValueSource>(
      read: { entry throws(ScenarioError) in
        entry.entries == nil ? ValueSource(log: try placeholders.pattern.read(entry)) : try keys.read(entry)
      },
      write: keys.format.write, schema: ["anyOf": [["type": "string"], keys.schema]]
    ).keyed("a map from names to patterns")
  }

  /// Returns the source of one series of a histogram, such as `_sum`.
  package func appending(toMetric suffix: String) -> Self {
    var source = self
    source.metric?.name += suffix
    return source
  }

  /// Describes the source for error messages.
  package var summary: String {
    if let log { return "no output line matched \(quoted(log))" }
    if let request { return "no response to `\(request.line.prefix(80))` had it" }
    if let metric { return "no scrape had the series \(metric.text)" }
    return "`\(command?.line.prefix(80) ?? "")` never printed " + (match.map { "a match of \(quoted($0))" } ?? "it")
  }
}

extension [String: ValueSource] {
  /// Rejects the name of a value that another node cannot read.
  package func checkRequested(_ name: String, in field: Field) throws(ScenarioError) {
    guard self[name]?.request == nil else { return }
    let names = filter { $0.value.request != nil }.keys.sorted()
    throw field.error(
      "found \(quoted(name)); expected a name in `values` that has a `request`"
        + suggestion(for: name, among: names))
  }
}
