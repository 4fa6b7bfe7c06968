import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineSystem

/// Parsing and serialization of the scenario's `variables` section.
extension Secrets {
  private static let path = Format<String>(
    read: { field throws(ScenarioError) in try field.hostPath() }, write: Tree.string,
    schema: ["type": "string"])

  static let keys = Section("Where references such as `${env:TOKEN}` get their values.", Sources()) {
    Key("references", \.references, .list("references"), "The variable references that the scenario uses.")
    Key("dotenv", \.dotenv, path, "The fallback file for variables that are not set in the environment.")
    Key(
      "env_files", \.envFiles, .list("paths", path.read),
      "The env files that define variables. `env1:NAME` refers to the first file, `env2:NAME` to the second."
    )
    .written { !$0.envFiles.isEmpty }
    Key("secret_files", \.secretFiles, .list("paths", path.read), "Files whose lines are masked in the output.")
      .written { !$0.secretFiles.isEmpty }
    Key(
      "checksum", ["type": "string"], "A hash of the variable values, which prevents the reuse of stale results.")
  }

  /// The `variables` section; nil if the scenario has no secrets.
  var written: Tree? {
    guard sources != Sources() else { return nil }
    return Tree.map(Self.keys.write(sources) + [(key: "checksum", value: .string(checksum))])
  }

  var checksum: String {
    var digest = Digest()
    for (reference, value) in values.sorted(by: <) { digest.fold(bytes: Array("\(reference)=\(value)".utf8)) }
    return String(digest.hexadecimal.prefix(8))
  }

  /// The key of the references. A setting adds to this list, because the scenario's strings still need their own.
  package static let referencesKey = "variables.references"
}

extension Tree {
  /// Applies a setting of `Secrets.referencesKey`.
  mutating func addReferences(_ value: String) throws(ScenarioError) {
    func references() -> [Tree] { whole.inner("variables")?.inner("references")?.elements.map(\.value) ?? [] }
    let own = references()
    try set(Secrets.referencesKey, to: value)
    let all = own + references().filter { added in !own.contains { $0.content == added.content } }
    try set(Secrets.referencesKey, at: location, to: Tree(location: location, content: .list(all)))
    // The checksum does not cover the added references.
    if all.count > own.count, let section = whole.inner("variables") {
      try set("variables", at: section.keyLocation, to: section.value.without("checksum"))
    }
  }
}

extension Scenario {
  /// A warning if the scenario was saved with other values of its variables; nil otherwise.
  package var changedVariablesNote: String? {
    guard let secrets = (cluster.program.settings as? any SandboxedSettings)?.secrets, secrets.haveChanged else {
      return nil
    }
    // The secrets of a command are last, and matter more than the rest of the user's environment.
    let references = secrets.sources.references.reversed()
    let names: [String] = references.map { $0.split(separator: ":").dropFirst().prefix(1).joined() }
    let suspects: [String] = names.count > 6 ? names.prefix(5) + ["another variable"] : names
    return "\(alternatives(suspects)) has another value than in the original run, so this run may differ"
  }
}
