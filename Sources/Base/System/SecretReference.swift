/// The placeholder for a secret that the user has passed in a command, such as `${secret:TOKEN}`.
///
/// It is not `${env:TOKEN}`, because the command may give `TOKEN` another value than the environment or `.env`
/// does, and the services of a Compose file must still get theirs.
package struct SecretReference: Hashable, Sendable {
  private static let prefix = "secret:"

  /// The variable that supplies the value in a replay.
  package let name: String

  package init(name: String) { self.name = name }

  /// Parses an element of `variables.references`. Returns nil for other kinds of references.
  package init?(parsing text: String) {
    guard text.hasPrefix(Self.prefix) else { return nil }
    name = String(text.dropFirst(Self.prefix.count))
  }

  package var text: String { Self.prefix + name }
  package var placeholder: String { "${\(text)}" }
  /// The variable in which Faultline passes the value to its own processes. It takes precedence over `name`.
  package var ownVariable: String { "FAULTLINE_SECRET_" + name }

  package func value(in variables: [String: String]) -> String? { variables[ownVariable] ?? variables[name] }

  /// Returns the references in a string, and where they are.
  package static func all(in text: String) -> [(reference: SecretReference, range: Range<String.Index>)] {
    guard text.containsBytes(of: prefix) else { return [] }
    return text.matches(of: /\$\{secret:([A-Za-z0-9_]+)\}/).map { (SecretReference(name: String($0.1)), $0.range) }
  }
}
