import FaultlineConfiguration
import FaultlineSystem
import Foundation

extension Secrets {
  /// The maximum number of bytes at the start of a secret file that are masked in the output. A limit is needed
  /// because searching the output for every line of a large file would be slow.
  private static let maxMaskedBytes = 64 << 10

  /// Resolves the references in `sources` to their current values. Errors are reported at `field`.
  init(resolving sources: Sources, at field: Field) throws(ScenarioError) {
    self.init()
    self.sources = sources
    var variables = ComposeVariables()
    if let path = sources.dotenv, CommandResolver.exists(path) { try variables.add(file: path) }
    var tables = [variables.values]
    for path in sources.envFiles { tables.append(try variables.read(file: path)) }
    for text in sources.references {
      if let reference = SecretReference(parsing: text) {
        guard let value = reference.value(in: tables[0]) else {
          throw field.error(Self.missing(reference.name, in: "the environment"))
        }
        define(text, as: value)
        mask(value)
        continue
      }
      guard let reference = VariableReference(parsing: text), tables.indices.contains(reference.file ?? 0) else {
        throw field.error("found \(quoted(text)); expected a reference such as env:TOKEN")
      }
      guard let value = tables[reference.file ?? 0][reference.name] else {
        let source = reference.file.map { sources.envFiles[$0 - 1] } ?? "the environment"
        throw field.error(Self.missing(reference.name, in: source))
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
      if part != value { mask(part) }
    }
    for path in sources.secretFiles {
      let data = try? ConfinedPath(path, below: "/").open(O_RDONLY | O_NONBLOCK).read(
        upToCount: Self.maxMaskedBytes)
      mask(String(decoding: data ?? Data(), as: UTF8.self))
    }
  }
}
