import FaultlineConfiguration
import FaultlineSystem

/// A placeholder for the value of a variable in a scenario.
///
/// `env:NAME` refers to a variable from the environment or from `.env`, and `env2:NAME` to a variable from the
/// second env file. `env1+2:NAME` is the same, if it uses variables of the first file. If a command line
/// splits the value into words, `env:NAME:3` refers to the third word.
struct VariableReference {
  /// A character that temporarily replaces the `${` of a variable reference, so that the reference is unaffected
  /// when the surrounding text is escaped. Source files cannot contain this character.
  static let marker = "\u{10FFF8}"

  /// The 1-based indices of the env files that define the variable; empty if it comes from the process environment.
  var files: [Int]
  let name: String
  /// The 1-based index of the word that this reference selects from the variable's value, or nil to select the
  /// whole value.
  var word: Int?

  var text: String { "env\(files.map(String.init).joined(separator: "+")):\(name)\(word.map { ":\($0)" } ?? "")" }
  var marked: String { Self.marker + text + "}" }

  /// Splits a value at whitespace, quotes and backslashes, which are significant in a command line.
  static func words(of value: String) -> [Substring] { value.split { $0.isWhitespace || "'\"\\".contains($0) } }
}

extension VariableReference {
  init?(parsing text: String) {
    let parts = text.split(separator: ":", omittingEmptySubsequences: false)
    guard (2...3).contains(parts.count), parts[0].hasPrefix("env"), !parts[1].isEmpty else { return nil }
    let files = parts[0].dropFirst("env".count).split(separator: "+").map { Int($0) ?? 0 }
    let word = parts.dropFirst(2).first.map { Int($0) ?? 0 }
    guard (files + [word ?? 1]).allSatisfy({ $0 > 0 }) else { return nil }
    self.init(files: files, name: String(parts[1]), word: word)
  }
}

extension String {
  /// This interpolated Compose string, converted to scenario syntax.
  var asScenarioString: String { escapingPlaceholders.replacingBytes(of: VariableReference.marker, with: "${") }
}
