import Foundation

/// Secret values from the environment, env files and secret files, which must not appear in artifacts.
///
/// A scenario contains references such as `${env:TOKEN}`, which are replaced only when a process starts.
package struct Secrets: Hashable, Sendable {
  /// The locations that secrets are read from. Serialized scenarios store the locations instead of the secret
  /// values.
  package struct Sources: Hashable, Sendable {
    package var dotenv: String?
    package var envFiles: [String] = []
    package var secretFiles: [String] = []
    package var references: [String] = []

    package init() {}

    package mutating func makeRelative(to directory: String) {
      dotenv = dotenv.map { relativePath($0, from: directory) }
      envFiles = envFiles.map { relativePath($0, from: directory) }
      secretFiles = secretFiles.map { relativePath($0, from: directory) }
    }
  }

  /// The minimum length in bytes that a secret must have to be masked. Shorter values, such as port numbers and
  /// `true`, are not masked because they often appear in unrelated output.
  private static let minMaskedLength = 6
  /// The length, in characters, of the chunks into which a long secret is split. Each chunk is also masked, because
  /// error messages may quote only part of a secret.
  private static let chunkLength = 32
  private static let endLength = 12

  package var sources = Sources()
  /// The secret values, keyed by the variable reference that stands for each one in the scenario.
  package private(set) var values: [String: String] = [:]
  /// The strings to mask, longest first because one can contain another.
  private var masks: [String] = []

  package init() {}

  package mutating func define(_ reference: String, as value: String) { values[reference] = value }

  /// Registers a secret value, so that `masked` replaces each of its lines with `***`.
  package mutating func mask(_ value: String) {
    for line in value.split(whereSeparator: \.isNewline) {
      let text = line.trimmingCharacters(in: .whitespaces)
      guard text.utf8.count >= Self.minMaskedLength, !text.utf8.contains(0) else { continue }
      let inJSON = text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
      let characters = Array(text)
      let chunkEnds = stride(from: Self.chunkLength, through: characters.count, by: Self.chunkLength)
      let chunks = chunkEnds.map { String(characters[..<$0].suffix(Self.chunkLength)) }
      // Test runners abbreviate a long string to its two ends.
      let ends = text.count > 2 * Self.endLength ? [text.prefix(Self.endLength), text.suffix(Self.endLength)] : []
      for form in [text, inJSON] + chunks + ends.map(String.init) where !masks.contains(form) { masks.append(form) }
    }
    masks.sort { ($0.utf8.count, $0) > ($1.utf8.count, $1) }
  }

  /// Replaces the secret references in a scenario string with their values. The values are escaped so that they are
  /// not mistaken for placeholders.
  package func revealed(in text: String) -> String {
    guard text.utf8.contains(UInt8(ascii: "$")) else { return text }
    return values.sorted(by: <).reduce(text) {
      $0.replacingBytes(of: "${\($1.key)}", with: $1.value.replacingBytes(of: "$", with: "${dollar}"))
    }
  }

  /// Replaces secret values in program output with `***`.
  package func masked(_ text: String) -> String {
    masks.reduce(text) { $0.replacingBytes(of: $1, with: "***") }
  }
}
