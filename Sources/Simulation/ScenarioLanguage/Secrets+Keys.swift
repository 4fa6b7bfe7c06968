import FaultlineConfiguration
import FaultlinePrimitives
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
    var digest = Digest()
    for (reference, value) in values.sorted(by: <) { digest.fold(bytes: Array("\(reference)=\(value)".utf8)) }
    let checksum = Tree.string(String(digest.hexadecimal.prefix(8)))
    return Tree.map(Self.keys.write(sources) + [(key: "checksum", value: checksum)])
  }
}
