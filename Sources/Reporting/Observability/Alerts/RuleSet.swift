import FaultlineConfiguration
import FaultlineConsole
import FaultlinePrimitives
import FaultlineScenarioLanguage

/// The recording and alerting rules of a valid Prometheus rule file, in order.
package struct RuleSet: Sendable {
  struct Rule: Sendable {
    let name: String
    let isAlert: Bool
    let expression: RuleExpression
    /// The rule's `for` and `keep_firing_for` durations.
    let pending, keepFiringFor: Nanoseconds
    let labels: [String: String]
    let line: Int

    func isRead(by selector: RuleExpression.Selector) -> Bool {
      guard isAlert else { return selector.metric == name }
      return selector.metric.hasPrefix("ALERTS")
        && (selector.text.contains(name) || !selector.text.contains(#"alertname=""#))
    }
  }

  /// The label that distinguishes alerts with the same name. Its value is the rule's index.
  static let indexLabel = "faultline_rule"

  private(set) var rules: [Rule] = []
  /// The indices of the alerting rules.
  var alerts: [Int] { rules.indices.filter { rules[$0].isAlert } }

  private static func list(_ field: Field?) -> [Field] { (try? field?.list("a list")) ?? [] }

  /// Returns the `spec` of a Kubernetes `PrometheusRule`, or of each one in a `List`. Returns nil for any other YAML.
  private static func specs(in root: Field?) throws(ScenarioError) -> [Field]? {
    guard let root, root.inner("kind") != nil else { return nil }
    return try (root.inner("items").map(list) ?? [root]).map { item throws(ScenarioError) in
      _ = try item.inner("kind")?.word(of: ["PrometheusRule"])
      guard let spec = item.inner("spec") else { throw item.error("the PrometheusRule has no 'spec'") }
      return spec
    }
  }

  private static func root(of text: String, file: String) throws(ScenarioError) -> Field? {
    try YAMLTree.read(text: text, file: file).map { Field(name: "rules", keyLocation: $0.location, value: $0) }
  }

  /// Returns the rules in `text` as files that Prometheus reads.
  static func ruleFiles(in text: String, file: String) throws(ScenarioError) -> [String] {
    try specs(in: root(of: text, file: file))?.map { spec in
      // This key is only for Thanos.
      let groups = list(spec.inner("groups")).map { $0.value.without("partial_response_strategy") }
      return "groups: \(Tree.list(groups))"
    } ?? [text]
  }

  /// Parses a Prometheus rule file, or Kubernetes resources with rules.
  ///
  /// - Parameter divisor: the factor by which to divide all durations in the rules.
  package init(_ text: String, file: String, shortenedBy divisor: Int64 = 1) throws {
    let root = try Self.root(of: text, file: file)
    for group in (try Self.specs(in: root) ?? [root].compactMap(\.self)).flatMap({ Self.list($0.inner("groups")) })
    {
      if let field = group.inner("query_offset") ?? group.inner("limit") {
        throw field.keyError("this key is not supported in an alert evaluation; remove it")
      }
      for rule in Self.list(group.inner("rules")) {
        func value(_ key: String) -> String { (try? rule.inner(key)?.text("a string")) ?? "" }
        func duration(_ key: String) -> Nanoseconds {
          RuleExpression.duration(value(key), shortenedBy: divisor) ?? .zero
        }
        let labels = [group, rule].flatMap { $0.inner("labels")?.entries ?? [] }.map {
          ($0.key, (try? $0.field.text("a string")) ?? "")
        }
        rules.append(
          Rule(
            name: value("alert") + value("record"), isAlert: !value("alert").isEmpty,
            expression: RuleExpression(value("expr"), shortenedBy: divisor), pending: duration("for"),
            keepFiringFor: duration("keep_firing_for"), labels: Dictionary(labels) { $1 },
            line: rule.value.location.line))
      }
    }
    guard !alerts.isEmpty else {
      throw CommandError(.badInput, "\(file): found no alerting rule; expected at least one")
    }
  }

  /// The rules serialized as a Prometheus rule file with a single group.
  var yaml: String {
    rules.enumerated().reduce("groups:\n- name: faultline\n  rules:\n") { text, each in
      let (index, rule) = each
      var labels = rule.labels
      if rule.isAlert, title(of: index) != rule.name { labels[Self.indexLabel] = "\(index)" }
      let durations = [("for", rule.pending), ("keep_firing_for", rule.keepFiringFor)].filter { $0.1 > .zero }
      let pairs: Tree.Pairs = [
        (rule.isAlert ? "alert" : "record", Tree.string(rule.name)),
        ("expr", Tree.string(rule.expression.text)),
        ("labels", Format.texts.write(labels)),
      ]
      return text + "  - \(Tree.map(pairs + durations.map { ($0.0, .plain($0.1.promQL)) }))\n"
    }
  }

  /// Returns an alert's name, disambiguated by its severity or line number if the name is not unique.
  func title(of index: Int) -> String {
    let rule = rules[index]
    let sameName = rules.filter { $0.name == rules[index].name }
    guard sameName.count > 1 else { return rule.name }
    let isUnique = sameName.count { $0.labels["severity"] == rule.labels["severity"] } == 1
    return "\(rule.name) (\((isUnique ? rule.labels["severity"] : nil) ?? "line \(rule.line)"))"
  }

  /// Returns a rule followed by all rules that it transitively depends on.
  func closure(of index: Int) -> [Rule] {
    var found = [index]
    var next = 0
    while next < found.count {
      for selector in rules[found[next]].expression.selectors {
        found += rules.indices.filter { !found.contains($0) && rules[$0].isRead(by: selector) }
      }
      next += 1
    }
    return found.map { rules[$0] }
  }

  /// Returns an upper bound on the delay between an event and the rule's condition becoming true.
  func lookback(of index: Int) -> Nanoseconds {
    closure(of: index).reduce(.zero - rules[index].pending) {
      min($0 + $1.pending + $1.expression.lookback, RuleExpression.longest)
    }
  }

  /// The names of the series that the rules themselves produce.
  var producedNames: [String] { ["ALERTS", "ALERTS_FOR_STATE"] + rules.filter { !$0.isAlert }.map(\.name) }
}
