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
    var tables: [[Int]: [String: String]] = [[]: variables.values]
    for text in sources.references {
      if let reference = SecretReference(parsing: text) {
        guard let value = reference.value(in: variables.values) else {
          throw field.error(Self.missing(reference.name, in: "the environment"))
        }
        define(text, as: value)
        mask(value)
        continue
      }
      guard let reference = VariableReference(parsing: text),
        reference.files.allSatisfy({ $0 <= sources.envFiles.count })
      else { throw field.error("found \(quoted(text)); expected a reference such as env:TOKEN") }
      if tables[reference.files] == nil {
        tables[reference.files] = try variables.read(reference.files.map { sources.envFiles[$0 - 1] })
      }
      guard let value = tables[reference.files]?[reference.name] else {
        let source = reference.files.last.map { sources.envFiles[$0 - 1] } ?? "the environment"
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
