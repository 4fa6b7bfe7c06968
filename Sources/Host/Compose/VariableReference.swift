import FaultlineConfiguration
import FaultlineSystem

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
