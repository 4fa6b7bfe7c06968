import FaultlineLanguage
import FaultlinePrimitives
import FaultlineSystem
import Foundation

/// A placeholder for the value of a variable in a scenario.
///
/// `env:NAME` refers to a variable from the environment or from `.env`, and `env2:NAME` to a variable from the
/// second env file. If a command line splits the value into words, `env:NAME:3` refers to the third word.
struct VariableReference {
  /// A character that temporarily replaces the `${` of a variable reference, so that the reference is unaffected
  /// when the surrounding text is escaped. Source files cannot contain this character.
  static let marker = "\u{10FFF8}"

  /// The 1-based index of the env file that defines the variable, or nil if it comes from the process environment.
  var file: Int?
  let name: String
  /// The 1-based index of the word that this reference selects from the variable's value, or nil to select the
  /// whole value.
  var word: Int?

  var text: String { "env\(file.map { "\($0)" } ?? ""):\(name)\(word.map { ":\($0)" } ?? "")" }
  var marked: String { Self.marker + text + "}" }

  /// Splits a value at whitespace, quotes and backslashes, which are significant in a command line.
  static func words(of value: String) -> [Substring] { value.split { $0.isWhitespace || "'\"\\".contains($0) } }
}

extension VariableReference {
  init?(parsing text: String) {
    guard let match = text.wholeMatch(of: /env([1-9][0-9]{0,5})?:([^:]+)(?::([1-9][0-9]{0,5}))?/) else {
      return nil
    }
    self.init(file: match.1.flatMap { Int($0) }, name: String(match.2), word: match.3.flatMap { Int($0) })
  }
}

extension String {
  /// This interpolated Compose string, converted to scenario syntax.
  var asScenarioString: String { escapingPlaceholders.replacingBytes(of: VariableReference.marker, with: "${") }
}

/// Parsing and serialization of the scenario's `variables` section.
extension Secrets {
  private static let path = Format<String>(
    read: { field throws(ScenarioError) in try field.hostPath() }, write: CanonicalYAML.quoted,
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

  /// The maximum number of bytes at the start of a secret file that are masked in the output. A limit is needed
  /// because searching the output for every line of a large file would be slow.
  private static let maxMaskedBytes = 64 << 10

  /// Resolves the references in `variables` to their current values.
  init(reading field: Field) throws(ScenarioError) {
    self.init()
    sources = try Self.keys.read(field)
    var variables = ComposeVariables()
    if let path = sources.dotenv, CommandResolver.exists(path) { try variables.add(file: path) }
    var tables = [variables.values]
    for path in sources.envFiles { tables.append(try variables.read(file: path)) }
    for text in sources.references {
      guard let reference = VariableReference(parsing: text), tables.indices.contains(reference.file ?? 0) else {
        throw field.error("found \(quoted(text)); expected a reference such as env:TOKEN")
      }
      guard let value = tables[reference.file ?? 0][reference.name] else {
        let source = reference.file.map { sources.envFiles[$0 - 1] } ?? "the environment"
        throw field.error(
          "\(reference.name) has no value; set it in \(source) as for the original run, because results do not store it"
        )
      }
      var part = value
      if let number = reference.word {
        let words = VariableReference.words(of: value)
        guard number <= words.count else {
          throw field.error("\(reference.name) has \(words.count) words; expected at least \(number)")
        }
        part = String(words[number - 1])
      }
      define(text, as: part)
      mask(value)
      mask(part)
    }
    for path in sources.secretFiles {
      let data = try? ConfinedPath(path, below: "/").open(O_RDONLY | O_NONBLOCK).read(
        upToCount: Self.maxMaskedBytes)
      mask(String(decoding: data ?? Data(), as: UTF8.self))
    }
  }

  /// The `variables` section as YAML; nil if the scenario has no secrets.
  var written: String? {
    guard sources != Sources() else { return nil }
    var digest = Digest()
    for (reference, value) in values.sorted(by: <) { digest.fold(bytes: Array("\(reference)=\(value)".utf8)) }
    let checksum = CanonicalYAML.quoted(String(digest.hexadecimal.prefix(8)))
    return CanonicalYAML.map(Self.keys.write(sources) + [(key: "checksum", value: checksum)])
  }
}
