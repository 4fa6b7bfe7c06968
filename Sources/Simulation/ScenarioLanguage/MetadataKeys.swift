import FaultlineConfiguration
import FaultlineScenarios

/// The top-level keys for `scripts/scenarios.py`. They are validated, but not stored in the scenario.
enum MetadataKeys {
  @KeyList<Scenario>
  static var keys: [Key<Scenario>] {
    Key(
      ignoring: "requires", requirements.format,
      "The packages that the scenario needs: `{apt: [etcd-server], conda: {/opt/consul: [consul]}}`. Runs ignore this key."
    ).otherwise("none")
    Key(
      ignoring: "expected_verdict", verdict,
      "The verdict that `scripts/scenarios.py check` expects: `pass`, `violation`, `inconclusive`, or `{violation: NAME, message: SUBSTRING, seeds: 1..10}`. Runs and their exit codes ignore this key."
    ).otherwise("`pass`")
  }

  private static let packages = Format<[String]>.list("package names")
  private static let verdicts = ["pass", "violation", "inconclusive"]

  private static let requirements = Section<Void>("The required packages.", ()) {
    Key(ignoring: "apt", packages, "The Debian packages that the scenario needs.")
    Key(
      ignoring: "conda", environments,
      "The conda-forge packages that the scenario needs, keyed by installation directory.")
  }

  private static let violation = Section<Void>("The expected violation.", ()) {
    Key(ignoring: "violation", .text, "The name of the violated check or invariant.").required
    Key(ignoring: "message", .text, "Text that the violation message must contain.")
    Key(ignoring: "seeds", seeds, "The seeds to try, such as `1..10`.")
  }

  private static let environments = Format<Void>(
    read: { field throws(ScenarioError) in
      guard let entries = field.entries else {
        throw field.mismatch(expected: "a map of directories and packages, such as {/opt/consul: [consul]}")
      }
      for entry in entries { _ = try packages.read(entry.field) }
    }, write: { _ in .plain("") }, schema: ["type": "object", "additionalProperties": packages.schema])

  private static let seeds = Format(
    read: ScenarioReader.seedRange, write: { _ in .plain("") },
    schema: ["type": "string", "pattern": #"^[0-9]+\.\.[0-9]+$"#])

  private static let verdict = Format<Void>(
    read: { field throws(ScenarioError) in
      guard field.entries == nil else { return try violation.read(field) }
      _ = try field.word(of: verdicts)
    }, write: { _ in .plain("") }, schema: ["anyOf": [["enum": .words(verdicts)], violation.schema]])
}

extension Key {
  /// Creates a key whose value is validated and then discarded.
  fileprivate init<Value>(ignoring name: String, _ format: Format<Value>, _ explanation: String) {
    self.init(name, format, explanation, get: { _ in nil }, set: { _, _ in })
  }
}
